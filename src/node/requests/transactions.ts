/** What a node must know about a transaction or a list of commands before the store runs it. */

import type { GroupId } from '../../base/units.ts';
import { COMMAND_FLAG, FLAGS_AT, newCommandView, readCommand } from '../../core/command.ts';
import type { Arguments } from '../../core/commands/arguments.ts';
import { ListReader } from '../../core/commands/list.ts';
import { COMMAND, type Command, hasFlag, someKey } from '../../core/commands/row.ts';
import { Ring } from '../../core/router/ring.ts';
import { hasTarget, isWriting, TX, TxReader, usesKey } from '../../core/transaction.ts';
import { CATALOG_GROUP, OPERATION } from '../../core/types.ts';
import type { RoutedRequest } from './batch.ts';

const REMOVING: ReadonlySet<number> = new Set([TX.DELETE, TX.EXPIRE, TX.FLUSH]);

function readerOf({ source, at, bytes }: RoutedRequest): TxReader {
  const view = newCommandView();
  const reader = new TxReader();
  readCommand(source, at, at + bytes, view);
  reader.begin(source, view.valueAt, view.valueAt + view.valueBytes);
  return reader;
}

/** The payload is valid, unless a peer has forwarded a bad one. */
export function listOf({ source, at, bytes }: RoutedRequest): ListReader | null {
  const view = newCommandView();
  const list = new ListReader();
  readCommand(source, at, at + bytes, view);
  const end = view.valueAt + view.valueBytes;
  if (list.validate(source, view.valueAt, end) !== null) return null;
  list.begin(source, view.valueAt, end);
  return list;
}

export const isOnAllIndexes = ({ group, name }: Command, args: Arguments): boolean =>
  group === 'index' && (name !== 'range' || !Ring.hasTag(args.view(1)));

/**
 * The group of the commands' keys, or else of their first channel. Null: the keys belong to several,
 * or a command spans all keys. A request for all groups (all-groups.ts) has the group of sessions.
 */
export function ownerOfCommands(ring: Ring, request: RoutedRequest): GroupId | null {
  const list = listOf(request)!;

  if ((list.flags & COMMAND.CATALOG) !== 0) return CATALOG_GROUP;
  const owners = new Set<GroupId>();
  const isOther = (at: number, count: number): boolean =>
    owners.add(ring.ownerOf(request.source, at, at + count)).size > 1;
  for (let left = list.conditions; left > 0; left--) {
    list.nextCondition();
    if (isOther(list.keyAt, list.keyBytes)) return null;
  }
  let byChannel: GroupId | null = null;
  for (let left = list.commands; left > 0; left--) {
    const command = list.next();
    if (hasFlag(command, COMMAND.RESTORES)) {
      const named = list.args.integer(2) ?? -1;
      if (named >= 0 && named < ring.groups && owners.add(named as GroupId).size > 1) return null;
    }
    if (isOnAllIndexes(command, list.args)) {
      // A restore declares the indexes of one group at a time.
      const namesGroup = (list.flags & COMMAND.RESTORES) !== 0;
      if (list.commands + list.conditions > 1 && !namesGroup) return null;
    } else if (command.name === 'range') {
      if (isOther(list.args.at[1]!, list.args.bytes[1]!)) return null;
    } else if (hasFlag(command, COMMAND.SPANS_KEYS)) return null;
    if (hasFlag(command, COMMAND.PUBLISHES)) {
      byChannel ??= ring.ownerOf(list.args.view(1), 0, list.args.bytes[1]!);
    }
    if (someKey(command, list.args, ({ at, bytes }, word) => isOther(at[word]!, bytes[word]!))) {
      return null;
    }
  }
  // Sessions are routed like the empty key too.
  return [...owners][0] ?? byChannel ?? ring.ownerOf(request.source, 0, 0);
}

/** The group of the transaction's keys. Null: they belong to several. */
export function ownerOfTransaction(ring: Ring, request: RoutedRequest): GroupId | null {
  const command = readerOf(request);
  const ownerOf = (at: number, count: number) => ring.ownerOf(request.source, at, at + count);
  let first: GroupId | null = null;
  let owner: GroupId | null = null;
  while (command.next()) {
    const group = ownerOf(command.keyAt, command.keyBytes);
    first ??= group;
    if (!usesKey(command.operation)) continue;
    owner ??= group;
    const isMoved = hasTarget(command.operation);
    if (group !== owner || (isMoved && ownerOf(command.valueAt, command.valueBytes) !== owner)) {
      return null;
    }
  }
  return owner ?? first;
}

/** Whether the request runs or loads a script. */
export function hasScripts(request: RoutedRequest): boolean {
  const list = request.operation === OPERATION.COMMANDS ? listOf(request) : null;
  if (list === null) return false;
  list.skipConditions();
  for (let left = list.commands; left > 0; left--)
    if (list.next().group === 'scripting') return true;
  return false;
}

/** A copy of the request with the flag NO_GROWTH. */
export function withoutGrowth(request: RoutedRequest): RoutedRequest {
  const source = new Uint8Array(request.source.subarray(request.at, request.at + request.bytes));
  source[FLAGS_AT]! |= COMMAND_FLAG.NO_GROWTH;
  return { ...request, source, at: 0 };
}

function onlyFrees(list: ListReader | null): boolean {
  if (list === null) return false;
  list.skipConditions();
  for (let left = list.commands; left > 0; left--) {
    const command = list.next();
    if (hasFlag(command, COMMAND.WRITES) && !hasFlag(command, COMMAND.FREES)) return false;
  }
  return true;
}

/**
 * The operation by which limits on space judge the request. A transaction that only removes keys
 * counts as a DELETE, so that a lock can be released on a full disk.
 */
export function spaceOperation(request: RoutedRequest): number {
  if (request.operation === OPERATION.COMMANDS) {
    return onlyFrees(listOf(request)) ? OPERATION.DELETE : request.operation;
  }
  if (request.operation !== OPERATION.TRANSACTION) return request.operation;
  for (const command = readerOf(request); command.next(); ) {
    if (isWriting(command.operation) && !REMOVING.has(command.operation)) return request.operation;
  }
  return OPERATION.DELETE;
}

export function viewOf({ source, at, bytes }: RoutedRequest) {
  const view = newCommandView();
  readCommand(source, at, at + bytes, view);
  return view;
}

export const withCommand = (request: RoutedRequest, source: Uint8Array): RoutedRequest => ({
  ...request,
  source,
  at: 0,
  bytes: source.length,
});
