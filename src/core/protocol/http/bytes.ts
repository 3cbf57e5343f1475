/** Text and queued bytes, for both versions of HTTP. */
import { copyBytes } from '../../../base/copy.ts';
import { eightLetters } from '../../../base/text.ts';
import type { Arena } from '../../arena.ts';

export function latin1Text(bytes: Uint8Array, from: number, to: number): string {
  let text = '';
  let at = from;
  for (; at + 8 <= to; at += 8) text += eightLetters(bytes, at);
  for (; at < to; at++) text += String.fromCharCode(bytes[at]!);
  return text;
}

export function putText(arena: Arena, latin1: string): void {
  const at = arena.reserve(latin1.length);
  const { bytes } = arena;
  for (let next = 0; next < latin1.length; next++) bytes[at + next] = latin1.charCodeAt(next);
}

export function putBytes(arena: Arena, bytes: Uint8Array, from = 0, to = bytes.length): void {
  const at = arena.reserve(to - from);
  if (to - from === bytes.length) arena.bytes.set(bytes, at);
  else copyBytes(arena.bytes, at, bytes, from, to - from);
}

/** Bytes that wait to be sent. It keeps its parts, and frees each once it has been moved out. */
export class ByteQueue {
  bytes = 0;
  #parts: (Uint8Array | null)[] = [];
  #head = 0;
  /** How much of the first part has been moved out. */
  #offset = 0;

  push(part: Uint8Array): void {
    if (part.length === 0) return;
    this.#parts.push(part);
    this.bytes += part.length;
  }

  /** It must have `count` bytes. */
  moveTo(arena: Arena, count: number): void {
    this.bytes -= count;
    for (let left = count; left > 0;) {
      const part = this.#parts[this.#head]!;
      const taken = Math.min(left, part.length - this.#offset);
      putBytes(arena, part, this.#offset, this.#offset + taken);
      left -= taken;
      this.#offset += taken;
      if (this.#offset < part.length) break;
      this.#offset = 0;
      this.#parts[this.#head++] = null;
    }
    if (2 * this.#head < this.#parts.length) return;
    this.#parts = this.#parts.slice(this.#head);
    this.#head = 0;
  }
}
