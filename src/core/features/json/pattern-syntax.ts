/**
 * Parses the regular expressions of `=~`: characters, `.`, classes, anchors, groups, `|` and repetitions.
 *
 * `\d`, `\w`, `\s`, `\b` and the flag `(?i)` know only ASCII, so no table of Unicode shapes a result.
 * Anything else, such as a back-reference or a look-ahead, is refused.
 */

import { refuse } from '../../budget/refusal.ts';
import { NESTING_MAX } from './limits.ts';

/** The first and the last code point of each range, in turns. They may overlap. */
export type Ranges = readonly number[];
export type Anchor = 'start' | 'end' | 'boundary' | 'no-boundary';

export type Term =
  | { readonly kind: 'set'; readonly ranges: Ranges }
  | { readonly kind: 'anchor'; readonly anchor: Anchor }
  | { readonly kind: 'sequence' | 'choice'; readonly terms: readonly Term[] }
  /** `most` is null if there is no limit. */
  | {
      readonly kind: 'repeat';
      readonly term: Term;
      readonly least: number;
      readonly most: number | null;
    };

const POINT_MAX = 0x10_ffff;
const CASE_DISTANCE = 0x20;
const DIGIT: Ranges = [0x30, 0x39];
const SPACE: Ranges = [0x09, 0x0d, 0x20, 0x20];
export const WORD: Ranges = [0x30, 0x39, 0x41, 0x5a, 0x5f, 0x5f, 0x61, 0x7a];

export function isIn(ranges: Ranges, point: number): boolean {
  for (let n = 0; n < ranges.length; n += 2) {
    if (point >= ranges[n]! && point <= ranges[n + 1]!) return true;
  }
  return false;
}

function pairsOf(ranges: Ranges): (readonly [number, number])[] {
  return Array.from({ length: ranges.length / 2 }, (_, n) => [ranges[2 * n]!, ranges[2 * n + 1]!]);
}

function complementOf(ranges: Ranges): Ranges {
  const gaps: number[] = [];
  let next = 0;
  for (const [first, last] of pairsOf(ranges).sort(([one], [other]) => one - other)) {
    if (first > next) gaps.push(next, first - 1);
    next = Math.max(next, last + 1);
  }
  return [...gaps, next, POINT_MAX];
}

function inBothCases(ranges: Ranges): Ranges {
  return pairsOf(ranges).flatMap(([first, last]) => {
    const shifted = (from: number, to: number, by: number): number[] =>
      first <= to && last >= from ? [Math.max(first, from) + by, Math.min(last, to) + by] : [];
    return [
      first,
      last,
      ...shifted(0x41, 0x5a, CASE_DISTANCE),
      ...shifted(0x61, 0x7a, -CASE_DISTANCE),
    ];
  });
}

const only = (character: string): Ranges => [character.codePointAt(0)!, character.codePointAt(0)!];

const ESCAPED_SETS: ReadonlyMap<string, Ranges> = new Map([
  ['d', DIGIT],
  ['w', WORD],
  ['s', SPACE],
  ['D', complementOf(DIGIT)],
  ['W', complementOf(WORD)],
  ['S', complementOf(SPACE)],
  ['n', only('\n')],
  ['r', only('\r')],
  ['t', only('\t')],
  ['f', only('\f')],
  ['v', only('\v')],
]);

const ANCHORS: readonly (readonly [string, Anchor])[] = [
  ['^', 'start'],
  ['\\A', 'start'],
  ['$', 'end'],
  ['\\z', 'end'],
  ['\\b', 'boundary'],
  ['\\B', 'no-boundary'],
];

const NOT_NEWLINE = complementOf(only('\n'));
const COUNTS = /\{(\d{1,9})(,(\d{0,9}))?\}/y;

export const parsePattern = (text: string): Term => new PatternParser(text).readAll();

class PatternParser {
  readonly #text: string;
  #at = 0;
  #nesting = 0;
  #ignoresCase = false;

  constructor(text: string) {
    this.#text = text;
  }

  readAll(): Term {
    const term = this.#choice();
    return this.#at < this.#text.length ? this.#fail('a group was not opened') : term;
  }

