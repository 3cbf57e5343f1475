/** The commands of sets. algebra.ts has those that combine several. */

import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { integersOf } from '../../commands/cells/encodings.ts';
import { randomCells } from '../../commands/cells/random.ts';
import { SCAN_SYNTAX, SCANNED_CELLS, scanCells } from '../../commands/cells/scan.ts';
import {
  COUNTED_CELLS,
  KEYS,
  NOT_POSITIVE,
  onKey,
  readAtLeast,
  removeKeys,
  writeCells,
} from '../../commands/cells/words.ts';
import { type Cells, EMPTY } from '../../commands/collection.ts';
import { emits } from '../../commands/events.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import {
  BLIND,
  commands,
  FREES,
  GROWS,
  ONE_KEY,
  READS,
  type Run,
  SHALLOW,
  STREAMED,
  TWO_KEYS,
} from '../../commands/row.ts';
import { SET } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';

function* addMany(cells: Cells, args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const before = cells.count;
  for (let word = 2; word < args.count; word++) {
    if (word > 2 && keys.isDue) yield;
    cells.add(args.span(word), EMPTY);
  }
  out.integer(cells.count - before);
}

const sadd = onKey(SET, (cells, args, keys, out) =>
  args.count === 3
    ? out.integer(Number(cells.add(args.span(2), EMPTY)))
    : addMany(cells, args, keys, out),
);

const scard = onKey(SET, (cells, _, __, out) => out.integer(cells.count));

const sismember = onKey(SET, (cells, args, _, out) =>
  out.integer(Number(cells.find(args.span(2)))),
);

const smismember = onKey(SET, function* (cells, args, keys, out): Job {
  out.array(args.count - 2);
  for (let word = 2; word < args.count; word++) {
    out.integer(Number(cells.find(args.span(word))));
    if (keys.isDue) yield;
  }
});

const writeAll = (cells: Cells, keys: KeySpace, out: RespWriter): Job =>
  writeCells(cells, keys, out, { rank: 0, count: cells.count }, KEYS);

/** Redis returns a small set of integers in ascending order, and programs have come to rely on it. */
const smembers = onKey(SET, function* (cells, _, keys, out): Job {
  out.set(cells.count);
  const integers = integersOf(cells)?.sort((left, right) => (left < right ? -1 : 1));
  if (integers === undefined) yield* writeAll(cells, keys, out);
  else for (const integer of integers) out.string(`${integer}`);
});

function popRandom(cells: Cells, keys: KeySpace, out: RespWriter): void {
  cells.seek(keys.below(cells.count));
  out.span(cells.key);
  cells.remove();
}

function* spop(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  if (args.count > 3) return out.error(SYNTAX_ERROR_TEXT);
  const count = args.count === 3 ? readAtLeast(args, 2, 0) : 1;
  if (count === null) return out.error(NOT_POSITIVE);
  const cells = keys.collection(args, 1, SET)?.cells;
  if (cells === undefined) return out.error(WRONG_TYPE_TEXT);
  if (args.count === 2) return cells.count === 0 ? out.null() : popRandom(cells, keys, out);
  out.set(Math.min(count, cells.count));
  if (count >= cells.count) {
    yield* writeAll(cells, keys, out);
    return cells.removeRange(0, cells.count);
  }
  for (let left = count; left > 0; left--) {
    popRandom(cells, keys, out);
    if (keys.isDue) yield;
  }
}

const smove: Run = (args, keys, out) => {
  if (keys.typeOf(args, 1) === null) return out.integer(0);
  const source = keys.collection(args, 1, SET)?.cells;
  const target = keys.collection(args, 2, SET)?.cells;
  if (source === undefined || target === undefined) return out.error(WRONG_TYPE_TEXT);
  const isMember = source.find(args.span(3));
  if (isMember && source !== target) {
    source.remove();
    target.add(args.span(3), EMPTY);
  }
  out.integer(Number(isMember));
};

const MEMBERS = 'key member [member ...]';

// biome-ignore format: a table
export const SET_TYPE_COMMANDS = commands('set', SINCE.collections, [
  [`SADD ${MEMBERS}`, -3, GROWS | SHALLOW | BLIND, ONE_KEY, sadd,
    'Adds members to a set, and counts the new ones', { events: emits('s', 'sadd') }],
  [`SREM ${MEMBERS}`, -3, FREES | SHALLOW | BLIND, ONE_KEY, onKey(SET, removeKeys),
    'Removes members from a set', { events: emits('s', 'srem') }],
  ['SCARD key', 2, READS | SHALLOW, ONE_KEY, scard, 'Counts the members of a set'],
  ['SISMEMBER key member', 3, READS | SHALLOW, ONE_KEY, sismember, 'Tells whether a set has a member'],
  [`SMISMEMBER ${MEMBERS}`, -3, READS | SHALLOW, ONE_KEY, smismember, 'Tells which of the given members a set has'],
  ['SMEMBERS key', 2, READS, ONE_KEY, smembers, 'Returns all members of a set', STREAMED],
  ['SPOP key [count]', -2, FREES, ONE_KEY, spop,
    'Removes and returns random members of a set', { events: emits('s', 'spop'), portion: COUNTED_CELLS }],
  ['SRANDMEMBER key [count]', -2, READS, ONE_KEY, randomCells(SET, null),
    'Returns random members of a set', { portion: COUNTED_CELLS }],
  ['SMOVE source destination member', 4, FREES | SHALLOW, TWO_KEYS, smove,
    'Moves a member from one set to another', { events: emits('s', 'srem', 'sadd'), effect: 'moves-member' }],
  [`SSCAN ${SCAN_SYNTAX}`, -3, READS, ONE_KEY, scanCells(SET, null),
    "Returns a page of a set's members, and the next cursor", { portion: SCANNED_CELLS }],
]);
