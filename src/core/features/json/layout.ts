/** Writes compact text into a reply, with the white space that JSON.GET's options ask for. */
import { LOOP_BLOCK_BYTES } from '../../../base/copy.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import type { Meter } from '../../budget/meter.ts';
import { EMPTY, type Span } from '../../commands/collection.ts';
import type { RespWriter } from '../../commands/writer.ts';
import {
  CLOSE_ARRAY,
  CLOSE_OBJECT,
  COLON,
  COMMA,
  OPEN_ARRAY,
  OPEN_OBJECT,
  QUOTE,
  skipInString,
} from './text.ts';

/** By the name of the option. */
export type Spacing = Readonly<Record<'INDENT' | 'NEWLINE' | 'SPACE', Span>>;

export const COMPACT: Spacing = { INDENT: EMPTY, NEWLINE: EMPTY, SPACE: EMPTY };

const isOpening = (byte: number): boolean => byte === OPEN_ARRAY || byte === OPEN_OBJECT;
const isClosing = (byte: number): boolean => byte === CLOSE_ARRAY || byte === CLOSE_OBJECT;

export class Layout {
  readonly #spacing: Spacing;
  readonly #isCompact: boolean;
  readonly #out: RespWriter;
  readonly #meter: Meter;
  #depth = 0;
  /** The first byte of the previous token. */
  #previous = 0;

  constructor(spacing: Spacing, out: RespWriter, meter: Meter) {
    this.#spacing = spacing;
    this.#isCompact = spacing.INDENT.bytes + spacing.NEWLINE.bytes + spacing.SPACE.bytes === 0;
    this.#out = out;
    this.#meter = meter;
  }

  /** `text` is the next piece of the whole, and consists of whole tokens. */
  *write(text: Span): Job {
    if (this.#isCompact) {
      this.#put(text.source, text.at, text.bytes);
      if (this.#meter.isDue) yield;
    } else yield* this.#writeTokens(text);
  }

  *#writeTokens({ source, at: from, bytes }: Span): Job {
    const { INDENT, NEWLINE, SPACE } = this.#spacing;
    const end = from + bytes;
    for (let at = from; at < end;) {
      const byte = source[at]!;
      const previous = this.#previous;
      if (isClosing(byte)) this.#depth--;
      // An empty array or object stays on its line.
      if (previous === COMMA || isOpening(previous) !== isClosing(byte)) {
        this.#put(NEWLINE.source, NEWLINE.at, NEWLINE.bytes);
        for (let level = 0; level < this.#depth; level++) {
          this.#put(INDENT.source, INDENT.at, INDENT.bytes);
          if (this.#meter.isDue) yield;
        }
      } else if (previous === COLON) this.#put(SPACE.source, SPACE.at, SPACE.bytes);
      if (isOpening(byte)) this.#depth++;
      const next = byte === QUOTE ? stringEnd(source, at) : tokenEnd(source, at, end);
      this.#put(source, at, next - at);
      this.#previous = byte;
      at = next;
      if (this.#meter.isDue) yield;
    }
  }

  #put(source: Uint8Array, at: number, bytes: number): void {
    this.#out.copy(source, at, bytes);
    this.#meter.spend(WORK.CELL + bytes);
  }
}

function stringEnd(source: Uint8Array, start: number): number {
  let at = start + 1;
  while (source[at] !== QUOTE) at = skipInString(source, at, at + LOOP_BLOCK_BYTES);
  return at + 1;
}

function tokenEnd(source: Uint8Array, start: number, end: number): number {
  const first = source[start]!;
  let at = start + 1;
  if (first === COMMA || first === COLON || isOpening(first) || isClosing(first)) return at;
  while (at < end && source[at] !== COMMA && !isClosing(source[at]!)) at++;
  return at;
}
