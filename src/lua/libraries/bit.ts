/** The table `bit`: operations on 32 bits, as LuaBitOp defines them. */
import { FUEL } from '../limits.ts';
import type { HostFunction, Lua } from '../lua.ts';

/** 2^52 + 2^51. Adding it rounds a number, and leaves the integer in the low bits. */
const ROUNDER = 6_755_399_441_055_744;
const view = new DataView(new ArrayBuffer(8));

function word(lua: Lua, index: number): number {
  const value = lua.checkNumber(index);
  if (Number.isNaN(value)) return 0;
  view.setFloat64(0, value + ROUNDER);
  return view.getInt32(4);
}

function result(lua: Lua, value: number): number {
  lua.pushNumber(value | 0);
  return 1;
}

const unary =
  (apply: (value: number) => number): HostFunction =>
  (lua) =>
    result(lua, apply(word(lua, 1)));

const shift =
  (apply: (value: number, bits: number) => number): HostFunction =>
  (lua) =>
    result(lua, apply(word(lua, 1), word(lua, 2) & 31));

const fold =
  (apply: (left: number, right: number) => number): HostFunction =>
  (lua) => {
    lua.c.burn(lua.top * FUEL.VALUE);
    let value = word(lua, 1);
    for (let index = lua.top; index > 1; index--) value = apply(value, word(lua, index));
    return result(lua, value);
  };

function tohex(lua: Lua): number {
  const hex = (word(lua, 1) >>> 0).toString(16).padStart(8, '0');
  const count = lua.top < 2 ? 8 : word(lua, 2);
  const digits = hex.slice(8 - Math.min(8, Math.abs(count)));
  lua.c.burn(FUEL.SLOW_NUMBER);
  lua.pushText(count < 0 ? digits.toUpperCase() : digits);
  return 1;
}

export const BIT = {
  tobit: unary((value) => value),
  bnot: unary((value) => ~value),
  bswap: unary((x) => (x >>> 24) | ((x >>> 8) & 0xff00) | ((x & 0xff00) << 8) | (x << 24)),
  band: fold((left, right) => left & right),
  bor: fold((left, right) => left | right),
  bxor: fold((left, right) => left ^ right),
  lshift: shift((value, bits) => value << bits),
  rshift: shift((value, bits) => value >>> bits),
  arshift: shift((value, bits) => value >> bits),
  rol: shift((value, bits) => (value << bits) | (value >>> (32 - bits))),
  ror: shift((value, bits) => (value >>> bits) | (value << (32 - bits))),
  tohex,
};
