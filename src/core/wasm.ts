/** Writes the parts of WebAssembly's binary format (Core Specification 2.0, chapter 5) that we use. */
import { concatBytes } from '../base/bytes.ts';
import { asciiBytes } from '../base/text.ts';

export const SECTION = {
  TYPE: 1,
  IMPORT: 2,
  FUNCTION: 3,
  MEMORY: 5,
  GLOBAL: 6,
  EXPORT: 7,
  CODE: 10,
};

export const TYPE = { I32: 0x7f, F64: 0x7c, V128: 0x7b, FUNCTION: 0x60, NONE: 0x40 };

export const OP = {
  UNREACHABLE: 0x00,
  BLOCK: 0x02,
  LOOP: 0x03,
  IF: 0x04,
  ELSE: 0x05,
  END: 0x0b,
  BR: 0x0c,
  BR_IF: 0x0d,
  BR_TABLE: 0x0e,
  RETURN: 0x0f,
  CALL: 0x10,
  CALL_INDIRECT: 0x11,
  DROP: 0x1a,
  SELECT: 0x1b,
  LOCAL_GET: 0x20,
  LOCAL_SET: 0x21,
  LOCAL_TEE: 0x22,
  GLOBAL_GET: 0x23,
  GLOBAL_SET: 0x24,
  I32_LOAD: 0x28,
  F64_LOAD: 0x2b,
  I32_LOAD8_U: 0x2d,
  F64_STORE: 0x39,
  I64_STORE32: 0x3e,
  MEMORY_SIZE: 0x3f,
  I32_CONST: 0x41,
  I64_CONST: 0x42,
  F32_CONST: 0x43,
  F64_CONST: 0x44,
  I32_EQZ: 0x45,
  I32_LT_S: 0x48,
  F64_EQ: 0x61,
  F64_LT: 0x63,
  F64_GT: 0x64,
  I32_ADD: 0x6a,
  I32_SUB: 0x6b,
  I32_AND: 0x71,
  F64_CEIL: 0x9b,
  F64_SQRT: 0x9f,
  F64_ADD: 0xa0,
  F64_MUL: 0xa2,
  F64_MAX: 0xa5,
  F64_PROMOTE_F32: 0xbb,
  I64_EXTEND32_S: 0xc4,
};

export const HEADER = [0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0];

export type Code = readonly number[];

export function unsigned(value: number): number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...unsigned(value >>> 7)];
}

function signed(value: number): number[] {
  const isLast = value >= -0x40 && value < 0x40;
  return isLast ? [value & 0x7f] : [(value & 0x7f) | 0x80, ...signed(value >> 7)];
}

export const i32 = (value: number): Code => [OP.I32_CONST, ...signed(value)];

/** The double whose two highest bytes are `high`, and whose other bits are zero. */
export const f64 = (high: number): Code => [OP.F64_CONST, 0, 0, 0, 0, 0, 0, high & 255, high >> 8];

export const name = (text: string): Code => [text.length, ...asciiBytes(text)];

export function functionType(parameters: number, results: number): Code {
  const list = (count: number): Code => [count, ...Array<number>(count).fill(TYPE.I32)];
  return [TYPE.FUNCTION, ...list(parameters), ...list(results)];
}

/** `content` behind its length. */
export function sized(content: Uint8Array): Uint8Array {
  return concatBytes([Uint8Array.from(unsigned(content.length)), content]);
}

export function section(id: number, content: Uint8Array): Uint8Array {
  return concatBytes([Uint8Array.of(id), sized(content)]);
}
