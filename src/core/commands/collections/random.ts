/** HRANDFIELD, SRANDMEMBER and ZRANDMEMBER. Every cell is equally likely. */
import { I64_MAX } from '../../../base/text.ts';
import { WORK } from '../../budget.ts';
import type { KeySpace } from '../key-space.ts';
import { SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../replies.ts';
import type { Run } from '../row.ts';
import type { RespWriter } from '../writer.ts';
import type { Cells, CollectionType, Job } from './collection.ts';
import { eachCell, readSigned } from './words.ts';

/** So many repeats would not fit into any reply. */
const REPEATS_MAX = 2 ** 24;

export interface ValueOption {
  /** The word that asks for each key's value. */
  readonly word: string;
  write(out: RespWriter, cells: Cells, keys: KeySpace): void;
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
    const cells = keys.collection(args, 1, type)?.cells;
    if (cells === undefined) return out.error(WRONG_TYPE_TEXT);
    const size = cells.count;
    if (args.count === 2) {
      return size > 0 && cells.seek(keys.sample(size)) ? out.span(cells.key) : out.null();
    }
    const count =
      size === 0 ? 0 : wanted < 0 ? Math.min(-wanted, REPEATS_MAX) : Math.min(wanted, size);
    out.array(hasValues && !out.isResp3 ? 2 * count : count);
    const write = (): void => {
      if (hasValues && out.isResp3) out.array(2);
      out.span(cells.key);
      if (hasValues) option!.write(out, cells, keys);
    };
    if (wanted >= size) return yield* eachCell(cells, keys, { rank: 0, count }, write);
    // A shuffle that stops early (Durstenfeld 1964). The map has the places that it has changed.
    const moved = new Map<number, number>();
    for (let n = 0; n < count; n++) {
      const place = wanted < 0 ? keys.sample(size) : n + keys.sample(size - n);
      cells.seek(moved.get(place) ?? place);
      if (wanted > 0) moved.set(place, moved.get(n) ?? n);
      write();
      keys.charge(WORK.KEY / 8);
      if (keys.isDue) yield;
    }
  };
