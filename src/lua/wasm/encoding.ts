/** The parts of WebAssembly's binary format (Core Specification 2.0, chapter 5) that we rewrite. */
import { assert } from '../../base/assert.ts';
import { concatBytes } from '../../base/bytes.ts';
import { asciiBytes } from '../../base/text.ts';

export const SECTION = {
  TYPE: 1,
  IMPORT: 2,
  FUNCTION: 3,
  MEMORY: 5,
  GLOBAL: 6,
  EXPORT: 7,
  CODE: 10,
};

export const TYPE = { I32: 0x7f, F64: 0x7c, FUNCTION: 0x60, NONE: 0x40 };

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
  LOCAL_TEE: 0x22,
  GLOBAL_GET: 0x23,
  GLOBAL_SET: 0x24,
  I32_LOAD: 0x28,
  I32_LOAD8_U: 0x2d,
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
  F64_MAX: 0xa5,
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

export class Reader {
  at = 0;
  readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  get isDone(): boolean {
    return this.at >= this.bytes.length;
  }

  byte(): number {
    return this.bytes[this.at++]!;
  }

  /** Also skips a signed or a longer number. */
  unsigned(): number {
    let value = 0;
    for (let shift = 0; ; shift += 7) {
      const byte = this.byte();
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
  }

  sized(): Uint8Array {
    const length = this.unsigned();
    this.at += length;
    return this.bytes.subarray(this.at - length, this.at);
  }

  /** Skips one instruction and returns its opcode. It refuses what the meter could not bound. */
  instruction(): number {
    const { bytes } = this;
    const op = bytes[this.at++]!;
    let numbers = NUMBERS[op]!;
    if (numbers < 0) numbers = this.#irregular(op);
    for (; numbers > 0; numbers--) while (bytes[this.at++]! >= 0x80);
    return op;
  }

  /** Returns how many numbers are left to skip. */
  #irregular(op: number): number {
    if (op === OP.BR_TABLE) return this.unsigned() + 1;
    assert(op === OP.F64_CONST || op === OP.F32_CONST, 'internal', 'unknown instruction');
    this.at += op === OP.F64_CONST ? 8 : 4;
    return 0;
  }
}

/** How many numbers follow each opcode, or -1. */
const NUMBERS = new Int8Array(256)
  .fill(-1)
  .fill(0, OP.I32_EQZ, OP.I64_EXTEND32_S + 1)
  .fill(1, OP.LOCAL_GET, OP.GLOBAL_SET + 1)
  .fill(2, OP.I32_LOAD, OP.I64_STORE32 + 1)
  .fill(2, OP.CALL_INDIRECT, OP.CALL_INDIRECT + 1);
for (const op of [OP.UNREACHABLE, OP.ELSE, OP.END, OP.RETURN, OP.DROP, OP.SELECT]) NUMBERS[op] = 0;
for (const op of [OP.BLOCK, OP.LOOP, OP.IF, OP.BR, OP.BR_IF, OP.CALL]) NUMBERS[op] = 1;
for (const op of [OP.MEMORY_SIZE, OP.I32_CONST, OP.I64_CONST]) NUMBERS[op] = 1;
