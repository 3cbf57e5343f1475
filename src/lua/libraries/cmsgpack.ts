/** The table `cmsgpack`: MessagePack without its binary and extension types, as in Redis. */
import { DEPTH, FUEL } from '../limits.ts';
import { type HostFunction, type Lua, TYPE } from '../lua.ts';
import { TWO_63 } from '../numbers.ts';
import type { Output } from '../output.ts';
import { appendFloat, appendInteger, floatAt, integerAt, type Shape } from './binary.ts';

/** Deeper tables are packed as nil, which ends a cycle. */
const PACK_DEPTH_MAX = 16;
const ALL = 0x7fff_ffff;

/** The first byte of a value. Where a type has several widths, they follow each other. */
const MARK = {
  ...{ SHORT_MAP: 0x80, SHORT_ARRAY: 0x90, SHORT_STRING: 0xa0, NIL: 0xc0, FALSE: 0xc2, TRUE: 0xc3 },
  ...{ FLOAT: 0xca, DOUBLE: 0xcb, UNSIGNED: 0xcc, SIGNED: 0xd0, STRING: 0xd9, ARRAY: 0xdc },
  ...{ MAP: 0xde, NEGATIVE: 0xe0 },
};

const WIDTHS: readonly Shape[] = [1, 2, 4, 8].map((size) => ({ size, isLittle: false }));

function widthOf(natural: number): number {
  if (natural <= 0xffff) return natural <= 0xff ? 0 : 1;
  return natural <= 0xffff_ffff ? 2 : 3;
}

function packMarked(out: Output, mark: number, width: number, value: number): void {
  out.byte(mark);
  appendInteger(out, value, WIDTHS[width]!);
}

function packNumber(lua: Lua, out: Output, value: number): void {
  lua.c.burn(Math.abs(value) > Number.MAX_SAFE_INTEGER ? FUEL.SLOW_NUMBER : FUEL.VALUE);
  if (!Number.isInteger(value) || value < -TWO_63 || value >= TWO_63) {
    const isSingle = single(value) === value;
    out.byte(isSingle ? MARK.FLOAT : MARK.DOUBLE);
    appendFloat(out, value, WIDTHS[isSingle ? 2 : 3]!);
  } else if (value >= -32 && value < 128) out.byte(value);
  else {
    const width = widthOf(value < 0 ? -2 * value - 1 : value);
    packMarked(out, (value < 0 ? MARK.SIGNED : MARK.UNSIGNED) + width, width, value);
  }
}

const rounder = new Float32Array(1);

function single(value: number): number {
  rounder[0] = value;
  return rounder[0];
}

/** Pops the value on top and appends it. */
function packValue(lua: Lua, out: Output, depth: number): void {
  const type = lua.type(-1);
  lua.c.burn(FUEL.VALUE);
  if (type === TYPE.STRING) {
    const length = lua.length(-1);
    if (length < 32) out.byte(MARK.SHORT_STRING + length);
    else packMarked(out, MARK.STRING + widthOf(length), widthOf(length), length);
    out.range(lua.stringAt(-1), length);
  } else if (type === TYPE.NUMBER) packNumber(lua, out, lua.number(-1));
  else if (type === TYPE.BOOLEAN) out.byte(lua.pointer(-1) === 0 ? MARK.FALSE : MARK.TRUE);
  else if (type === TYPE.TABLE && depth < PACK_DEPTH_MAX) packTable(lua, out, depth + 1);
  else out.byte(MARK.NIL);
  lua.pop();
}

/** A table whose keys are 1 to n is an array. */
function packTable(lua: Lua, out: Output, depth: number): void {
  if (!lua.hasRoom(4)) lua.fail('stack overflow (in function mp_encode_lua_table)');
  let count = 0;
  let last = 0;
  for (lua.pushNil(); lua.next(); lua.pop(), count++) {
    lua.c.burn(FUEL.VALUE);
    const key = lua.type(-2) === TYPE.NUMBER ? lua.number(-2) : 0;
    last = Math.max(last, key > 0 && Number.isInteger(key) ? key : Number.POSITIVE_INFINITY);
  }
  const isArray = last === count;
  const width = Math.max(1, widthOf(count));
  if (count < 16) out.byte((isArray ? MARK.SHORT_ARRAY : MARK.SHORT_MAP) + count);
  else packMarked(out, (isArray ? MARK.ARRAY : MARK.MAP) + width - 1, width, count);
  if (isArray) {
    for (let item = 1; item <= count; item++) {
      lua.getItem(-1, item);
      packValue(lua, out, depth);
    }
    return;
  }
  for (lua.pushNil(); lua.next();) {
    lua.pushCopy(-2);
    packValue(lua, out, depth);
    packValue(lua, out, depth);
  }
}

