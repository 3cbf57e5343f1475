/**
 * Copies many short ranges between the same two arrays, by words.
 *
 * That needs a view of each array, which costs as much as several copies. So the views are made only
 * once a few hundred bytes have gone between the same arrays in a row.
 */
import { copyBytes } from './copy.ts';

const NONE = new Uint8Array(0);
/** Above this length, the engine's memmove is faster. */
const BYTES_MAX = 192;
/** Up to this length, words save less than the views of a pipeline's few copies cost. */
const BY_HAND_BYTES_MAX = 24;
const VIEWS_AFTER_BYTES = 256;

const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

export class Copier {
  #source: Uint8Array = NONE;
  #target: Uint8Array = NONE;
  #sourceView: DataView | null = null;
  #targetView: DataView | null = null;
  #copiedBytes = 0;

  /** As `copyBytes`. */
  copy(target: Uint8Array, to: number, source: Uint8Array, from: number, length: number): void {
    if (length <= BY_HAND_BYTES_MAX || length > BYTES_MAX) {
      copyBytes(target, to, source, from, length);
    } else this.#copyLong(target, to, source, from, length);
  }

  #copyLong(target: Uint8Array, to: number, source: Uint8Array, from: number, length: number) {
    if (source !== this.#source || target !== this.#target) this.#use(target, source);
    if (this.#copiedBytes < VIEWS_AFTER_BYTES) {
      this.#copiedBytes += length;
      copyBytes(target, to, source, from, length);
      return;
    }
    this.#sourceView ??= viewOf(source);
    this.#targetView ??= viewOf(target);
    copyWords(this.#targetView, to, this.#sourceView, from, length);
  }

  /** Keeps neither array alive. */
  release(): void {
    if (this.#source !== NONE) this.#use(NONE, NONE);
  }

  #use(target: Uint8Array, source: Uint8Array): void {
    if (target !== this.#target) this.#targetView = null;
    if (source !== this.#source) this.#sourceView = null;
    this.#target = target;
    this.#source = source;
    this.#copiedBytes = 0;
  }
}

/** `length` is 0, or at least 4. The last word may overlap the one before. */
export function copyWords(
  target: DataView,
  to: number,
  source: DataView,
  from: number,
  length: number,
) {
  let at = 0;
  for (; at + 16 <= length; at += 16) {
    target.setInt32(to + at, source.getInt32(from + at, true), true);
    target.setInt32(to + at + 4, source.getInt32(from + at + 4, true), true);
    target.setInt32(to + at + 8, source.getInt32(from + at + 8, true), true);
    target.setInt32(to + at + 12, source.getInt32(from + at + 12, true), true);
  }
  for (const last = length - 4; at < length; at += 4) {
    const next = Math.min(at, last);
    target.setInt32(to + next, source.getInt32(from + next, true), true);
  }
}
