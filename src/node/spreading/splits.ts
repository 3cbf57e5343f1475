/** The commands that cover several groups: their parts, and how the parts' results become one. */
import { equalBytes, getU32BE, putU32BE } from '../../base/bytes.ts';
import { asciiBytes, decodeUtf8 } from '../../base/text.ts';
import type { GroupId } from '../../base/units.ts';
import type { Arguments } from '../../core/commands/arguments.ts';
import { mergeOf } from '../../core/commands/ranges/merge.ts';
import { RESULT_HEAD_BYTES, Rows } from '../../core/commands/result-reader.ts';
import { RespWriter } from '../../core/commands/writer.ts';
import { ALL_DATABASES, TX, TX_ROW_BYTES } from '../../core/transaction.ts';
import type { TxReader } from '../../core/transaction-reader.ts';
import { STATUS } from '../../core/types.ts';
import type { RoutedRequest } from '../requests/batch.ts';
import { commandOf, loneCommand, withWords } from '../requests/transactions.ts';
import type { NodeState } from '../state.ts';
import { scanStep, scanWords } from './scans.ts';
import type { Part, Result, Spread } from './spread.ts';

type Merge = Spread['merge'];

const BY_KEY: ReadonlySet<string> = new Set(['mget', 'del', 'unlink', 'exists', 'touch']);
const DBSIZE = asciiBytes('DBSIZE');
const ROW_LENGTH_AT = 12;

/** One part for each group of keys. By default, each reply is the sum of the groups' numbers. */
export function toAllGroups({ routes }: NodeState, request: RoutedRequest, merge = sums): Spread {
  const command = commandOf(request);
  return { parts: routes.slice(1).map(({ id }) => ({ group: id, command })), errands: [], merge };
}

/** Whether a step that uses no key acts on every group. */
export const isForAllGroups = ({ bytes, keyAt, keyBytes }: TxReader): boolean =>
  keyBytes === 0 || equalBytes(bytes.subarray(keyAt, keyAt + keyBytes), ALL_DATABASES);

/** `step` is the request's only one. */
export function splitStep(node: NodeState, request: RoutedRequest, step: TxReader): Spread {
  if (step.operation === TX.SCAN) return scanStep(node.ring!, request, step);
  if (step.operation === TX.COUNT) return toAllGroups(node, request, sumOfRows);
  if (step.operation === TX.FLUSH) return toAllGroups(node, request, latest);
  return toAllGroups(node, request, (results) =>
    anyOf(node, results, ({ value }) => value[0] === STATUS.VALUE),
  );
}

/** The request has one command. */
export function splitWords(node: NodeState, request: RoutedRequest): Spread | 'CROSSSLOT' {
  const { command, args, isResp3 } = loneCommand(request);
  const { name } = command;
  if (BY_KEY.has(name)) return splitKeys(node, request, args, name === 'mget');
  if (name === 'scan') return scanWords(node.ring!, request, args);
  if (name === 'keys') return toAllGroups(node, request, joinedArrays);
  if (name === 'flushall' || name === 'flushdb') return toAllGroups(node, request, latest);
  if (name === 'randomkey') return randomKey(node, request, args.view(0));
  if (command.group !== 'index') return 'CROSSSLOT';
  const merge = mergeOf(name, args.copy(), isResp3);
  return toAllGroups(node, request, (results) =>
    merge === null ? latest(results) : resultOf(0, merge(results.map(({ value }) => value))),
  );
}

function splitKeys({ ring }: NodeState, request: RoutedRequest, args: Arguments, isGet: boolean) {
  const groups: GroupId[] = [];
  const words: Uint8Array[][] = [];
  /** By key. */
  const partOf: number[] = [];
  for (let word = 1; word < args.count; word++) {
    const key = args.view(word);
    const group = ring!.ownerOf(key, 0, key.length);
    if (!groups.includes(group)) words[groups.push(group) - 1] = [args.view(0)];
    const part = groups.indexOf(group);
    words[part]!.push(key);
    partOf.push(part);
  }
  const parts = groups.map(
    (group, at): Part => ({ group, command: withWords(request, words[at]!) }),
  );
  const merge: Merge = isGet ? (results) => inKeyOrder(results, partOf) : sums;
  return { parts, errands: [], merge };
}

