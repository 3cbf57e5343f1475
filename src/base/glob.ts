/**
 * Matches bytes against a pattern as Redis' KEYS does: `*`, `?`, `[a-z]`, `[^a]` and `\` to escape.
 *
 * 1. No pattern is invalid. An unclosed class ends with the pattern, and a range may be reversed.
 * 2. A range compares signed bytes, like Redis on x86-64.
 * 3. A pattern is a list of elements, each of which accepts one byte. Stars cut it into segments.
 *    The first and the last segment have a fixed place in the text. Each other one takes its first
 *    place after the one before, which Shift-And finds (Baeza-Yates and Gonnet 1992).
 * 4. So each byte of the text is read once, and costs a step for every 32 elements of its segment.
 */

const STAR = 0x2a;
const DASH = 0x2d;
const QUESTION_MARK = 0x3f;
const OPEN = 0x5b;
const ESCAPE = 0x5c;
const CLOSE = 0x5d;
const CARET = 0x5e;
const NO_MATCH = -1;
/** A search has shorter blocks than LOOP_BLOCK_BYTES in copy.ts, because a byte can take many steps. */
const SEARCH_BLOCK_BYTES = 256;

/** The rows of the table that follow those of the 256 bytes. */
const NEGATED = 256;
const PARTIAL = 257;
const ROWS = 258;
const NO_TABLE = new Int32Array(0);

export class Glob {
  #steps = 0;
  #elements = 0;
  /** For each run of stars, the number of elements before it. */
  readonly #stars: number[] = [];
  readonly #isOneStar: boolean;
  readonly #rowWords: number;
  /**
   * A row has a bit for each element. In a byte's row: the element names that byte. In NEGATED: it
   * accepts the bytes that it does not name. In PARTIAL: a search has matched up to this element.
   */
  readonly #table: Int32Array;

  constructor(pattern: Uint8Array) {
    this.#isOneStar = pattern.length === 1 && pattern[0] === STAR;
    this.#rowWords = (pattern.length + 31) >>> 5;
    this.#table = this.#isOneStar ? NO_TABLE : new Int32Array(ROWS * this.#rowWords);
    this.#steps = this.#table.length + pattern.length;
    if (this.#isOneStar) return;
    for (let place = 0; place < pattern.length; place++) {
      if (pattern[place] !== STAR) place = this.#addElement(pattern, place);
      else if (this.#stars.at(-1) !== this.#elements) this.#stars.push(this.#elements);
    }
  }

  /** The steps of inner loops since the last call, or since compiling began. */
  takeSteps(): number {
    const steps = this.#steps;
    this.#steps = 0;
    return steps;
  }

  /** Whether bytes [from, to) of `text` match. */
  matches(text: Uint8Array, from: number, to: number): boolean {
    if (this.#isOneStar) return true;
    const stars = this.#stars;
    const elements = this.#elements;
    if (stars.length === 0) return to - from === elements && this.#isAt(0, elements, text, from);
    // In Redis only a single `*` matches the empty key.
    if (from === to || to - from < elements) return false;
    const tail = stars[stars.length - 1]!;
    const tailAt = to - (elements - tail);
    if (!this.#isAt(0, stars[0]!, text, from)) return false;
    if (!this.#isAt(tail, elements, text, tailAt)) return false;
    let at = from + stars[0]!;
    for (let star = 1; star < stars.length && at !== NO_MATCH; star++) {
      at = this.#search(star, text, at, tailAt);
    }
    return at !== NO_MATCH;
  }

  /** Whether elements [first, end) match the text at `from`. */
  #isAt(first: number, end: number, text: Uint8Array, from: number): boolean {
    let element = first;
    for (let at = from; element < end; element++, at++) {
      if ((this.#accepting(text[at]!, element >>> 5) & (1 << element)) === 0) break;
    }
    this.#steps += element - first + 1;
    return element === end;
  }

  /** Finds the segment before this star in [from, to). Returns the place after it, or NO_MATCH. */
  #search(star: number, text: Uint8Array, from: number, to: number): number {
    const table = this.#table;
    const partial = PARTIAL * this.#rowWords;
    const first = this.#stars[star - 1]!;
    const last = this.#stars[star]! - 1;
    const firstWord = first >>> 5;
    const lastWord = last >>> 5;
    for (let word = firstWord; word <= lastWord; word++) table[partial + word] = 0;
    let end = NO_MATCH;
    for (let at = from; at < to && end === NO_MATCH; at += SEARCH_BLOCK_BYTES) {
      end = this.#searchBlock(first, last, text, at, Math.min(to, at + SEARCH_BLOCK_BYTES));
    }
    this.#steps += ((end === NO_MATCH ? to : end) - from + 1) * (lastWord - firstWord + 1);
    return end;
  }

  /** Continues the search for elements [first, last] from the matches in the row PARTIAL. */
  #searchBlock(first: number, last: number, text: Uint8Array, from: number, to: number): number {
    const table = this.#table;
    const partial = PARTIAL * this.#rowWords;
    const firstWord = first >>> 5;
    const lastWord = last >>> 5;
    let at = from;
    let isFound = false;
    while (at < to && !isFound) {
      const byte = text[at++]!;
      let carry = 1 << first;
      for (let word = firstWord; word <= lastWord; word++) {
        const before = table[partial + word]!;
        table[partial + word] = ((before << 1) | carry) & this.#accepting(byte, word);
        carry = before >>> 31;
      }
      isFound = (table[partial + lastWord]! & (1 << last)) !== 0;
    }
    return isFound ? at : NO_MATCH;
  }

  /** Which of the 32 elements of this word accept the byte. */
  #accepting(byte: number, word: number): number {
    const rowWords = this.#rowWords;
    return this.#table[byte * rowWords + word]! ^ this.#table[NEGATED * rowWords + word]!;
  }

  /** Returns the place of the element's last byte. */
  #addElement(pattern: Uint8Array, from: number): number {
    let place = from;
    if (pattern[place] === QUESTION_MARK) this.#mark(NEGATED);
    else if (pattern[place] === OPEN) place = this.#addClass(pattern, place + 1);
    else {
      if (pattern[place] === ESCAPE && place + 1 < pattern.length) place++;
      this.#mark(pattern[place]!);
    }
    this.#elements++;
    return place;
  }

  #addClass(pattern: Uint8Array, from: number): number {
    let place = from;
    if (pattern[place] === CARET) {
      this.#mark(NEGATED);
      place++;
    }
    for (; place < pattern.length && pattern[place] !== CLOSE; place++) {
      if (pattern[place] === ESCAPE && place + 1 < pattern.length) this.#mark(pattern[++place]!);
      else if (place + 2 < pattern.length && pattern[place + 1] === DASH) {
        this.#markRange(signed(pattern[place]!), signed(pattern[place + 2]!));
        place += 2;
      } else this.#mark(pattern[place]!);
    }
    return place;
  }

  #markRange(one: number, other: number): void {
    const high = Math.max(one, other);
    for (let byte = Math.min(one, other); byte <= high; byte++) this.#mark(byte & 0xff);
    this.#steps += Math.abs(one - other);
  }

  /** Sets the bit of the element that is being added. */
  #mark(row: number): void {
    this.#table[row * this.#rowWords + (this.#elements >>> 5)]! |= 1 << this.#elements;
  }
}

const signed = (byte: number): number => (byte << 24) >> 24;
