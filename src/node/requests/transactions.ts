/** What a node must know about a transaction or a list of commands before the store runs it. */

import {
  COMMAND_FLAG,
  encodeCommand,
  FLAGS_AT,
  newCommandView,
  readCommand,
} from '../../core/command.ts';
import { Arguments } from '../../core/commands/arguments.ts';
import { CommandList } from '../../core/commands/payload.ts';
import { ListReader } from '../../core/commands/payload-reader.ts';
import { COMMAND, hasFlag } from '../../core/commands/row.ts';
import { isWriting, TX } from '../../core/transaction.ts';
import { TxReader } from '../../core/transaction-reader.ts';
import { OPERATION } from '../../core/types.ts';
import type { RoutedRequest } from './batch.ts';

const REMOVING: ReadonlySet<number> = new Set([TX.DELETE, TX.EXPIRE, TX.FLUSH]);

export function readerOf({ source, at, bytes }: RoutedRequest): TxReader {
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

/** The request has one command. Its words are views of the request's bytes. */
export function loneCommand(request: RoutedRequest) {
  const list = listOf(request)!;
  list.skipConditions();
  return { command: list.next(), args: list.args, isResp3: list.isResp3 };
}

/** A copy of the request's command. */
export const commandOf = ({ source, at, bytes }: RoutedRequest): Uint8Array =>
  new Uint8Array(source.subarray(at, at + bytes));

/** The same with other commands in place of its only one, which is no script. */
export function withWords(
  request: RoutedRequest,
  ...commands: (readonly Uint8Array[])[]
): Uint8Array {
  const view = viewOf(request);
  const list = new ListReader();
  const copy = new CommandList();
  list.begin(request.source, view.valueAt, view.valueAt + view.valueBytes);
  for (let left = list.conditions; left > 0; left--) {
    list.nextCondition();
    const { database, kind, revision, bytes, keyAt, keyBytes } = list;
    copy.addCondition({ database, kind, revision, key: bytes.subarray(keyAt, keyAt + keyBytes) });
  }
  const { flags } = list.next();
  for (const words of commands) copy.add(Arguments.of(words), flags, list.database, list.isResp3);
  copy.finish();
  const head = view.flags === 0 ? { operation: view.operation } : view;
  return encodeCommand({ ...head, value: copy.bytes.subarray(0, copy.used) });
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
  const source = commandOf(request);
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
