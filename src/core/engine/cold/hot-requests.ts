/**
 * Tells cheaply that a request needs no cold value, which is true of most requests.
 *
 * It looks up the keys of consecutive requests in one batch (table/look-ahead.ts). It judges only those with a
 * single key. Its answers hold until the store or the requests' bytes change, so call `forget` before that.
 */
import { DATABASE_AT, newCommandView, readCommand } from '../../command.ts';
import { ONE_KEY } from '../../commands/row.ts';
import { isCommandList, isTransaction, OPERATION, PAGES } from '../../types.ts';
import { HAS_FIELD_DEADLINES, TYPED } from '../collections/typed-value.ts';
import type { StoreState } from '../state.ts';
import { LOOK_AHEAD_KEYS } from '../table/look-ahead.ts';
import { prefetchKeys } from '../table/prefetch.ts';
import {
  HEAD_ONLY,
  isHotString,
  newRecordView,
  type RecordView,
  readRecord,
} from '../table/record.ts';

/** Whether the record is a collection whose cells lie in pages, where each may be cold by itself. */
export const hasTrees = ({ isTyped, bytes, valueAt }: RecordView): boolean =>
  isTyped && (bytes[valueAt + TYPED.TREES]! & ~HAS_FIELD_DEADLINES) !== 0;

const NONE = new Uint8Array(0);

export class HotRequests {
  #source: Uint8Array = NONE;
  /** The offsets of the judged requests in `#source`, and 1 for each that is hot. */
  readonly #starts = new Uint32Array(LOOK_AHEAD_KEYS);
  readonly #isHot = new Uint8Array(LOOK_AHEAD_KEYS);
  /** For each key of the batch, the position of its request in those two arrays. */
  readonly #rows = new Uint8Array(LOOK_AHEAD_KEYS);
  #count = 0;
  #next = 0;
  readonly #head = newCommandView();
  readonly #record = newRecordView();

  /** Whether the request at `at` is certainly hot. Ask in the order of the requests, which go on until `end`. */
  has(store: StoreState, source: Uint8Array, at: number, end: number): boolean {
    while (this.#next < this.#count && this.#starts[this.#next]! < at) this.#next++;
    const isJudged = this.#next < this.#count && this.#starts[this.#next] === at;
    if (!isJudged || source !== this.#source) this.#judge(store, source, at, end);
    return this.#isHot[this.#next] === 1;
  }

  forget(): void {
    this.#source = NONE;
  }

  #judge(store: StoreState, source: Uint8Array, from: number, end: number): void {
    const [head, record] = [this.#head, this.#record];
    const { list } = store.scratch.transaction;
    const database = source[from + DATABASE_AT];
    const table = store.tables.find((each) => each.database === database) ?? store.tables[0]!;
    const { ahead, slab } = table;
    ahead.begin(source);
    this.#source = source;
    this.#next = 0;
    this.#count = 0;
    this.#isHot.fill(0);
    for (let at = from; this.#count < LOOK_AHEAD_KEYS; at += head.size) {
      if (!readCommand(source, at, end, head)) break;
      const { operation, keyAt, keyBytes, valueAt, valueBytes } = head;
      const row = this.#count++;
      this.#starts[row] = at;
      if (operation === OPERATION.PUT || operation === OPERATION.DELETE) this.#isHot[row] = 1;
      else if (isCommandList(operation)) {
        const isOnOneKey = list.readLone(source, valueAt, valueAt + valueBytes)?.keys === ONE_KEY;
        if (!isOnOneKey || list.database !== table.database) continue;
        this.#rows[ahead.count] = row;
        ahead.add(list.args.at[1]!, list.args.at[1]! + list.args.bytes[1]!);
      } else if (!isTransaction(operation) && head.database === table.database) {
        this.#rows[ahead.count] = row;
        ahead.add(keyAt, keyAt + keyBytes);
      }
    }
    list.end();
    prefetchKeys(table, source, false);
    const hasColdCells = store.tables.some((each) => each.database === PAGES && each.coldBytes > 0);
    for (let key = 0; key < ahead.count; key++) {
      const row = this.#rows[key]!;
      this.#isHot[row] = 1;
      if (!table.findRow(source, key)) continue;
      const bytes = slab.bytesAt(table.address);
      const at = slab.offsetAt(table.address);
      if (isHotString(bytes, at)) continue;
      readRecord(bytes, at, record, HEAD_ONLY);
      if (record.isCold || (hasColdCells && hasTrees(record))) this.#isHot[row] = 0;
    }
    record.bytes = NONE;
    ahead.reset();
  }
}
