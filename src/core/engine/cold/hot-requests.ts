/**
 * Tells cheaply that a request needs no cold value, which is true of most requests.
 *
 * It looks up the keys of consecutive requests in one batch (table/look-ahead.ts). It judges only those with a
 * single key. Its answers hold until the store or the requests' bytes change, so call `forget` before that.
 */
import { DATABASE_AT, keyAtOf, operationAt } from '../../command.ts';
import { ONE_KEY } from '../../commands/row.ts';
import { isCommandList, isTransaction, KEY_BYTES_MAX, OPERATION, PAGES } from '../../types.ts';
import { HAS_FIELD_DEADLINES, TYPED } from '../collections/typed-value.ts';
import type { StoreState } from '../state.ts';
import { LOOK_AHEAD_KEYS } from '../table/look-ahead.ts';
import { prefetchKeys } from '../table/prefetch.ts';
import { isStub, isTypedAt, recordValueAt } from '../table/record.ts';
import type { Table } from '../table/table.ts';
import type { ListReader } from '../transactions/payload-reader.ts';

/** Whether the cells of the collection at `valueAt` lie in pages, where each may be cold by itself. */
export const hasTrees = (bytes: Uint8Array, valueAt: number): boolean =>
  (bytes[valueAt + TYPED.TREES]! & ~HAS_FIELD_DEADLINES) !== 0;

/** Whether a native operation needs no cold value, whatever its key holds. No integer is long enough to be cold. */
export const needsNoValue = (operation: number): boolean =>
  operation === OPERATION.PUT ||
  operation === OPERATION.DELETE ||
  operation === OPERATION.INCREMENT;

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
    const database = source[from + DATABASE_AT];
    const table = store.tables.find((each) => each.database === database) ?? store.tables[0]!;
    const { ahead, slab } = table;
    this.#source = source;
    this.#next = 0;
    this.#isHot.fill(0);
    this.#count = this.#collectKeys(table, store.scratch.transaction.list, from, end);
    prefetchKeys(table, source, false);
    const hasColdCells = store.tables.some((each) => each.database === PAGES && each.coldBytes > 0);
    for (let key = 0; key < ahead.count; key++) {
      if (!table.findRow(source, key)) continue;
      const bytes = slab.bytesAt(table.address);
      const at = slab.offsetAt(table.address);
      const mayHaveColdCells = hasColdCells && isTypedAt(bytes, at);
      if (isStub(bytes, at) || (mayHaveColdCells && hasTrees(bytes, recordValueAt(bytes, at))))
        this.#isHot[this.#rows[key]!] = 0;
    }
    ahead.reset();
  }

  /** Adds the requests' keys to the look-ahead, and returns the number of requests. A malformed one needs no value, so only bounds are checked. */
  #collectKeys({ ahead, database }: Table, list: ListReader, from: number, end: number): number {
    const source = this.#source;
    const view = new DataView(source.buffer, source.byteOffset, source.length);
    // The last payload that was parsed as a command on one key, and its length through the command's name.
    let [knownAt, knownBytes, row] = [0, 0, 0];
    ahead.begin(source);
    for (let at = from, next = from; row < LOOK_AHEAD_KEYS && end - at >= 8; at = next, row++) {
      next = at + view.getInt32(at, true);
      let keyAt = keyAtOf(source, at);
      if (next < keyAt || next > end) break;
      let keyBytes = view.getInt32(keyAt - 8, true);
      if (keyBytes < 0 || keyBytes > next - keyAt) break;
      const operation = operationAt(source, at);
      this.#starts[row] = at;
      const needsNone = needsNoValue(operation);
      if (needsNone) this.#isHot[row] = 1;
      if (isCommandList(operation)) {
        const payload = keyAt + keyBytes;
        // A payload that starts with the same bytes has the same command, database and number of words.
        if (payload + knownBytes + 4 > next || !isRepeated(view, knownAt, payload, knownBytes)) {
          const payloadEnd = Math.min(next, payload + view.getUint32(keyAt - 4, true));
          if (list.readLone(source, payload, payloadEnd)?.keys !== ONE_KEY) continue;
          if (list.database !== database) continue;
          knownAt = payload;
          knownBytes = list.args.at[1]! - 4 - payload;
        }
        keyAt = payload + knownBytes + 4;
        keyBytes = view.getInt32(keyAt - 4);
        if (keyBytes < 0 || keyBytes > Math.min(next - keyAt, KEY_BYTES_MAX)) continue;
      } else if (needsNone || isTransaction(operation) || source[at + DATABASE_AT] !== database)
        continue;
      this.#isHot[row] = 1;
      this.#rows[ahead.count] = row;
      ahead.add(keyAt, keyAt + keyBytes);
    }
    list.end();
    return row;
  }
}

/** Whether the `length` bytes at `at` repeat those at `first`. The length is 0, which gives false, or at least 4. */
function isRepeated(view: DataView, first: number, at: number, length: number): boolean {
  for (let offset = length - 4; offset > 0; offset -= 4)
    if (view.getInt32(first + offset) !== view.getInt32(at + offset)) return false;
  return length > 0 && view.getInt32(first) === view.getInt32(at);
}