  #fail(what: string): never {
    return refuse(`ERR invalid regular expression at offset ${this.#at}: ${what}`);
  }

  #sees(token: string): boolean {
    return this.#text.startsWith(token, this.#at);
  }

  #take(token: string): boolean {
    const isThere = this.#sees(token);
    if (isThere) this.#at += token.length;
    return isThere;
  }

  #choice(): Term {
    const terms = [this.#sequence()];
    while (this.#take('|')) terms.push(this.#sequence());
    return terms.length === 1 ? terms[0]! : { kind: 'choice', terms };
  }

  #sequence(): Term {
    const terms: Term[] = [];
    while (this.#at < this.#text.length && !this.#sees('|') && !this.#sees(')')) {
      if (this.#take('(?i)')) this.#ignoresCase = true;
      else terms.push(this.#repeated(this.#atom()));
    }
    return { kind: 'sequence', terms };
  }

  #repeated(term: Term): Term {
    const counts = this.#counts();
    if (counts === null) return term;
    // A lazy repetition matches the same texts.
    this.#take('?');
    return { kind: 'repeat', term, least: counts[0], most: counts[1] };
  }

  #counts(): readonly [least: number, most: number | null] | null {
    if (this.#take('*')) return [0, null];
    if (this.#take('+')) return [1, null];
    if (this.#take('?')) return [0, 1];
    COUNTS.lastIndex = this.#at;
    const found = COUNTS.exec(this.#text);
    if (found === null) return null;
    const least = Number(found[1]);
    const most = found[3] === '' ? null : Number(found[3] ?? least);
    if (most !== null && most < least) this.#fail('the counts of a repetition are out of order');
    this.#at += found[0].length;
    return [least, most];
  }

  #atom(): Term {
    const anchor = ANCHORS.find(([token]) => this.#take(token))?.[1];
    if (anchor !== undefined) return { kind: 'anchor', anchor };
    if (this.#take('(')) return this.#group();
    if (this.#take('.')) return { kind: 'set', ranges: NOT_NEWLINE };
    if (this.#take('[')) return { kind: 'set', ranges: this.#class() };
    if ('*+?{'.includes(this.#text[this.#at]!)) this.#fail('invalid repetition');
    return { kind: 'set', ranges: this.#cased(this.#character()) };
  }

  #group(): Term {
    if (++this.#nesting > NESTING_MAX) this.#fail(`it is nested deeper than ${NESTING_MAX} levels`);
    const ignoredCase = this.#ignoresCase;
    if (this.#take('?i:')) this.#ignoresCase = true;
    else if (!this.#take('?:') && this.#sees('?')) {
      this.#fail('look-around, named groups and flags other than i are not supported');
    }
    const term = this.#choice();
    if (!this.#take(')')) this.#fail('a group does not end');
    this.#ignoresCase = ignoredCase;
    this.#nesting--;
    return term;
  }

  #cased(ranges: Ranges): Ranges {
    return this.#ignoresCase ? inBothCases(ranges) : ranges;
  }

  #class(): Ranges {
    const isNegated = this.#take('^');
    const ranges: number[] = [];
    do {
      if (this.#sees('[') || this.#sees('&&')) this.#fail('nested classes are not supported');
      const first = this.#character();
      if (this.#sees('-]') || !this.#take('-')) ranges.push(...first);
      else {
        const last = this.#character();
        const isSingle = (set: Ranges) => set.length === 2 && set[0] === set[1];
        if (!isSingle(first) || !isSingle(last) || last[0]! < first[0]!)
          this.#fail('invalid range');
        ranges.push(first[0]!, last[0]!);
      }
    } while (!this.#take(']'));
    return isNegated ? complementOf(this.#cased(ranges)) : this.#cased(ranges);
  }

  /** Reads one character, or an escape that stands for one or for a class. */
  #character(): Ranges {
    const isEscaped = this.#take('\\');
    const point = this.#text.codePointAt(this.#at) ?? this.#fail('it ends too early');
    const character = String.fromCodePoint(point);
    const isSpecial = isEscaped && (point >= 0x80 || isIn(WORD, point));
    const ranges = isSpecial ? ESCAPED_SETS.get(character) : only(character);
    if (ranges === undefined) this.#fail('this escape is not supported');
    this.#at += character.length;
    return ranges;
  }
}
