/** The start of a command's words, for SLOWLOG and MONITOR. Reusing one allocates nothing. */
import { copyBytes } from '../../../../base/copy.ts';
import { type Arguments, latin1 } from '../../../commands/arguments.ts';

export const REDACTED = '(redacted)';
const BYTES_FIRST = 64;

export class Excerpt {
  readonly #wordsMax: number;
  readonly #wordBytesMax: number;
  #name: string | null = null;
  #count = 0;
  /** The words from this one on were not copied. */
  #firstSecret = 0;
  readonly #lengths: number[] = [];
  #bytes = new Uint8Array(BYTES_FIRST);

  constructor(limits: { readonly words: number; readonly wordBytes: number }) {
    this.#wordsMax = limits.words;
    this.#wordBytesMax = limits.wordBytes;
  }

  /** `name` comes before the words. A native request has none among them. */
  keep(name: string | null, args: Arguments, firstSecret: number): void {
    this.#name = name;
    this.#count = args.count;
    this.#firstSecret = firstSecret;
    const copied = Math.min(this.#shown(), firstSecret);
    let size = 0;
    for (let word = 0; word < copied; word++)
      size += Math.min(args.bytes[word]!, this.#wordBytesMax);
    if (size > this.#bytes.length) this.#bytes = new Uint8Array(2 * size);
    for (let word = 0, at = 0; word < copied; word++) {
      const length = Math.min(args.bytes[word]!, this.#wordBytesMax);
      copyBytes(this.#bytes, at, args.source, args.at[word]!, length);
      this.#lengths[word] = args.bytes[word]!;
      at += length;
    }
  }

  /** What is left out is described as in Redis' slow log. */
  words(): string[] {
    const words = this.#name === null ? [] : [this.#name];
    const shown = this.#shown();
    for (let word = 0, at = 0; word < shown; word++) {
      if (word >= this.#firstSecret) {
        words.push(REDACTED);
        continue;
      }
      const length = Math.min(this.#lengths[word]!, this.#wordBytesMax);
      const more = this.#lengths[word]! - length;
      const text = latin1(this.#bytes.subarray(at, at + length));
      words.push(more === 0 ? text : `${text}... (${more} more bytes)`);
      at += length;
    }
    if (shown < this.#count) words.push(`... (${this.#count - shown} more arguments)`);
    return words;
  }

  /** No getter: V8 calls its runtime for a private one. */
  #shown(): number {
    return this.#count > this.#wordsMax ? this.#wordsMax - 1 : this.#count;
  }
}
