/**
 * Parses JSONPath (RFC 9535) with Redis' extensions, and Redis' legacy paths.
 *
 * A legacy path is one that does not start with `$`. It means the same as with `$` or `$.` before it,
 * but commands answer it with one value. Beyond the RFC, a name after a dot may have any characters, a
 * dot may precede a bracket, and filters have `=~`. The RFC's functions are refused.
 */
import { encodeUtf8 } from '../../../base/text.ts';
import { refusalOf, refuse } from '../../budget/refusal.ts';
import { latin1, spanOfText } from '../../commands/arguments.ts';
import { copyOf, type Span, viewOf } from '../../commands/collection.ts';
import { NESTING_MAX, PATH_BYTES_MAX } from './limits.ts';
import { parseShort } from './parse.ts';
import { quoted, UNESCAPED } from './text.ts';

export type Selector =
  /** `name` is the compact text of a string. */
  | { readonly kind: 'name'; readonly name: Span }
  | { readonly kind: 'index'; readonly index: number }
  | Slice
  | { readonly kind: 'all' }
  | { readonly kind: 'filter'; readonly test: Test };

export interface Slice {
  readonly kind: 'slice';
  readonly from: number | null;
  readonly to: number | null;
  readonly step: number;
}

export interface Step {
  /** The selectors apply to the value and to all its descendants, as after `..`. */
  readonly isDeep: boolean;
  readonly selectors: readonly Selector[];
}

export type Operand =
  | { readonly kind: 'literal'; readonly text: Span }
  /** A path from `@` or from `$`. */
  | { readonly kind: 'current' | 'root'; readonly steps: readonly Step[] };

const OPERATORS = ['==', '!=', '<=', '>=', '=~', '<', '>'] as const;
export type Operator = (typeof OPERATORS)[number];

export type Test =
  | { readonly kind: 'any' | 'every'; readonly tests: readonly Test[] }
  | { readonly kind: 'not'; readonly test: Test }
  | { readonly kind: 'exists'; readonly operand: Operand }
  | Comparison;

export interface Comparison {
  readonly kind: 'compare';
  readonly operator: Operator;
  readonly left: Operand;
  readonly right: Operand;
}

export interface JsonPath {
  /** The path as it was given, and the same with `$`. They have one character for each byte. */
  readonly given: string;
  readonly full: string;
  readonly isLegacy: boolean;
  /** The root has none. */
  readonly steps: readonly Step[];
}

/** The work of parsing a path, for each of its bytes. */
export const PATH_BYTE_WORK = 256;

export const LEGACY_ROOT: JsonPath = { given: '.', full: '$', isLegacy: true, steps: [] };
const ROOT_PATH: JsonPath = { given: '$', full: '$', isLegacy: false, steps: [] };

/** Returns `$` or `.` without parsing, and null for any other text. */
export function rootPathOf({ source, at, bytes }: Span): JsonPath | null {
  if (bytes !== 1) return null;
  return source[at] === 0x24 ? ROOT_PATH : source[at] === 0x2e ? LEGACY_ROOT : null;
}

