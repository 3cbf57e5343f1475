/** Reads the parts of WebAssembly's binary format that meter.ts rewrites. */
import { assert } from '../../base/assert.ts';
import { OP } from '../../core/wasm.ts';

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
