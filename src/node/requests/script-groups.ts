/**
 * Scripts in a cluster of several groups. Each group has its own loaded scripts.
 *
 * 1. A request that has only SCRIPT LOAD and SCRIPT FLUSH goes to every group, and is answered when
 *    all have answered. Both commands can safely run twice.
 * 2. EVALSHA becomes EVAL if this node finds the script only in another group.
 */
import type { ErrorCode } from '../../base/errors.ts';
import type { GroupId, LogIndex } from '../../base/units.ts';
import { encodeCommand, newCommandView, readCommand } from '../../core/command.ts';
import { Arguments, latin1Bytes } from '../../core/commands/arguments.ts';
import { CommandList, LIST_HEAD_BYTES } from '../../core/commands/list.ts';
import { COMMAND, hasFlag } from '../../core/commands/row.ts';
import { RESULT_HEAD_BYTES } from '../../core/commands/rows.ts';
import { SHA_BYTES } from '../../core/commands/scripts.ts';
import { ResultLane } from '../../core/results.ts';
import { loadedSource } from '../../core/store/scripts/library.ts';
import { TX_BYTES_MAX } from '../../core/transaction.ts';
import { OPERATION, STATUS } from '../../core/types.ts';
import type { Group } from '../group.ts';
import type { NodeState } from '../state.ts';
import type { RoutedRequest } from './batch.ts';
import type { Requester } from './requester.ts';
import { listOf } from './transactions.ts';

const MINUS = 0x2d;

export function isForAllGroups(request: RoutedRequest): boolean {
  const list = request.operation === OPERATION.COMMANDS ? listOf(request) : null;
  if (list === null || list.conditions > 0) return false;
  for (let left = list.commands; left > 0; left--) {
    const { name } = list.next();
    if (name !== 'script|load' && name !== 'script|flush') return false;
  }
  return true;
}

/** One request for each group. Only that for `home` keeps the session, which belongs to that group. */
export function partsOf(groups: readonly Group[], home: Group, request: RoutedRequest) {
  const outcome = new Outcome(request.requester, groups.length);
  const view = viewOf(request);
  const value = request.source.subarray(view.valueAt, view.valueAt + view.valueBytes);
  const bare = withCommand(request, encodeCommand({ operation: view.operation, value }));
  return groups.map((group) => {
    const requester = new Part(outcome, group === home);
    return { group, part: { ...(group === home ? request : bare), requester } };
  });
}

/** Collects the groups' answers. A failure wins over the home group's result. */
class Outcome {
  readonly client: Requester;
  readonly #parts: number;
  readonly #results = new ResultLane();
  #ended = 0;
  #refused = 0;
  #code: ErrorCode = 'UNAVAILABLE';
  #hasFailed = false;

  constructor(client: Requester, parts: number) {
    this.client = client;
    this.#parts = parts;
  }

  complete(slot: number, lane: ResultLane, row: number, isHome: boolean): void {
    const value = lane.value(row);
    const isFailure = lane.status[row] !== STATUS.VALUE || value[RESULT_HEAD_BYTES] === MINUS;
    if (isFailure || (isHome && !this.#hasFailed)) {
      this.#results.push(lane.status[row]!, lane.revision[row]!, value, 0, value.length);
    }
    this.#hasFailed ||= isFailure;
    this.#end(slot);
  }

  refuse(slot: number, code: ErrorCode): void {
    this.#refused++;
    this.#code = code;
    this.#end(slot);
  }

  #end(slot: number): void {
    if (++this.#ended < this.#parts) return;
    if (this.#refused === this.#parts) this.client.refuse(slot, this.#code);
    else if (this.#refused > 0) this.client.endUnknown(slot);
    else this.client.complete(slot, this.#results, this.#results.count - 1);
  }
}

/** It stands for the client in one group. A result may come twice: from the leader and from the log. */
class Part implements Requester {
  readonly kind = 'client';
  readonly origin = null;
  readonly id: number;
  readonly #outcome: Outcome;
  readonly #isHome: boolean;
  #hasEnded = false;

  constructor(outcome: Outcome, isHome: boolean) {
    this.id = outcome.client.id;
    this.#outcome = outcome;
    this.#isHome = isHome;
  }

  isOpen(slot: number): boolean {
    return !this.#hasEnded && this.#outcome.client.isOpen(slot);
  }

  complete(slot: number, lane: ResultLane, row: number): void {
    if (this.isOpen(slot)) this.#outcome.complete(slot, lane, row, this.#isHome);
    this.#hasEnded = true;
  }

  refuse(slot: number, code: ErrorCode): void {
    if (this.isOpen(slot)) this.#outcome.refuse(slot, code);
    this.#hasEnded = true;
  }

  endUnknown(slot: number): void {
    if (this.isOpen(slot)) this.#outcome.client.endUnknown(slot);
  }

  noteEntry(group: GroupId, index: LogIndex): void {
    this.#outcome.client.noteEntry(group, index);
  }

  noteWrite(group: GroupId, index: LogIndex): void {
    this.#outcome.client.noteWrite(group, index);
  }

  lastEntry(group: GroupId): LogIndex {
    return this.#outcome.client.lastEntry(group);
  }
}

/** Rule 2. Returns the request itself if nothing changes. */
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

function viewOf({ source, at, bytes }: RoutedRequest) {
  const view = newCommandView();
  readCommand(source, at, at + bytes, view);
  return view;
}

const withCommand = (request: RoutedRequest, source: Uint8Array): RoutedRequest => ({
  ...request,
  source,
  at: 0,
  bytes: source.length,
});