const resultOf = (revision: number, value: Uint8Array): Result => ({
  status: STATUS.VALUE,
  revision,
  value,
});

/** The revisions of groups are unrelated. A client only needs to see that there is one. */
const latest: Merge = (results) =>
  results.reduce((best, result) => (result.revision > best.revision ? result : best));

function anyOf(node: NodeState, results: readonly Result[], test: (it: Result) => boolean): Result {
  const found = results.filter(test);
  return found[node.ports.entropy.word() % found.length] ?? results[0]!;
}

/** Each group tells its number of keys and one of them. Its key is chosen in proportion. */
function randomKey(node: NodeState, request: RoutedRequest, name: Uint8Array): Spread {
  const command = withWords(request, [DBSIZE], [name]);
  const merge: Merge = (results) =>
    replies(results, (readers, out) => {
      const counts = readers.map((reader) => reader.nextInteger());
      const keys = counts.reduce((sum, count) => sum + count);
      let rank = Math.floor(((node.ports.entropy.word() >>> 0) / 2 ** 32) * keys);
      let part = 0;
      while (part < counts.length - 1 && rank >= counts[part]!) rank -= counts[part++]!;
      const { source, at, end } = readers[part]!;
      out.copy(source, at, end - at);
    });
  const parts = node.routes.slice(1).map(({ id }) => ({ group: id, command }));
  return { parts, errands: [], merge };
}

/** Adds up the heads of the results, and lets `write` make the replies. */
function replies(results: readonly Result[], write: (readers: Rows[], out: RespWriter) => void) {
  const head = new Uint8Array(RESULT_HEAD_BYTES);
  const readers = results.map(({ value }) => {
    for (let at = 0; at < head.length; at += 4) {
      putU32BE(head, at, getU32BE(head, at) + getU32BE(value, at));
    }
    const reader = new Rows();
    reader.beginRows(value, value.length);
    reader.at = RESULT_HEAD_BYTES;
    return reader;
  });
  const out = new RespWriter();
  out.copy(head, 0, head.length);
  write(readers, out);
  return resultOf(latest(results).revision, out.arena.take());
}

const sumOfNext = (readers: readonly Rows[]): number =>
  readers.reduce((sum, reader) => sum + reader.nextInteger(), 0);

const sums: Merge = (results) =>
  replies(results, (readers, out) => {
    while (readers[0]!.hasMore) out.integer(sumOfNext(readers));
  });

const joinedArrays: Merge = (results) =>
  replies(results, (readers, out) => {
    out.array(sumOfNext(readers));
    for (const { source, at, end } of readers) out.copy(source, at, end - at);
  });

const inKeyOrder = (results: readonly Result[], partOf: readonly number[]): Result =>
  replies(results, (readers, out) => {
    out.array(sumOfNext(readers));
    for (const part of partOf) {
      const reader = readers[part]!;
      const { source, at } = reader;
      reader.skipReply();
      out.copy(source, at, reader.at - at);
    }
  });

/** Each result is one row, whose value is a number in ASCII. */
const sumOfRows: Merge = (results) => {
  const sum = results.reduce((all, { value }) => all + Number(decodeUtf8(value, TX_ROW_BYTES)), 0);
  const digits = asciiBytes(`${sum}`);
  const row = new Uint8Array(TX_ROW_BYTES + digits.length);
  row.set(results[0]!.value.subarray(0, ROW_LENGTH_AT));
  putU32BE(row, ROW_LENGTH_AT, digits.length);
  row.set(digits, TX_ROW_BYTES);
  return resultOf(latest(results).revision, row);
};
