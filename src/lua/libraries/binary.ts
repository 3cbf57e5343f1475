/** Numbers as bytes, for `struct` and `cmsgpack`. */
import { FUEL } from '../limits.ts';
import type { Lua } from '../lua.ts';
import { toI64, toU64 } from '../numbers.ts';
import type { Output } from '../output.ts';

/** An integer of more bytes may not fit a double. */
const EXACT_BYTES_MAX = 6;
const view = new DataView(new ArrayBuffer(8));

export interface Shape {
  readonly size: number;
  readonly isLittle: boolean;
}

const offsetOf = ({ size, isLittle }: Shape, place: number): number =>
  isLittle ? place : size - 1 - place;

/** Bytes beyond the eighth are zero. */
export function appendInteger(out: Output, value: number, shape: Shape): void {
  if (Number.isSafeInteger(value)) {
    view.setInt32(0, value, true);
    view.setInt32(4, Math.floor(value / 0x1_0000_0000), true);
  } else view.setBigUint64(0, value < 0 ? toI64(value) : toU64(value), true);
  appendView(out, shape);
}

export function appendFloat(out: Output, value: number, shape: Shape): void {
  // JavaScript may write any NaN.
  if (Number.isNaN(value))
    view.setBigUint64(0, shape.size === 4 ? 0xffc0_0000n : 0xfff8n << 48n, true);
  else if (shape.size === 4) view.setFloat32(0, value, true);
  else view.setFloat64(0, value, true);
  appendView(out, shape);
}

function appendView(out: Output, shape: Shape): void {
  const at = out.reserve(shape.size);
  for (let place = 0; place < shape.size; place++) {
    out.bytes[at + offsetOf(shape, place)] = place < 8 ? view.getUint8(place) : 0;
  }
}

function fillView(lua: Lua, at: number, shape: Shape): void {
  for (let place = 0; place < 8; place++) {
    view.setUint8(place, place < shape.size ? lua.bytes[at + offsetOf(shape, place)]! : 0);
  }
}

/** Bytes beyond the eighth are ignored. */
export function integerAt(lua: Lua, at: number, shape: Shape, isSigned: boolean): number {
  if (shape.size > EXACT_BYTES_MAX) {
    lua.c.burn(FUEL.SLOW_NUMBER);
    fillView(lua, at, shape);
    const value = view.getBigUint64(0, true);
    return Number(isSigned ? BigInt.asIntN(Math.min(64, 8 * shape.size), value) : value);
  }
  let value = 0;
  for (let place = shape.size - 1; place >= 0; place--) {
    const byte = lua.bytes[at + offsetOf(shape, place)]!;
    value = 256 * value + (isSigned && place === shape.size - 1 ? (byte << 24) >> 24 : byte);
  }
  return value;
}

export function floatAt(lua: Lua, at: number, shape: Shape): number {
  fillView(lua, at, shape);
  return shape.size === 4 ? view.getFloat32(0, true) : view.getFloat64(0, true);
}
