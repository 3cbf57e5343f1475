/**
 * The cells of a sorted set. Each member has one in both sequences.
 *
 *   0  member → score          1  score, member → nothing
 */
import { copyBytes } from '../../../base/copy.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Sorter } from '../../commands/cells/sorter.ts';
import { fillerOf, refusesVisits } from '../../commands/cells/words.ts';
import {
  type Cells,
  type Collection,
  EMPTY,
  type Filler,
  type Span,
} from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { SMALL } from '../../engine/collections/open-collection.ts';
import { putScore, SCORE_BYTES } from './scores.ts';

/** They hold nothing between commands, or while one is paused. */
const SHORT_KEY = { source: new Uint8Array(256), at: 0, bytes: 0 };
const SHORT_SCORE: Span = { source: SHORT_KEY.source, at: 0, bytes: SCORE_BYTES };

export const orderedOf = (zset: Collection): Cells => zset.sequences[1]!;

/** The member of the current cell of the ordered sequence. */
export const memberOf = ({ key }: Cells): Span => ({
  source: key.source,
  at: key.at + SCORE_BYTES,
  bytes: key.bytes - SCORE_BYTES,
});

/** A key of the ordered sequence. It is valid until the next call. */
export function orderedKey(score: number, { source, at, bytes }: Span): Span {
  const size = SCORE_BYTES + bytes;
  const isShort = size <= SHORT_KEY.source.length;
  const key = isShort ? SHORT_KEY : { source: new Uint8Array(size), at: 0, bytes: 0 };
  key.bytes = size;
  putScore(key.source, 0, score);
  copyBytes(key.source, SCORE_BYTES, source, at, bytes);
  return key;
}

const scoreOf = (key: Span): Span =>
  key === SHORT_KEY ? SHORT_SCORE : { source: key.source, at: 0, bytes: SCORE_BYTES };

/** The smallest key above all those that start with this score. It is valid until the next key. */
export function keyAbove(score: number): Span {
  const key = orderedKey(score, EMPTY);
  for (let at = SCORE_BYTES - 1; ++key.source[at]! > 0xff;) at--;
  return key;
}

/** False: the member exists. Nothing has changed then, and it is the current cell of `zset.cells`. */
export function addMember(zset: Collection, member: Span, score: number): boolean {
  const key = orderedKey(score, member);
  if (!zset.cells.add(member, scoreOf(key))) return false;
  orderedOf(zset).add(key, EMPTY);
  return true;
}

/** Adds a member that comes after all others. `ordered` fills the ordered sequence. */
export function appendMember(zset: Collection, ordered: Filler, member: Span, score: number): void {
  const key = orderedKey(score, member);
  zset.cells.add(member, scoreOf(key));
  ordered.add(key, EMPTY, 0);
}

/** Fills a fresh sorted set from rows that are sorted. A large one gets each tree's cells in that tree's order. */
export function* fillSortedSet(zset: Collection, rows: Sorter, keys: KeySpace): Job {
  const { count, scores } = rows;
  const ordered = fillerOf(orderedOf(zset), keys);
  const hashes =
    keys.level >= SINCE.wholePages && count > SMALL.cells ? new Float64Array(count) : null;
  for (let rank = 0; rank < count; rank++) {
    const row = rows.order[rank]!;
    const member = rows.memberOf(row);
    if (hashes === null) appendMember(zset, ordered, member, scores[row]!);
    else {
      ordered.add(orderedKey(scores[row]!, member), EMPTY, 0);
      hashes[row] = zset.cells.hashOf(member);
    }
    if (keys.isDue) yield;
  }
  ordered.end();
  if (hashes === null) return;
  yield* rows.sort(hashes);
  const byMember = zset.cells.filler();
  for (let rank = 0; rank < count; rank++) {
    const row = rows.order[rank]!;
    putScore(SHORT_SCORE.source, 0, scores[row]!);
    byMember.add(rows.memberOf(row), SHORT_SCORE, hashes[row]! | 0);
    if (keys.isDue) yield;
  }
  byMember.end();
}

/** The member is the current cell of `zset.cells`. */
export function changeScore(zset: Collection, member: Span, old: number, score: number): void {
  const ordered = orderedOf(zset);
  const key = orderedKey(old, member);
  ordered.find(key);
  ordered.remove();
  putScore(key.source, 0, score);
  ordered.add(key, EMPTY);
  zset.cells.setValue(scoreOf(key));
}

/** Removes the member of the current cell of the ordered sequence. */
export function removeCurrent(zset: Collection): void {
  const ordered = orderedOf(zset);
  zset.cells.find(memberOf(ordered));
  zset.cells.remove();
  ordered.remove();
}

/** Removes the ranks [from, to). Unless those are all, it visits each. */
export function* removeRanks(zset: Collection, from: number, to: number, keys: KeySpace): Job {
  const { cells } = zset;
  const ordered = orderedOf(zset);
  if (to - from === cells.count) cells.removeRange(0, to);
  else if (refusesVisits(keys, to - from)) return;
  else {
    for (let rank = from; rank < to; rank++) {
      if (rank === from) ordered.seek(from);
      else ordered.next();
      cells.find(memberOf(ordered));
      cells.remove();
      if (keys.isDue) yield;
    }
  }
  ordered.removeRange(from, to);
}
