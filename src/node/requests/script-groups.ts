/**
 * Each group has its own loaded scripts. So EVALSHA becomes EVAL if this node finds the script only
 * in another group.
 */
import { encodeCommand } from '../../core/command.ts';
import { Arguments, latin1Bytes } from '../../core/commands/arguments.ts';
import { CommandList, LIST_HEAD_BYTES } from '../../core/commands/list.ts';
import { COMMAND, hasFlag } from '../../core/commands/row.ts';
import { SHA_BYTES } from '../../core/commands/scripts.ts';
import { loadedSource } from '../../core/store/scripts/library.ts';
import { TX_BYTES_MAX } from '../../core/transaction.ts';
import type { Group } from '../group.ts';
import type { NodeState } from '../state.ts';
import type { RoutedRequest } from './batch.ts';
import { listOf, viewOf, withCommand } from './transactions.ts';

/** Returns the request itself if nothing changes. */
export function withSources(node: NodeState, group: Group, request: RoutedRequest): RoutedRequest {
  const list = listOf(request);
  if (list === null || (list.flags & COMMAND.SCRIPT) === 0) return request;
  const copy = new CommandList();
  for (let left = list.conditions; left > 0; left--) {
    list.nextCondition();
    const { database, kind, revision, bytes, keyAt, keyBytes } = list;
    copy.addCondition({ database, kind, revision, key: bytes.subarray(keyAt, keyAt + keyBytes) });
  }
  let isChanged = false;
  for (let left = list.commands; left > 0 && copy.used <= TX_BYTES_MAX; left--) {
    const command = list.next();
    const isBySha = hasFlag(command, COMMAND.SCRIPT) && command.name.startsWith('evalsha');
    const words = isBySha ? wordsWithSource(node, group, command.name, list.args) : null;
    isChanged ||= words !== null;
    copy.add(words ?? list.args, command.flags, list.database, list.isResp3);
  }
  if (!isChanged || copy.used + list.rightsBytes > TX_BYTES_MAX) return request;
  const view = viewOf(request);
  const rightsAt = view.valueAt + LIST_HEAD_BYTES;
  copy.finish(request.source.subarray(rightsAt, rightsAt + list.rightsBytes));
  const value = copy.bytes.subarray(0, copy.used);
  const head = view.flags === 0 ? { operation: view.operation } : view;
  return withCommand(request, encodeCommand({ ...head, value }));
}

function wordsWithSource({ groups }: NodeState, group: Group, name: string, args: Arguments) {
  if (args.bytes[1] !== SHA_BYTES) return null;
  const sha = latin1Bytes(args.text(1).toLowerCase());
  if (loadedSource(group.store, sha) !== null) return null;
  for (const { store } of groups) {
    const source = loadedSource(store, sha);
    if (source === null) continue;
    const rest = Array.from({ length: args.count - 2 }, (_, n) => args.view(n + 2));
    return Arguments.of([latin1Bytes(name.replace('sha', '')), source, ...rest]);
  }
  return null;
}
