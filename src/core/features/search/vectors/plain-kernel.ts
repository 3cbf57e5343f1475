/**
 * The sums of kernel-code.ts, one element at a time and in the same order. A node uses this where its
 * CPU or its engine lacks vector instructions, and the tests compare the two bit for bit.
 */
import { squareRoot } from '../../../../base/trigonometry.ts';
import { ELEMENTS, type Elements, type ElementType, type Metric } from './elements.ts';
import { ACCUMULATORS, type Kernel, QUERY_SQUARES_AT, ROWS_AT, SUMS_AT } from './kernel-code.ts';

const SINGLE = new Float32Array(1);
const ROOT_SCALE = Number(1n << 128n);

/** A sum or product of two FLOAT32s that is computed as a FLOAT64 and then rounded is rounded correctly. */
export function toSingle(value: number): number {
  SINGLE[0] = value;
  return SINGLE[0];
}

/** `squareRoot` is exact only away from the ends of the range. Scaling by a power of two loses nothing. */
function rootOf(value: number): number {
  const scale = value < 1 ? ROOT_SCALE : 1 / ROOT_SCALE;
  return squareRoot(value * scale * scale) / scale;
}

export function plainKernel(type: ElementType, metric: Metric, memory: DataView): Kernel {
  const elements: Elements = ELEMENTS[type];
  const lanes = type === 'FLOAT64' ? 2 : 4;
  const round = type === 'FLOAT64' ? (value: number) => value : toSingle;
  let query: number[] = [];

  function total(termAt: (element: number) => number): number {
    const sums = new Array<number>(ACCUMULATORS * lanes).fill(0);
    for (let n = 0; n < query.length; n++) {
      sums[n % sums.length] = round(sums[n % sums.length]! + round(termAt(n)));
    }
    let sum = 0;
    for (let lane = 0; lane < lanes; lane++) {
      const pair = (n: number) => round(sums[n * lanes + lane]! + sums[(n + 1) * lanes + lane]!);
      sum += round(pair(0) + pair(2));
    }
    return sum;
  }

  const square = (value: number): number => value * value;
  return {
    setQuery(rowBytes) {
      const length = rowBytes / elements.bytes;
      query = Array.from({ length }, (_, n) => elements.read(memory, ROWS_AT + n * elements.bytes));
    },
    sum(rowBytes, count) {
      for (let row = 0; row < count; row++) {
        const at = (n: number) =>
          elements.read(memory, ROWS_AT + row * rowBytes + n * elements.bytes);
        const sum = total((n) =>
          metric === 'L2' ? square(round(at(n) - query[n]!)) : at(n) * query[n]!,
        );
        memory.setFloat64(SUMS_AT + 16 * row, sum, true);
        if (metric !== 'COSINE') continue;
        const squares = total((n) => square(at(n)));
        const lengths = rootOf(squares * memory.getFloat64(QUERY_SQUARES_AT, true));
        memory.setFloat64(SUMS_AT + 16 * row + 8, lengths, true);
      }
    },
  };
}