function pack(lua: Lua, out: Output): number {
  const count = lua.top;
  if (count === 0) lua.failArgument(0, 'MessagePack pack needs input.');
  out.clear();
  for (let index = 1; index <= count; index++) {
    lua.pushCopy(index);
    packValue(lua, out, 0);
  }
  out.push();
  return 1;
}

class Unpacker {
  readonly #lua: Lua;
  readonly #end: number;
  at: number;

  constructor(lua: Lua, at: number, end: number) {
    this.#lua = lua;
    this.at = at;
    this.#end = end;
  }

  /** Pushes the next value. */
  value(): void {
    const lua = this.#lua;
    lua.c.burn(2 * FUEL.VALUE);
    if (!lua.hasRoom(4)) {
      lua.fail(
        'stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)',
      );
    }
    const mark = lua.bytes[this.#take(1)]!;
    if (mark < MARK.SHORT_MAP || mark >= MARK.NEGATIVE) lua.pushNumber((mark << 24) >> 24);
    else if (mark < MARK.SHORT_STRING) this.#table(mark & 15, mark < MARK.SHORT_ARRAY);
    else if (mark < MARK.NIL) this.#string(mark & 31);
    else if (mark >= MARK.ARRAY)
      this.#table(this.#integer(1 + (mark & 1), false), mark >= MARK.MAP);
    else if (mark >= MARK.STRING) this.#string(this.#integer(mark - MARK.STRING, false));
    else if (mark >= MARK.UNSIGNED && mark < MARK.SIGNED + 4) {
      // Redis reads all 64-bit integers as signed.
      lua.pushNumber(this.#integer(mark & 3, mark >= MARK.UNSIGNED + 3));
    } else if (mark === MARK.FLOAT || mark === MARK.DOUBLE) {
      const shape = WIDTHS[mark & 3]!;
      lua.pushNumber(floatAt(lua, this.#take(shape.size), shape));
    } else if (mark === MARK.TRUE || mark === MARK.FALSE) lua.pushBoolean(mark === MARK.TRUE);
    else if (mark === MARK.NIL) lua.pushNil();
    else lua.fail('Bad data format in input.');
  }

  #take(length: number): number {
    if (length > this.#end - this.at) this.#lua.fail('Missing bytes in input.');
    this.at += length;
    return this.at - length;
  }

  #integer(width: number, isSigned: boolean): number {
    const shape = WIDTHS[width]!;
    return integerAt(this.#lua, this.#take(shape.size), shape, isSigned);
  }

  #string(length: number): void {
    this.#lua.pushRange(this.#take(length), length);
  }

  #table(count: number, isMap: boolean): void {
    const lua = this.#lua;
    lua.c.descend(DEPTH.TABLE);
    lua.pushTable();
    for (let item = 1; item <= count; item++) {
      if (isMap) this.value();
      else lua.pushNumber(item);
      this.value();
      lua.setPair();
    }
    lua.c.descend(-DEPTH.TABLE);
  }
}

/** Unless both numbers are 0, the first result is the offset of the rest, or -1. */
function unpack(lua: Lua, limit: number, offset: number): number {
  const data = lua.checkString(1);
  const length = lua.length(1);
  if (offset < 0 || limit < 0) {
    lua.fail(`Invalid request to unpack with offset of ${offset} and limit of ${length}.`);
  }
  if (offset > length) lua.fail(`Start offset ${offset} greater than input length ${length}.`);
  const isWhole = limit === 0 && offset === 0;
  const end = data + length;
  const unpacker = new Unpacker(lua, data + offset, end);
  let count = 0;
  for (; unpacker.at < end && count < (isWhole ? ALL : limit); count++) unpacker.value();
  if (isWhole) return count;
  lua.pushNumber(unpacker.at === end ? -1 : unpacker.at - data);
  lua.c.lua_insert(lua.state, -count - 1);
  return count + 1;
}

export function cmsgpack(out: Output): Record<string, HostFunction | string> {
  return {
    pack: (lua) => pack(lua, out),
    unpack: (lua) => unpack(lua, 0, 0),
    unpack_one: (lua) => unpack(lua, 1, lua.optionalInteger(2, 0)),
    unpack_limit: (lua) => unpack(lua, lua.checkInteger(2), lua.optionalInteger(3, 0)),
    _NAME: 'cmsgpack',
    _VERSION: 'lua-cmsgpack 0.4.0',
  };
}
