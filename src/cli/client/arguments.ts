/** Reads a command's arguments. Every reader throws `BadArguments`, which the grammar catches. */
import { I64_MAX, I64_MIN } from '../../base/text.ts';
import { type ByteString, printable, toBytes } from '../../terminal/quoting.ts';
import { ABSENT_TEXT } from './reply.ts';
import type { Word, Words } from './words.ts';

export class BadArguments extends Error {}

/** Returns the bytes that an unquoted value stands for, or null if it is just text. */
export type ValueSource = (text: ByteString, kind: 'value' | 'script') => Uint8Array | null;

export const TEXT_ONLY: ValueSource = () => null;

export const INTEGER = /^-?\d{1,20}$/;
const SHOWN_BYTES_MAX = 40;

/** A user's word, short and safe enough for a message. */
export function quoted(text: ByteString): string {
  const shown = printable(toBytes(text.slice(0, SHOWN_BYTES_MAX)));
  const end = text.length > SHOWN_BYTES_MAX ? '…' : '';
  return shown.startsWith('"') ? `${shown}${end}` : `"${shown}${end}"`;
}

export class Arguments {
  firstKey: Uint8Array | null = null;
  readonly #words: Words;
  readonly #source: ValueSource;

  constructor(words: Words, source: ValueSource) {
    this.#words = words;
    this.#source = source;
  }

  key(): Uint8Array {
    const key = this.word('key');
    this.firstKey ??= key;
    return key;
  }

  /** An apostrophe inside this key must not pair with one in the rest of the line. */
  keyBeforeRest(): Uint8Array {
    this.firstKey = toBytes(found(this.#words.next('unspaced'), 'key').text);
    return this.firstKey;
  }

  word(what: string): Uint8Array {
    return toBytes(found(this.#words.next(), what).text);
  }

  /** The rest of the line. */
  rest(what: string): Uint8Array {
    return toBytes(found(this.#words.rest(), what).text);
  }

  /** A value that may name a file. */
  value(extent: 'next' | 'rest'): Uint8Array {
    const { text, isQuoted } = found(this.#words[extent](), 'value');
    return (isQuoted ? null : this.#source(text, 'value')) ?? toBytes(text);
  }

  /** Lua source, or the file that holds it. No script begins with `@`. */
  script(): ByteString {
    const { text, isQuoted } = found(this.#words.script(), 'script');
    const bytes = isQuoted ? null : this.#source(text, 'script');
    if (bytes !== null) return Buffer.from(bytes).toString('latin1');
    if (isQuoted || !text.startsWith('@')) return text;
    throw new BadArguments(
      `${quoted(text)} is no script, and no file is read here; nothing was sent`,
    );
  }

  /** A bare (nil) is null. Single quotes are text here, as in the rest of a line that stored them. */
  valueOrAbsent(what: string): Uint8Array | null {
    const { text, isQuoted } = found(this.#words.next('nowhere'), what);
    return text === ABSENT_TEXT && !isQuoted ? null : toBytes(text);
  }

  integer(what: string, low = I64_MIN, high = I64_MAX): bigint {
    const { text } = found(this.#words.next(), what);
    if (!INTEGER.test(text)) throw new BadArguments(`the ${what} ${quoted(text)} is no integer`);
    const value = BigInt(text);
    if (value < low) throw new BadArguments(`the ${what} must be at least ${low}`);
    if (value > high) throw new BadArguments(`the ${what} must be at most ${high}`);
    return value;
  }

  optional(): ByteString | null {
    const word = this.#words.next();
    if (typeof word === 'string') throw new BadArguments(word);
    return word?.text ?? null;
  }

  /** One word or more. */
  keys(): Uint8Array[] {
    const keys = this.several('key');
    this.firstKey ??= keys[0]!;
    return keys;
  }

  several(what: string): Uint8Array[] {
    const words = [this.word(what)];
    for (let text = this.optional(); text !== null; text = this.optional())
      words.push(toBytes(text));
    return words;
  }

  /**
   * Yields the remaining words as options, in upper case. The caller reads an option's own
   * arguments before it takes the next. Options of one group exclude each other.
   */
  *options(...groups: (readonly string[])[]): Generator<string> {
    const taken = new Map<readonly string[], string>();
    for (let text = this.optional(); text !== null; text = this.optional()) {
      const option = text.toUpperCase();
      const group = groups.find((names) => names.includes(option));
      if (group === undefined) {
        throw new BadArguments(`${quoted(text)} is not an option (put text with spaces in "…")`);
      }
      const other = taken.get(group);
      if (other !== undefined) throw new BadArguments(`${option} cannot follow ${other}`);
      taken.set(group, option);
      yield option;
    }
  }

  end(): void {
    if (this.#words.next() !== null) throw new BadArguments('too many arguments');
  }
}

function found(word: Word | string | null, what: string): Word {
  if (word === null) throw new BadArguments(`the ${what} is missing (an empty one is written "")`);
  if (typeof word === 'string') throw new BadArguments(word);
  return word;
}
