/** The commands that waiters send, and what their replies mean. */
import type { ErrorCode } from '../../base/errors.ts';
import { TYPE } from '../../core/commands/collection.ts';
import { encodeCommandList } from '../../core/commands/payload.ts';
import { RESULT_HEAD_BYTES } from '../../core/commands/result-reader.ts';
import { RespReader, type RespReply, textOf, type Word } from '../../core/protocol/resp/client.ts';
import type { Wait } from '../../core/protocol/resp/waits.ts';
import { STATUS } from '../../core/types.ts';
import type { Queue } from './queues.ts';
import type { Result } from './requests.ts';
import type { Waiter } from './waiter.ts';

const MINUS = 0x2d;
const NULL = 0x5f;

const isValue = ({ lane, row }: Result): boolean => lane.status[row] === STATUS.VALUE;

/** Whether the first reply is a null of either protocol. */
export function isNothing(result: Result): boolean {
  const { values, valueAt } = result.lane;
  const at = valueAt[result.row]! + RESULT_HEAD_BYTES;
  return isValue(result) && (values[at] === NULL || values[at + 1] === MINUS);
}

/** Whether a write has been refused, or has replied with an error. A pop has then taken nothing. */
export function hasFailed(outcome: Result | ErrorCode): boolean {
  if (typeof outcome === 'string') return outcome !== 'UNCERTAIN';
  const { status, values, valueAt } = outcome.lane;
  if (!isValue(outcome)) return status[outcome.row] !== STATUS.APPLIED_RESULT_DROPPED;
  return values[valueAt[outcome.row]! + RESULT_HEAD_BYTES] === MINUS;
}

/** Empty: the whole request has failed. */
export const repliesOf = (result: Result): RespReply[] =>
  isValue(result)
    ? new RespReader().receive(result.lane.value(result.row).subarray(RESULT_HEAD_BYTES))
    : [];

export const payloadOf = (database: number, commands: readonly (readonly Word[])[]): Uint8Array =>
  encodeCommandList(commands.map((words) => ({ words, database, protocol: 2 })));

export const wordsOf = ({ args }: Wait): Word[] =>
  Array.from({ length: args.count }, (_, word) => args.view(word));

/** The waiter's command with other words, and then `more` in RESP2. */
export function rewritten(waiter: Waiter, words: readonly Word[], more: readonly Word[][] = []) {
  const { database, connection } = waiter;
  return encodeCommandList([
    { words, database, protocol: connection.protocol.resp!.isResp3 ? 3 : 2 },
    ...more.map((other) => ({ words: other, database, protocol: 2 as const })),
  ]);
}

/** The waiter's pop for only one of its keys. */
export function popOnly(waiter: Waiter, { key }: Queue): Uint8Array {
  const { from, to } = waiter.wait;
  const words = wordsOf(waiter.wait).toSpliced(from, to - from, key);
  if (from > 1) words[from - 1] = '1';
  return rewritten(waiter, words);
}

export const countWords = ({ type }: Wait, { key }: Queue): Word[] => [
  type === TYPE.LIST ? 'LLEN' : 'ZCARD',
  key,
];

/** A field of one of XINFO's maps. */
export function fieldOf({ items }: RespReply, name: string): string | null {
  const at = items.findIndex((item, n) => n % 2 === 0 && textOf(item) === name);
  return at < 0 ? null : textOf(items[at + 1]!);
}

/** A stream id as one number. The store has accepted its text. */
export function idOf(text: string): bigint {
  const [ms = '0', sequence = '0'] = text.match(/\d+/g) ?? [];
  return (BigInt(ms) << 64n) | BigInt(sequence);
}

/** One command has at most this many elements, and ends after this many bytes. */
const PIECE_ELEMENTS = 4096;
const PIECE_BYTES = 1024 * 1024;

/** The commands that undo a pop with this reply, in order. */
export function undoing({ type, isMany, isLeft }: Wait, { items }: RespReply): Word[][] {
  const [key, ...rest] = items;
  if (key === undefined) return [];
  const isList = type === TYPE.LIST;
  const head = isList ? [isLeft ? 'LPUSH' : 'RPUSH', key.value!] : ['ZADD', key.value!, 'NX'];
  const popped = isMany ? rest[0]!.items.map((it) => (isList ? [it] : it.items)) : [rest];
  const pieces: Word[][] = [];
  let bytes = PIECE_BYTES;
  for (const parts of popped.reverse()) {
    if (bytes >= PIECE_BYTES || pieces.at(-1)!.length > PIECE_ELEMENTS) {
      pieces.push([...head]);
      bytes = 0;
    }
    // A reply has the member first, and ZADD the score.
    for (const { value } of parts.toReversed()) {
      pieces.at(-1)!.push(value!);
      bytes += value!.length;
    }
  }
  return pieces;
}
