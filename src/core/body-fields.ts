/** A message body as a row of fields: little-endian u64 numbers, and bytes behind their length. */
import { getU64, isSafeU64, putU64 } from '../base/bytes.ts';

export type Field = number | Uint8Array;

export function encodeFields(fields: readonly Field[]): Uint8Array {
  let size = 8 * fields.length;
  for (const field of fields) if (typeof field !== 'number') size += field.length;
  const body = new Uint8Array(size);
  let at = 0;
  for (const field of fields) {
    putU64(body, at, typeof field === 'number' ? field : field.length);
    at += 8;
    if (typeof field === 'number') continue;
    body.set(field, at);
    at += field.length;
  }
  return body;
}

/** After a fault it returns zeros and empty bytes, so check `isValid` at the end. */
export class FieldReader {
  isValid = true;
  at = 0;
  readonly #body: Uint8Array;

  constructor(body: Uint8Array) {
    this.#body = body;
  }

  /** A peer frame pads each body with up to 7 bytes. */
  get hasMore(): boolean {
    return this.isValid && this.at + 8 <= this.#body.length;
  }

  number(): number {
    this.isValid &&= this.at + 8 <= this.#body.length && isSafeU64(this.#body, this.at);
    if (!this.isValid) return 0;
    this.at += 8;
    return getU64(this.#body, this.at - 8);
  }

  /** A view of the body. */
  bytes(): Uint8Array {
    const length = this.number();
    this.isValid &&= length <= this.#body.length - this.at;
    const from = this.at;
    if (this.isValid) this.at += length;
    return this.#body.subarray(from, this.at);
  }
}
