/** HRANDFIELD, SRANDMEMBER and ZRANDMEMBER. Every cell is equally likely. */

import { Heap } from '../../../base/heap.ts';
import { countWhile } from '../../../base/lists.ts';
import { I64_MAX } from '../../../base/text.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import type { Cells, CollectionType } from '../collection.ts';
import type { KeySpace } from '../key-space.ts';
import { SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../replies.ts';
import type { Run } from '../row.ts';
import type { RespWriter } from '../writer.ts';
import type { ExpiringFields } from './expiring-fields.ts';
import { eachCell, readSigned } from './words.ts';

/** So many repeats would not fit into any reply. */
const REPEATS_MAX = 2 ** 24;

export interface ValueOption {
  /** The word that asks for each key's value. */
  readonly word: string;
  write(out: RespWriter, cells: Cells, keys: KeySpace): void;
}

/** Returns a function from a place among the fields that have not expired to the rank of its cell. */
function* ranksWithout(fields: ExpiringFields, keys: KeySpace) {
  const expired = new Heap<number>((left, right) => left - right);
  const { expiredCount } = fields;
  for (let n = 0; n < expiredCount; n++) {
    expired.push(fields.rankOfExpired(n));
    if (keys.isDue) yield;
  }
  /** For each expired field in the order of the cells: how many others precede it. */
  const before: number[] = [];
  for (let n = 0; n < expiredCount; n++) {
    before.push(expired.pop()! - n);
    keys.spend(WORK.CELL);
    if (keys.isDue) yield;
  }
  return (place: number): number => place + countWhile(before.length, (at) => before[at]! <= place);
}

/** `key [count [option]]`, on the type's first sequence. */
export const randomCells = (type: CollectionType, option: ValueOption | null): Run =>
  function* (args, keys, out): Job {
    if (option === null && args.count > 3) return out.error(SYNTAX_ERROR_TEXT);
    const wanted = args.count > 2 ? readSigned(args, 2) : 1;
    if (typeof wanted === 'string') return out.error(wanted);
    const hasValues = args.count > 3;
    if (hasValues) {
      if (args.count > 4 || !args.is(3, option!.word)) return out.error(SYNTAX_ERROR_TEXT);
      const doubled = 2n * args.bigint(2)!;
      if (doubled > I64_MAX || doubled < -I64_MAX) return out.error('ERR value is out of range');
    }
    const collection = keys.collection(args, 1, type);
    if (collection === null) return out.error(WRONG_TYPE_TEXT);
    const { cells, expiring } = collection;
    const size = (expiring ?? cells).count;
    const rankOf = size < cells.count ? yield* ranksWithout(expiring!, keys) : null;
    if (args.count === 2) {
      if (size === 0) return out.null();
      const place = keys.sample(size);
      cells.seek(rankOf?.(place) ?? place);
      return out.span(cells.key);
    }
    const count =
      size === 0 ? 0 : wanted < 0 ? Math.min(-wanted, REPEATS_MAX) : Math.min(wanted, size);
    out.array(hasValues && !out.isResp3 ? 2 * count : count);
    const write = (): void => {
      if (expiring?.isExpired(cells.key) === true) return;
      if (hasValues && out.isResp3) out.array(2);
      out.span(cells.key);
      if (hasValues) option!.write(out, cells, keys);
    };
    if (wanted >= size) return yield* eachCell(cells, keys, { rank: 0, count: cells.count }, write);
    // A shuffle that stops early (Durstenfeld 1964). The map has the places that it has changed.
    const moved = new Map<number, number>();
    for (let n = 0; n < count; n++) {
      const place = wanted < 0 ? keys.sample(size) : n + keys.sample(size - n);
      const drawn = moved.get(place) ?? place;
      cells.seek(rankOf?.(drawn) ?? drawn);
      if (wanted > 0) moved.set(place, moved.get(n) ?? n);
      write();
      keys.charge(WORK.KEY / 8);
      if (keys.isDue) yield;
    }
  };
