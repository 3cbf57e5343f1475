/** `cjson.encode`. Strings are bytes: it neither checks nor escapes what is not ASCII. */

import { formatGeneral } from '../../base/general-format.ts';
import { DEPTH, FUEL } from '../limits.ts';
import { type Lua, TYPE, TYPE_NAMES } from '../lua.ts';
import { numberFuel } from '../numbers.ts';
import type { Output } from '../output.ts';
import { OPTION } from './json-options.ts';

const QUOTE = 0x22;
const COMMA = 0x2c;

const ESCAPES = Array.from({ length: 256 }, (_, byte): string | null => {
  const short = '"\\/\b\f\n\r\t'.indexOf(String.fromCharCode(byte));
  if (short >= 0) return `\\${'"\\/bfnrt'[short]}`;
  return byte < 0x20 || byte === 0x7f ? `\\u${byte.toString(16).padStart(4, '0')}` : null;
});

export class JsonEncoder {
  readonly #lua: Lua;
  readonly #out: Output;
  #options = 0;

  constructor(lua: Lua, out: Output) {
    this.#lua = lua;
    this.#out = out;
  }

  /** Pushes the text of the value on top. */
  convert(options: number): void {
    this.#options = options;
    this.#out.clear();
    this.#value(0);
    this.#out.push();
  }

  #option(which: number): number {
    return this.#lua.machine.words[this.#options + which]!;
  }

  #refuse(index: number, reason: string): never {
    return this.#lua.fail(`Cannot serialise ${TYPE_NAMES[this.#lua.type(index)]}: ${reason}`);
  }

  #value(depth: number): void {
    const lua = this.#lua;
    const type = lua.type(-1);
    lua.c.burn(FUEL.VALUE);
    if (type === TYPE.STRING) this.#string(-1);
    else if (type === TYPE.NUMBER) this.#number(-1);
    else if (type === TYPE.BOOLEAN) this.#out.text(lua.pointer(-1) === 0 ? 'false' : 'true');
    else if (type === TYPE.NIL || type === TYPE.POINTER) this.#out.text('null');
    else if (type !== TYPE.TABLE) this.#refuse(-1, 'type not supported');
    else if (depth >= this.#option(OPTION.ENCODE_DEPTH) || !lua.hasRoom(6)) {
      lua.fail(`Cannot serialise, excessive nesting (${depth + 1})`);
    } else {
      lua.c.descend(DEPTH.TABLE);
      const length = this.#arrayLength();
      if (length > 0) this.#array(length, depth + 1);
      else this.#object(depth + 1);
      lua.c.descend(-DEPTH.TABLE);
    }
  }

  #string(index: number): void {
    const lua = this.#lua;
    const out = this.#out;
    const { bytes } = lua;
    let from = lua.stringAt(index);
    const end = from + lua.length(index);
    lua.c.burn(end - from);
    out.byte(QUOTE);
    for (let at = from; at < end; at++) {
      const escaped = ESCAPES[bytes[at]!]!;
      if (escaped === null) continue;
      out.range(from, at - from);
      out.text(escaped);
      from = at + 1;
    }
    out.range(from, end - from);
    out.byte(QUOTE);
  }

  #number(index: number): void {
    const value = this.#lua.number(index);
    const precision = this.#option(OPTION.PRECISION);
    const rule = Number.isFinite(value) ? 1 : this.#option(OPTION.ENCODE_INVALID);
    if (rule === 0) this.#refuse(index, 'must not be NaN or Inf');
    this.#lua.c.burn(precision === 14 ? numberFuel(value) : 2 * FUEL.SLOW_NUMBER);
    if (rule === 2) this.#out.text('null');
    else this.#out.text(Number.isNaN(value) ? 'nan' : formatGeneral(value, precision));
  }

  /** The highest key if the table on top is an array, or else 0. */
  #arrayLength(): number {
    const lua = this.#lua;
    let count = 0;
    let last = 0;
    for (lua.pushNil(); lua.next(); lua.pop(), count++) {
      lua.c.burn(FUEL.VALUE);
      const key = lua.type(-2) === TYPE.NUMBER ? lua.number(-2) : 0;
      if (key < 1 || key > 0x7fff_ffff || !Number.isInteger(key)) {
        lua.pop(2);
        return 0;
      }
      last = Math.max(last, key);
    }
    const ratio = this.#option(OPTION.SPARSE_RATIO);
    if (ratio === 0 || last <= count * ratio || last <= this.#option(OPTION.SPARSE_SAFE))
      return last;
    if (this.#option(OPTION.SPARSE_CONVERT) === 0) this.#refuse(-1, 'excessively sparse array');
    return 0;
  }

  #array(length: number, depth: number): void {
    const lua = this.#lua;
    for (let item = 1; item <= length; item++) {
      this.#out.byte(item === 1 ? 0x5b : COMMA);
      lua.getItem(-1, item);
      this.#value(depth);
      lua.pop();
    }
    this.#out.byte(0x5d);
  }

  #object(depth: number): void {
    const lua = this.#lua;
    const out = this.#out;
    out.byte(0x7b);
    const start = out.used;
    for (lua.pushNil(); lua.next(); lua.pop()) {
      if (out.used > start) out.byte(COMMA);
      if (lua.type(-2) === TYPE.STRING) this.#string(-2);
      else if (lua.type(-2) === TYPE.NUMBER) {
        out.byte(QUOTE);
        this.#number(-2);
        out.byte(QUOTE);
      } else this.#refuse(-2, 'table key must be a number or string');
      out.byte(0x3a);
      this.#value(depth);
    }
    out.byte(0x7d);
  }
}
