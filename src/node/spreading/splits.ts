/** The commands that cover several groups: their parts, and how the parts' results become one. */

import { getU32BE, putU32BE } from '../../base/bytes.ts';
import { asciiBytes, decodeUtf8 } from '../../base/text.ts';
import type { GroupId } from '../../base/units.ts';
import { MAY_STREAM_AT } from '../../core/command.ts';
import { RESULT_HEAD_BYTES, type Rows, repliesIn } from '../../core/commands/result-reader.ts';
import { lastKey } from '../../core/commands/row.ts';
import { RespWriter } from '../../core/commands/writer.ts';
import { mergeOf } from '../../core/features/ranges/public.ts';
import { TX, TX_ROW_BYTES } from '../../core/transaction.ts';
import { STATUS } from '../../core/types.ts';
import { commandOf, type RoutedRequest } from '../group-state/batch.ts';
import type { Summary } from '../requests/summary.ts';
import { changeLibraries } from './library-groups.ts';
import { scanStep, scanWords } from './scans.ts';
import type { Part, Result, Spread } from './spread.ts';
import type { SpreadingView } from './view.ts';

type Merge = Spread['merge'];

const DBSIZE = asciiBytes('DBSIZE');
const ROW_LENGTH_AT = 12;

/** One part for each group of keys. By default, each reply is the sum of the groups' numbers. */
export function toAllGroups(
  { routes }: SpreadingView,
  request: RoutedRequest,
  merge = sums,
): Spread {
  const command = commandOf(request);
  return { parts: routes.slice(1).map(({ id }) => ({ group: id, command })), errands: [], merge };
}

/** The request has one step, which acts on every group. */
export function splitStep(node: SpreadingView, request: RoutedRequest, summary: Summary): Spread {
  const { operation } = summary.step;
  if (operation === TX.SCAN) return scanStep(node.ring!, request, summary);
  if (operation === TX.COUNT) return toAllGroups(node, request, sumOfRows);
  if (operation === TX.FLUSH) return toAllGroups(node, request, latest);
  return toAllGroups(node, request, (results) =>
    anyOf(node, results, ({ value }) => value[0] === STATUS.VALUE),
  );
}

/** The request has one command. Its row says how it splits and merges. */
export function splitWords(node: SpreadingView, request: RoutedRequest, summary: Summary): Spread {
  const { split, merge, scope } = summary.command!;
  if (scope === 'libraries') return changeLibraries(node, summary);
  if (split === 'by-key') return splitKeys(node, request, summary);
  if (split === 'by-cursor') return scanWords(node.ring!, summary);
  if (merge === 'random-key') return randomKey(node, summary);
  return toAllGroups(node, request, mergeFor(summary));
}

/** For the merges that need not know which part had which key. */
function mergeFor({ command, args, isResp3 }: Summary): Merge {
  if (command!.merge === 'sum') return sums;
  if (command!.merge === 'join') return joinedArrays;
  const merge = mergeOf(command!.merge, args.copy(), isResp3);
  return merge === null
    ? latest
    : (results) => resultOf(0, merge(results.map(({ value }) => value)));
}

function splitKeys({ ring }: SpreadingView, request: RoutedRequest, summary: Summary): Spread {
  const { args } = summary;
  const groups: GroupId[] = [];
  const words: Uint8Array[][] = [];
  /** For each key, the part that has it. */
  const partOf: number[] = [];
  const last = lastKey(summary.command!, args);
  for (let word = 1; word <= last; word++) {
    const key = args.view(word);
    const group = ring!.ownerOf(key, 0, key.length);
    if (!groups.includes(group)) words[groups.push(group) - 1] = [args.view(0)];
    const part = groups.indexOf(group);
    words[part]!.push(key);
    partOf.push(part);
  }
  for (let word = last + 1; word < args.count; word++) {
    for (const ofPart of words) ofPart.push(args.view(word));
  }
  const parts = groups.map(
    (group, at): Part => ({ group, command: summary.withWords(words[at]!) }),
  );
  const isOrdered = summary.command!.merge === 'in-key-order';
  const merge: Merge = isOrdered ? (results) => inKeyOrder(results, partOf) : mergeFor(summary);
  if (!isOrdered || request.source[request.at + MAY_STREAM_AT] === 0)
    return { parts, errands: [], merge };
  for (const { command } of parts) command[MAY_STREAM_AT] = 1;
  return { parts, errands: [], merge, partOf };
}

const resultOf = (revision: number, value: Uint8Array): Result => ({
  status: STATUS.VALUE,
  revision,
  value,
});

/** The revisions of groups are unrelated. A client only needs to see that there is one. */
const latest: Merge = (results) =>
  results.reduce((best, result) => (result.revision > best.revision ? result : best));

function anyOf(
  node: SpreadingView,
  results: readonly Result[],
  test: (it: Result) => boolean,
): Result {
  const found = results.filter(test);
  return found[node.ports.entropy.word() % found.length] ?? results[0]!;
}

/** Each group tells its number of keys and one of them. Its key is chosen in proportion. */
function randomKey(node: SpreadingView, summary: Summary): Spread {
  const command = summary.withWords([DBSIZE], [summary.args.view(0)]);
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
    return repliesIn(value);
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
