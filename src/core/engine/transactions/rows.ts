/**
 * The result of a transaction: one row for each command, as the client reads them.
 *
 *   0 u8 status · 3 zero bytes · 4 u64 revision · 12 u32 value bytes · value       big-endian
 */
import { integerBytesOf, putInteger } from '../../../base/bytes.ts';
import { Copier } from '../../../base/copier.ts';
import { TX_RESULT_BYTES_MAX, TX_ROW_BYTES } from '../../transaction.ts';
import { STATUS } from '../../types.ts';

const TWO_32 = 0x1_0000_0000;
const BYTES_FIRST = 1024;
/** A larger buffer is freed after its transaction. */
const BYTES_KEPT = 256 * 1024;

export class TxRows {
  bytes = new Uint8Array(BYTES_FIRST);
  used = 0;
  bytesMax = TX_RESULT_BYTES_MAX;
  /** The status of the last row. */
  status = 0;
  #lengthAt = 0;
  #view = new DataView(this.bytes.buffer);
  readonly #copier = new Copier();

  /** The rows exceed their limit. `bytes` is incomplete then. */
  get isTooLarge(): boolean {
    return this.used > this.bytesMax;
  }

  clear(): void {
    this.used = 0;
    if (this.bytes.length > BYTES_KEPT) this.#use(new Uint8Array(BYTES_FIRST));
  }

  /** Call it after a batch, so that no entry or region is kept alive. */
  release(): void {
    this.#copier.release();
  }

  /** Adds a row with an empty value. `append` extends that value. */
  push(status: number, revision: number): void {
    const at = this.used;
    this.status = status;
    if (!this.#reserve(TX_ROW_BYTES)) return;
    const view = this.#view;
    view.setUint32(at, status << 24);
    view.setUint32(at + 4, Math.floor(revision / TWO_32));
    view.setUint32(at + 8, revision);
    this.#lengthAt = at + 12;
    view.setUint32(this.#lengthAt, 0);
  }

  /** `value` is a safe integer. */
  pushNumber(revision: number, value: number): void {
    this.push(STATUS.VALUE, revision);
    if (this.#extend(integerBytesOf(value))) putInteger(this.bytes, this.used, value);
  }

  append(source: Uint8Array, from: number, count: number): void {
    const at = this.used;
    if (this.#extend(count)) this.#copier.copy(this.bytes, at, source, from, count);
  }

  /** Whether `append` can take so many bytes. If not, the rows are too large now, so nobody needs to gather them. */
  admits(count: number): boolean {
    const fits = this.#reserve(count);
    if (fits) this.used -= count;
    return fits;
  }

  appendU32(value: number): void {
    const at = this.used;
    if (this.#extend(4)) this.#view.setUint32(at, value);
  }

  #extend(count: number): boolean {
    if (!this.#reserve(count)) return false;
    this.#view.setUint32(this.#lengthAt, this.used - this.#lengthAt - 4);
    return true;
  }

  #reserve(count: number): boolean {
    const before = this.used;
    this.used += count;
    if (this.isTooLarge) return false;
    if (this.used > this.bytes.length) {
      const larger = new Uint8Array(Math.min(2 * this.used, this.bytesMax));
      larger.set(this.bytes.subarray(0, before));
      this.#use(larger);
    }
    return true;
  }

  #use(bytes: Uint8Array<ArrayBuffer>): void {
    this.bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }
}