/** Returns the path, or the error reply. The path keeps no reference to `text`. */
export function parsePath(text: Span): JsonPath | string {
  const root = rootPathOf(text);
  if (root !== null) return root;
  if (text.bytes > PATH_BYTES_MAX) return `ERR the path is longer than ${PATH_BYTES_MAX} bytes`;
  const given = latin1(viewOf(text));
  const isLegacy = !/^\$[.[]/.test(given);
  const full = isLegacy ? `${/^[.[]/.test(given) ? '$' : '$.'}${given}` : given;
  try {
    return { given, full, isLegacy, steps: new PathParser(full).readAll() };
  } catch (error) {
    return refusalOf(error);
  }
}

/** Whether each step names one member or one element, so that the path has at most one match. */
export const isSingular = ({ steps }: JsonPath): boolean =>
  steps.every(
    ({ isDeep, selectors: [first, second] }) =>
      !isDeep && second === undefined && (first!.kind === 'name' || first!.kind === 'index'),
  );

// Each of these takes linear time, because no two of its parts can match the same character.
const BLANKS = /[ \t\r\n]*/y;
const NAME = /[^.[\]]+/y;
const NAME_IN_FILTER = /[^.[\]() \t\r\n,=!<>&|]+/y;
const INTEGER = /-?\d+/y;
const LITERAL = /true|false|null|-?\d[\d.eE+-]*/y;
const UNITS = /(?:\\u[\da-fA-F]{4})+/y;
const FUNCTION = /[a-z]+\(/y;

const ALL: Selector = { kind: 'all' };
const UNCOUNTED = { spend() {} };
const QUOTED_PATH_BYTES_MAX = 128;

class PathParser {
  readonly #text: string;
  #at = 1;
  #nesting = 0;

  constructor(text: string) {
    this.#text = text;
  }

  readAll(): Step[] {
    const steps = this.#steps(NAME);
    if (this.#at < this.#text.length) this.#fail('expected . or [');
    return steps;
  }

  #fail(what: string): never {
    const path = this.#text.slice(0, QUOTED_PATH_BYTES_MAX);
    return refuse(`ERR invalid JSONPath '${path}' at offset ${this.#at}: ${what}`);
  }

  #match(pattern: RegExp): string | null {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0] ?? null;
    this.#at += found?.length ?? 0;
    return found;
  }

  #take(token: string): boolean {
    const isThere = this.#text.startsWith(token, this.#at);
    if (isThere) this.#at += token.length;
    return isThere;
  }

  /** Like `#take`, where blanks may come first. */
  #takeToken(token: string): boolean {
    this.#match(BLANKS);
    return this.#take(token);
  }

  #steps(names: RegExp): Step[] {
    const steps: Step[] = [];
    for (;;) {
      const isDeep = this.#take('..');
      const hasDot = isDeep || this.#take('.');
      if (this.#take('[')) steps.push({ isDeep, selectors: this.#selectors() });
      else if (hasDot) {
        const name = this.#match(names) ?? this.#fail('expected a name');
        steps.push({ isDeep, selectors: [name === '*' ? ALL : this.#named(name)] });
      } else return steps;
    }
  }

  #named(content: string): Selector {
    return { kind: 'name', name: this.#compact(quoted(content)) };
  }

  /** A name may become part of a document, so it has to be valid too. */
  #compact(json: string): Span {
    try {
      return copyOf(parseShort(spanOfText(json), UNCOUNTED)!);
    } catch (error) {
      return this.#fail(refusalOf(error).replace(/^.*?: /, ''));
    }
  }

  #selectors(): Selector[] {
    const selectors = [this.#selector()];
    while (this.#takeToken(',')) selectors.push(this.#selector());
    if (!this.#take(']')) this.#fail('expected ]');
    return selectors;
  }

  #selector(): Selector {
    if (this.#takeToken('*')) return ALL;
    if (this.#take('?')) return { kind: 'filter', test: this.#any() };
    const name = this.#string();
    if (name !== null) return this.#named(name);
    const from = this.#integer();
    if (!this.#takeToken(':')) {
      return { kind: 'index', index: from ?? this.#fail('expected a name, an index or a filter') };
    }
    const to = this.#integer();
    return { kind: 'slice', from, to, step: (this.#takeToken(':') ? this.#integer() : null) ?? 1 };
  }

  #integer(): number | null {
    this.#match(BLANKS);
    const digits = this.#match(INTEGER);
    return digits === null ? null : Math.max(-0x7fff_ffff, Math.min(Number(digits), 0x7fff_ffff));
  }

  /** The content of a string in single or double quotes. Null: none starts here. */
  #string(): string | null {
    const quote = this.#text[this.#at];
    if (quote !== '"' && quote !== "'") return null;
    let content = '';
    for (this.#at++; !this.#take(quote);) {
      const character = this.#text[this.#at] ?? this.#fail('a string does not end');
      if (character === '\\') content += this.#escape();
      else content += this.#text[this.#at++];
    }
    return content;
  }

  /** An unknown escape keeps its backslash, so that a pattern can have `\d` as well as `\\d`. */
  #escape(): string {
    const units = this.#match(UNITS)?.split('\\u').slice(1);
    if (units !== undefined) {
      const codes = units.map((digits) => Number.parseInt(digits, 16));
      return latin1(encodeUtf8(String.fromCharCode(...codes)));
    }
    this.#at++;
    if (this.#take("'")) return "'";
    const code = UNESCAPED[this.#text.charCodeAt(this.#at)] ?? 0;
    if (code === 0) return '\\';
    this.#at++;
    return String.fromCharCode(code);
  }

  #any(): Test {
    const tests = [this.#every()];
    while (this.#takeToken('||')) tests.push(this.#every());
    return tests.length === 1 ? tests[0]! : { kind: 'any', tests };
  }

  #every(): Test {
    const tests = [this.#nested()];
    while (this.#takeToken('&&')) tests.push(this.#nested());
    return tests.length === 1 ? tests[0]! : { kind: 'every', tests };
  }

  #nested(): Test {
    if (++this.#nesting > NESTING_MAX) this.#fail(`it is nested deeper than ${NESTING_MAX} levels`);
    const test = this.#test();
    this.#nesting--;
    return test;
  }

  #test(): Test {
    if (this.#takeToken('!')) return { kind: 'not', test: this.#nested() };
    if (this.#take('(')) {
      const test = this.#any();
      return this.#takeToken(')') ? test : this.#fail('expected )');
    }
    const left = this.#operand();
    const operator = OPERATORS.find((token) => this.#takeToken(token));
    if (operator !== undefined) return { kind: 'compare', operator, left, right: this.#operand() };
    if (left.kind === 'literal') this.#fail('expected a comparison');
    return { kind: 'exists', operand: left };
  }

  #operand(): Operand {
    if (this.#takeToken('@')) return { kind: 'current', steps: this.#steps(NAME_IN_FILTER) };
    if (this.#take('$')) return { kind: 'root', steps: this.#steps(NAME_IN_FILTER) };
    const content = this.#string();
    const json = content === null ? this.#match(LITERAL) : quoted(content);
    if (json !== null) return { kind: 'literal', text: this.#compact(json) };
    const isFunction = this.#match(FUNCTION) !== null;
    return this.#fail(isFunction ? 'functions are not supported' : 'expected a path or a value');
  }
}
