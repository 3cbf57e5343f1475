/**
 * Assembles the WebAssembly module for one element type and one metric. There is no stored binary.
 *
 * The module uses only the fixed-width vector instructions of WebAssembly 2.0. Each rounds as IEEE 754
 * says, and none fuses a multiplication with an addition, so every CPU gives the same sums. Only the
 * bits of a NaN may differ, and distances.ts does not look at them.
 *
 * The order of the additions is part of what apply does, and plain-kernel.ts repeats it:
 *
 * 1. Elements are widened to FLOAT32, four to a register. FLOAT64 stays as it is, two to a register.
 * 2. Four registers accumulate in turn, so that an addition does not wait for the one before.
 * 3. They are added as (first + second) + (third + fourth). The lanes of the result are then added
 *    from left to right, as FLOAT64.
 */
import { concatBytes } from '../../../../base/bytes.ts';
import {
  type Code,
  functionType,
  HEADER,
  i32,
  name,
  OP,
  SECTION,
  section,
  sized,
  TYPE,
  unsigned,
} from '../../../wasm.ts';
import { DIMENSIONS_MAX, ELEMENTS, type ElementType, type Metric } from './elements.ts';

export const ACCUMULATORS = 4;
const REGISTER_BYTES = 16;

/** The most rows that one call takes. */
export const BATCH_ROWS_MAX = 256;
/** The most bytes of those rows. The largest vector fills them. */
export const BATCH_BYTES_MAX = 8 * DIMENSIONS_MAX;

/** The memory has the sum of the query's squares, two results for each row, the widened query, and the rows. */
export const QUERY_SQUARES_AT = 0;
export const SUMS_AT = 64;
const QUERY_AT = SUMS_AT + 16 * BATCH_ROWS_MAX;
export const ROWS_AT = QUERY_AT + BATCH_BYTES_MAX;
export const MEMORY_PAGES = Math.ceil((ROWS_AT + BATCH_BYTES_MAX) / 65_536);

/** The functions of a kernel. Both read rows from ROWS_AT, and take the bytes of one. */
export interface Kernel {
  /** Makes the first row the query. */
  setQuery(rowBytes: number): void;
  /**
   * Writes two FLOAT64s for each of `count` rows, at least one. The first is the sum of the squared
   * differences from the query for L2, and otherwise that of the products. Only COSINE has the second: the
   * square root of the row's sum of squares times the query's.
   */
  sum(rowBytes: number, count: number): void;
}

const vector = (opcode: number, ...immediates: number[]): Code => [
  0xfd,
  ...unsigned(opcode),
  ...immediates,
];

/** The opcodes of vector instructions that access memory. */
const MEMORY = { LOAD: 0x00, LOAD_16X4_S: 0x03, STORE: 0x0b, LOAD_32_ZERO: 0x5c };
const access = (opcode: number, offset: number): Code => vector(opcode, 0, ...unsigned(offset));

/** A constant with these 32 bits in each lane. */
const splat = (bits: number): Code =>
  vector(0x0c, ...Array.from({ length: REGISTER_BYTES }, (_, n) => (bits >>> (8 * (n % 4))) & 255));

const AND = vector(0x4e);
const OR = vector(0x50);
const I32X4_EQ = vector(0x37);
const I32X4_SHL = vector(0xab);
const EXTEND_BYTES_SIGNED = [...vector(0x87), ...vector(0xa7)];
const EXTEND_BYTES_UNSIGNED = [...vector(0x89), ...vector(0xa9)];
const F32X4_CONVERT = vector(0xfa);

const F32X4 = {
  lanes: 4,
  add: vector(0xe4),
  subtract: vector(0xe5),
  multiply: vector(0xe6),
  lane: (lane: number): Code => [...vector(0x1f, lane), OP.F64_PROMOTE_F32],
};
const F64X2 = {
  lanes: 2,
  add: vector(0xf0),
  subtract: vector(0xf1),
  multiply: vector(0xf2),
  lane: (lane: number): Code => vector(0x21, lane),
};
const arithmeticOf = (type: ElementType) => (type === 'FLOAT64' ? F64X2 : F32X4);

/** The two parameters, four addresses, and the registers. */
const LOCAL = {
  ROW_BYTES: 0,
  COUNT: 1,
  ROW: 2,
  ROW_END: 3,
  QUERY: 4,
  SUMS: 5,
  VALUE: 6,
  SUM: 7,
  SQUARES: 7 + ACCUMULATORS,
};
const LOCALS = [2, 4, TYPE.I32, 1 + 2 * ACCUMULATORS, TYPE.V128];

const get = (local: number): Code => [OP.LOCAL_GET, local];
const set = (local: number): Code => [OP.LOCAL_SET, local];
const tee = (local: number): Code => [OP.LOCAL_TEE, local];
const advance = (local: number, step: number): Code =>
  [get(local), i32(step), OP.I32_ADD, set(local)].flat();
const repeat = (count: number, code: (n: number) => Code): Code =>
  Array.from({ length: count }, (_, n) => code(n)).flat();

/** Leaves the widened elements at this offset from `ROW` on the stack. */
function load(type: ElementType, offset: number): Code {
  const read = (opcode: number): Code => [...get(LOCAL.ROW), ...access(opcode, ROWS_AT + offset)];
  switch (type) {
    case 'FLOAT32':
    case 'FLOAT64':
      return read(MEMORY.LOAD);
    case 'FLOAT16':
      return [...read(MEMORY.LOAD_16X4_S), ...WIDEN_HALVES];
    case 'BFLOAT16':
      return [read(MEMORY.LOAD_16X4_S), i32(16), I32X4_SHL].flat();
    case 'INT8':
      return [read(MEMORY.LOAD_32_ZERO), EXTEND_BYTES_SIGNED, F32X4_CONVERT].flat();
    case 'UINT8':
      return [read(MEMORY.LOAD_32_ZERO), EXTEND_BYTES_UNSIGNED, F32X4_CONVERT].flat();
  }
}

