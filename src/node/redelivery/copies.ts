/**
 * The node's copies of pops that the store has settled, although only the client's machine has
 * acknowledged their replies. A worker that is frozen may still die with such a reply unread.
 */
import type { Pop } from './state.ts';

const BYTES_MAX = 32 * 1024 * 1024;

export class Copies {
  /** The bytes of each held pop, as the store had them. The oldest comes first. */
  readonly #copies = new Map<Pop, Uint8Array>();
  #bytes = 0;

  /** The oldest copies make room for it. */
  add(pop: Pop, bytes: Uint8Array): void {
    this.#copies.set(pop, bytes);
    this.#bytes += bytes.length;
    for (const oldest of this.#copies.keys()) {
      if (this.#bytes <= BYTES_MAX) return;
      this.delete(oldest);
    }
  }

  find(pop: Pop): Uint8Array | null {
    return this.#copies.get(pop) ?? null;
  }

  delete(pop: Pop): void {
    this.#bytes -= this.find(pop)?.length ?? 0;
    this.#copies.delete(pop);
  }
}
