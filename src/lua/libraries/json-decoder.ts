/** `cjson.decode`. Like Redis' it takes hexadecimal numbers, NaN and infinities, unless told not to. */
import { encodeUtf8 } from '../../base/text.ts';
import { DEPTH, FUEL } from '../limits.ts';
import type { Lua } from '../lua.ts';
import { readInteger } from '../numbers.ts';
import type { Output } from '../output.ts';
import { OPTION } from './json-options.ts';

const QUOTE = 0x22;
const BACKSLASH = 0x5c;

/** Tokens have the names that errors show. A bad token is the description of its fault. */
const PUNCTUATION = Array.from({ length: 256 }, (_, byte): string | null => {
  const names = ['OBJ_BEGIN', 'OBJ_END', 'ARR_BEGIN', 'ARR_END', 'COLON', 'COMMA', 'END'];
  const name = names['{}[]:,\0'.indexOf(String.fromCharCode(byte))];
  return name === undefined ? null : `T_${name}`;
});
const SCALARS = new Set(['T_STRING', 'T_NUMBER', 'T_BOOLEAN', 'T_NULL']);

/** What C's `strtod` reads, in lower case. */
const NUMBER =
  /^[+-]?(?:0x(?:[\da-f]+\.?[\da-f]*|\.[\da-f]+)(?:p[+-]?\d+)?|(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?|inf(?:inity)?|nan)/;
const NOT_JSON = /^(?:\+|-?(?:0[x\d]|inf|nan))/;

const isSpace = (byte: number): boolean =>
  byte === 0x20 || byte === 9 || byte === 10 || byte === 13;

/** Digits, letters, signs and the point. */
function isInWord(byte: number): boolean {
  const isLetter = (byte | 0x20) >= 0x61 && (byte | 0x20) <= 0x7a;
  return isLetter || (byte >= 0x2b && byte <= 0x39 && byte !== 0x2c && byte !== 0x2f);
}

export class JsonDecoder {
  readonly #lua: Lua;
  readonly #bytes: Uint8Array;
  readonly #out: Output;
  #options = 0;
  #start = 0;
  #at = 0;
  #tokenAt = 0;

  constructor(lua: Lua, out: Output) {
    this.#lua = lua;
    this.#bytes = lua.bytes;
    this.#out = out;
  }

  /** Pushes the value of the first argument. */
  convert(options: number): void {
    const lua = this.#lua;
    this.#options = options;
    this.#start = lua.checkString(1);
    this.#at = this.#start;
    if (lua.length(1) >= 2 && (this.#bytes[this.#at] === 0 || this.#bytes[this.#at + 1] === 0)) {
      lua.fail('JSON parser does not support UTF-16 or UTF-32');
    }
    this.#value(this.#token(), 0);
    this.#expect(this.#token(), 'T_END', 'the end');
  }

  #option(which: number): number {
    return this.#lua.machine.words[this.#options + which]!;
  }

  #expect(token: string, expected: string, description: string): void {
    if (token === expected) return;
    const place = this.#tokenAt - this.#start + 1;
    this.#lua.fail(`Expected ${description} but found ${token} at character ${place}`);
  }

  #value(token: string, depth: number): void {
    if (SCALARS.has(token)) return;
    const lua = this.#lua;
    if (token !== 'T_ARR_BEGIN') this.#expect(token, 'T_OBJ_BEGIN', 'value');
    if (depth >= this.#option(OPTION.DECODE_DEPTH) || !lua.hasRoom(6)) {
      const place = this.#at - this.#start;
      lua.fail(`Found too many nested data structures (${depth + 1}) at character ${place}`);
    }
    lua.c.descend(DEPTH.TABLE);
    lua.pushTable();
    if (token === 'T_ARR_BEGIN') this.#array(depth + 1);
    else this.#object(depth + 1);
    lua.c.descend(-DEPTH.TABLE);
  }

  #array(depth: number): void {
    let token = this.#token();
    if (token === 'T_ARR_END') return;
    for (let item = 1; ; item++, token = this.#token()) {
      this.#value(token, depth);
      this.#lua.setItem(item);
      token = this.#token();
      if (token === 'T_ARR_END') return;
      this.#expect(token, 'T_COMMA', 'comma or array end');
    }
  }

  #object(depth: number): void {
    let token = this.#token();
    if (token === 'T_OBJ_END') return;
    for (; ; token = this.#token()) {
      this.#expect(token, 'T_STRING', 'object key string');
      this.#expect(this.#token(), 'T_COLON', 'colon');
      this.#value(this.#token(), depth);
      this.#lua.setPair();
      token = this.#token();
      if (token === 'T_OBJ_END') return;
      this.#expect(token, 'T_COMMA', 'comma or object end');
    }
  }

  /** Reads the next token, and pushes it if it is a value. */
  #token(): string {
    const bytes = this.#bytes;
    let at = this.#at;
    while (isSpace(bytes[at]!)) at++;
    this.#lua.c.burn(FUEL.VALUE + (at - this.#at) * FUEL.BYTE);
    this.#tokenAt = at;
    this.#at = at + 1;
    return PUNCTUATION[bytes[at]!] ?? (bytes[at] === QUOTE ? this.#string() : this.#word(at));
  }

  #takes(word: string): boolean {
    const at = this.#tokenAt;
    for (let n = 0; n < word.length; n++)
      if (this.#bytes[at + n] !== word.charCodeAt(n)) return false;
    this.#at = at + word.length;
    return true;
  }

  #word(from: number): string {
    const lua = this.#lua;
    const isTrue = this.#takes('true');
    if (isTrue || this.#takes('false')) {
      lua.pushBoolean(isTrue);
      return 'T_BOOLEAN';
    }
    if (this.#takes('null')) {
      lua.c.lua_pushlightuserdata(lua.state, 0);
      return 'T_NULL';
    }
    const bytes = this.#bytes;
    let to = from;
    while (isInWord(bytes[to]!)) to++;
    const value = readInteger(bytes, from, to);
    const first = bytes[from] === 0x2d ? from + 1 : from;
    if (Number.isNaN(value) || (bytes[first] === 0x30 && to > first + 1)) {
      lua.c.burn(FUEL.SLOW_NUMBER + (to - from) * FUEL.VALUE);
      return this.#number(lua.textAt(from, to - from).toLowerCase());
    }
    this.#at = to;
    lua.pushNumber(value);
    return 'T_NUMBER';
  }

  #number(word: string): string {
    const lua = this.#lua;
    const isRefused = this.#option(OPTION.DECODE_INVALID) === 0 && NOT_JSON.test(word);
    if (!/^[-\d]/.test(word) && (isRefused || !NOT_JSON.test(word))) return 'invalid token';
    const text = NUMBER.exec(word)?.[0];
    if (isRefused || text === undefined) return 'invalid number';
    this.#at = this.#tokenAt + text.length;
    if (/[xn]/.test(text)) {
      lua.pushText(text);
      const value = lua.checkNumber(-1);
      lua.pop();
      lua.pushNumber(value);
    } else lua.pushNumber(Number(text));
    return 'T_NUMBER';
  }

  #string(): string {
    const lua = this.#lua;
    const bytes = this.#bytes;
    const out = this.#out;
    out.clear();
    for (;;) {
      const from = this.#at;
      let at = from;
      while (bytes[at] !== QUOTE && bytes[at] !== BACKSLASH && bytes[at] !== 0) at++;
      lua.c.burn(FUEL.VALUE + at - from);
      this.#at = at + 1;
      if (bytes[at] === QUOTE && out.used === 0) {
        lua.pushRange(from, at - from);
        return 'T_STRING';
      }
      out.range(from, at - from);
      if (bytes[at] === QUOTE) {
        out.push();
        return 'T_STRING';
      }
      const fault = bytes[at] === 0 ? 'unexpected end of string' : this.#escape(at);
      if (fault !== null) {
        this.#tokenAt = at;
        return fault;
      }
    }
  }

  /** Appends what the escape at `at` stands for, or returns its fault. */
  #escape(at: number): string | null {
    const short = '"\\/bfnrt'.indexOf(String.fromCharCode(this.#bytes[at + 1]!));
    if (short >= 0) {
      this.#out.byte('"\\/\b\f\n\r\t'.charCodeAt(short));
      this.#at = at + 2;
      return null;
    }
    if (this.#bytes[at + 1] !== 0x75) return 'invalid escape code';
    this.#lua.c.burn(FUEL.SLOW_NUMBER);
    const first = this.#unit(at);
    const units = (first & 0xfc00) === 0xd800 ? [first, this.#unit(at + 6)] : [first];
    const text = String.fromCharCode(...units);
    if (first < 0 || !text.isWellFormed()) return 'invalid unicode escape code';
    for (const byte of encodeUtf8(text)) this.#out.byte(byte);
    this.#at = at + 6 * units.length;
    return null;
  }

  /** The value of `\uXXXX`, or -1. */
  #unit(at: number): number {
    const bytes = this.#bytes;
    if (bytes[at] !== BACKSLASH || bytes[at + 1] !== 0x75) return -1;
    let unit = 0;
    for (let place = at + 2; place < at + 6; place++) {
      const digit = Number.parseInt(String.fromCharCode(bytes[place]!), 16);
      if (Number.isNaN(digit)) return -1;
      unit = 16 * unit + digit;
    }
    return unit;
  }
}
