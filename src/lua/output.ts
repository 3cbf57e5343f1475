/** Collects the bytes of a string that a host function returns. No Lua code may run meanwhile. */
import { copyBytes } from '../base/copy.ts';
import { copyFuel, FUEL, MEMORY_BYTES } from './limits.ts';
import type { Lua } from './lua.ts';
import { OUT_OF_MEMORY } from './machine.ts';

const BYTES_KEPT = 64 * 1024;

export class Output {
  readonly #lua: Lua;
  readonly #small = new Uint8Array(BYTES_KEPT);
  bytes = this.#small;
  used = 0;

  constructor(lua: Lua) {
    this.#lua = lua;
  }

  /** Empties it, and frees a large buffer. */
  clear(): void {
    this.bytes = this.#small;
    this.used = 0;
  }

  /** Returns the offset of `length` more bytes. It may replace `bytes`. */
  reserve(length: number): number {
    const at = this.used;
    this.used += length;
    if (this.used > this.bytes.length) {
      if (this.used > MEMORY_BYTES / 2) throw OUT_OF_MEMORY;
      this.#lua.c.burn(2 * copyFuel(this.used));
      const { bytes } = this;
      this.bytes = new Uint8Array(2 * this.used);
      this.bytes.set(bytes);
    }
    return at;
  }

  byte(value: number): void {
    const at = this.reserve(1);
    this.bytes[at] = value;
  }

  text(text: string): void {
    this.#lua.c.burn(text.length * FUEL.BYTE);
    const at = this.reserve(text.length);
    for (let n = 0; n < text.length; n++) this.bytes[at + n] = text.charCodeAt(n);
  }

  /** Appends bytes of Lua's memory. */
  range(from: number, length: number): void {
    this.#lua.c.burn(FUEL.VALUE + copyFuel(length));
    const at = this.reserve(length);
    copyBytes(this.bytes, at, this.#lua.bytes, from, length);
  }

  /** Pushes the bytes as a string. */
  push(): void {
    this.#lua.pushBytes(this.bytes, 0, this.used);
    this.clear();
  }
}
