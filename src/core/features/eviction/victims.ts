/**
 * The value of the operation EVICT: the keys that the leader has chosen. Little-endian.
 *
 *   0 u32 about how many keys may be evicted · 4 u32 1 if none is left, else 0
 *   8 for each victim: u24 key bytes · u8 database · u64 revision · the key
 */
import { getU32, getU64, isSafeU64, putU32, putU64 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { commandSize, newCommandView, writeCommandHead } from '../../command.ts';
import type { RecordView } from '../../engine/table/record.ts';
import { ENTRY_HEADER_BYTES } from '../../entry.ts';
import { DATABASES, OPERATION } from '../../types.ts';

export const HEAD_BYTES = 8;
export const VICTIM_BYTES = 12;
/** One command has at most this many victims, because apply cannot pause inside a command. */
export const VICTIMS_MAX = 256;

export const keyBytesAt = (bytes: Uint8Array, at: number): number => getU32(bytes, at) & 0xff_ffff;
export const databaseAt = (bytes: Uint8Array, at: number): number => bytes[at + 3]!;
export const revisionAt = (bytes: Uint8Array, at: number): number => getU64(bytes, at + 4);

export function areVictimsValid(bytes: Uint8Array, from: number, to: number): boolean {
  if (to - from < HEAD_BYTES || getU32(bytes, from + 4) > 1) return false;
  let at = from + HEAD_BYTES;
  for (let count = 0; count < VICTIMS_MAX && to - at >= VICTIM_BYTES; count++) {
    if (databaseAt(bytes, at) >= DATABASES || !isSafeU64(bytes, at + 4)) return false;
    at += VICTIM_BYTES + keyBytesAt(bytes, at);
  }
  return at === to;
}

/** Collects victims for one entry. */
export class VictimList {
  count = 0;
  used = 0;
  #bytes = new Uint8Array(1024);
  /** Where the victims of each command begin. */
  readonly #starts = [0];

  get commands(): number {
    return this.#starts.length;
  }

  add(database: number, { bytes, keyAt, keyBytes, revision }: RecordView): void {
    const at = this.used;
    if (this.count > 0 && this.count % VICTIMS_MAX === 0) this.#starts.push(at);
    this.count++;
    this.used += VICTIM_BYTES + keyBytes;
    if (this.used > this.#bytes.length) {
      const larger = new Uint8Array(2 * this.used);
      larger.set(this.#bytes);
      this.#bytes = larger;
    }
    putU32(this.#bytes, at, (database << 24) | keyBytes);
    putU64(this.#bytes, at + 4, revision);
    copyBytes(this.#bytes, at + VICTIM_BYTES, bytes, keyAt, keyBytes);
  }

  /** Encodes the victims as an entry of EVICT commands, and leaves room for the entry's header. */
  entry(cacheKeys: number, isExhausted: boolean): Uint8Array {
    const parts = this.#starts.map((at, n) =>
      this.#bytes.subarray(at, this.#starts[n + 1] ?? this.used),
    );
    const sizes = parts.map(({ length }) => commandSize(0, 0, HEAD_BYTES + length));
    const entry = new Uint8Array(sizes.reduce((sum, size) => sum + size, ENTRY_HEADER_BYTES));
    const view = newCommandView();
    view.operation = OPERATION.EVICT;
    let at = ENTRY_HEADER_BYTES;
    for (const part of parts) {
      view.valueBytes = HEAD_BYTES + part.length;
      writeCommandHead(entry, at, view);
      putU32(entry, view.valueAt, cacheKeys);
      putU32(entry, view.valueAt + 4, Number(isExhausted));
      entry.set(part, view.valueAt + HEAD_BYTES);
      at += view.size;
    }
    return entry;
  }
}