/**
 * Moves a FLOAT16's bits to their places in a FLOAT32. Multiplying by 2¹¹² corrects the exponent's
 * bias, also for subnormal numbers. The highest exponent stands for infinity and NaN, so it stays the highest.
 */
const WIDEN_HALVES: Code = [
  [i32(13), I32X4_SHL, splat(0x8fff_e000), AND, tee(LOCAL.VALUE)],
  [splat(0x7780_0000), F32X4.multiply],
  [get(LOCAL.VALUE), splat(0x0f80_0000), AND, splat(0x0f80_0000), I32X4_EQ],
  [splat(0x7f80_0000), AND, OR],
].flat(2);

/** Runs `step` for each register's worth of the row at `ROW`, and leaves `ROW` at the next row. */
function overRow(type: ElementType, step: (elements: Code, accumulator: number) => Code): Code {
  const stepBytes = arithmeticOf(type).lanes * ELEMENTS[type].bytes;
  return [
    [get(LOCAL.ROW), get(LOCAL.ROW_BYTES), OP.I32_ADD, set(LOCAL.ROW_END)],
    [i32(0), set(LOCAL.QUERY)],
    [OP.LOOP, TYPE.NONE],
    repeat(ACCUMULATORS, (n) => step(load(type, n * stepBytes), n)),
    advance(LOCAL.QUERY, ACCUMULATORS * REGISTER_BYTES),
    advance(LOCAL.ROW, ACCUMULATORS * stepBytes),
    [get(LOCAL.ROW), get(LOCAL.ROW_END), OP.I32_LT_S, OP.BR_IF, 0, OP.END],
  ].flat(2);
}

const atQuery = (opcode: number, accumulator: number): Code =>
  access(opcode, QUERY_AT + accumulator * REGISTER_BYTES);

const setQueryCode = (type: ElementType): Code =>
  overRow(type, (elements, n) => [get(LOCAL.QUERY), elements, atQuery(MEMORY.STORE, n)].flat());

const store = (offset: number, value: Code): Code =>
  [get(LOCAL.SUMS), value, OP.F64_STORE, 0, unsigned(SUMS_AT + offset)].flat();

/** Turns a row's sum of squares into the product of its length and the query's. */
const TO_LENGTHS: Code = [...i32(0), OP.F64_LOAD, 0, QUERY_SQUARES_AT, OP.F64_MUL, OP.F64_SQRT];

function sumCode(type: ElementType, metric: Metric): Code {
  const { add, subtract, multiply } = arithmeticOf(type);
  const addTo = (local: number): Code => [get(local), add, set(local)].flat();
  const squared = [tee(LOCAL.VALUE), get(LOCAL.VALUE), multiply].flat();
  const step = (elements: Code, n: number): Code => {
    const query = [...get(LOCAL.QUERY), ...atQuery(MEMORY.LOAD, n)];
    if (metric === 'L2') return [elements, query, subtract, squared, addTo(LOCAL.SUM + n)].flat();
    if (metric === 'IP') return [elements, query, multiply, addTo(LOCAL.SUM + n)].flat();
    const product = [get(LOCAL.VALUE), query, multiply, addTo(LOCAL.SUM + n)].flat();
    return [elements, squared, addTo(LOCAL.SQUARES + n), product].flat();
  };
  return [
    [OP.LOOP, TYPE.NONE],
    repeat(2 * ACCUMULATORS, (n) => [...splat(0), ...set(LOCAL.SUM + n)]),
    overRow(type, step),
    store(0, total(type, LOCAL.SUM)),
    metric === 'COSINE' ? store(8, [...total(type, LOCAL.SQUARES), ...TO_LENGTHS]) : [],
    advance(LOCAL.SUMS, 16),
    advance(LOCAL.COUNT, -1),
    [get(LOCAL.COUNT), OP.BR_IF, 0, OP.END],
  ].flat(2);
}

/** Rule 3, for the accumulators from `first` on. */
function total(type: ElementType, first: number): Code {
  const { add, lanes, lane } = arithmeticOf(type);
  return [
    [get(first), get(first + 1), add, get(first + 2), get(first + 3), add, add],
    [tee(LOCAL.VALUE), lane(0)],
    repeat(lanes - 1, (n) => [get(LOCAL.VALUE), lane(n + 1), OP.F64_ADD].flat()),
  ].flat(2);
}

/** The module imports `kernel.memory`, and exports a `Kernel`. */
export function kernelCode(type: ElementType, metric: Metric): Uint8Array {
  const part = (id: number, ...content: (number | Code)[]): Uint8Array =>
    section(id, Uint8Array.from(content.flat()));
  const body = (code: Code): Code => [...sized(Uint8Array.from([...LOCALS, ...code, OP.END]))];
  const isMemory = 2;
  const isFunction = 0;
  return concatBytes([
    Uint8Array.from(HEADER),
    // Both functions have the same locals, so `setQuery` ignores a second parameter.
    part(SECTION.TYPE, 1, functionType(2, 0)),
    part(SECTION.IMPORT, 1, name('kernel'), name('memory'), isMemory, 0, MEMORY_PAGES),
    part(SECTION.FUNCTION, 2, 0, 0),
    part(SECTION.EXPORT, 2, name('setQuery'), isFunction, 0, name('sum'), isFunction, 1),
    part(SECTION.CODE, 2, body(setQueryCode(type)), body(sumCode(type, metric))),
  ]);
}
