import { expect, test } from 'vitest';
import { newPrng, nextBelow, nextWord, type Prng } from '../../../../base/prng.ts';
import { Distances, formatDistance, Kernels } from './distances.ts';
import {
  DIMENSIONS_MAX,
  ELEMENT_TYPES,
  ELEMENTS,
  METRICS,
  packNumbers,
  rowBytes,
  type VectorSpace,
  vectorBytes,
} from './elements.ts';

const FAST = new Kernels();
const PLAIN = new Kernels(true);

const KINDS = ELEMENT_TYPES.flatMap((type) => METRICS.map((metric) => ({ type, metric })));

function numbersOf(prng: Prng, { type, dimensions }: VectorSpace): number[] {
  const next = () => {
    if (type === 'INT8' || type === 'UINT8')
      return nextBelow(prng, 256) - (type === 'INT8' ? 128 : 0);
    return nextWord(prng) / 2 ** 31 - 1;
  };
  return Array.from({ length: dimensions }, next);
}

function unpacked({ type, dimensions }: VectorSpace, packed: Uint8Array): number[] {
  const { bytes, read } = ELEMENTS[type];
  return Array.from({ length: dimensions }, (_, n) => read(new DataView(packed.buffer), n * bytes));
}

function distanceOf(space: VectorSpace, one: readonly number[], other: readonly number[]): number {
  return new Distances(space, packNumbers(space, one)!).to(packNumbers(space, other)!);
}

test('this engine runs the kernels with vector instructions', () => {
  expect(FAST.isPlain).toBe(false);
});

test.each(KINDS)('the kernel of $type and $metric gives the bits of the plain one', (kind) => {
  const prng = newPrng([1, 2, 3, 4]);
  for (const dimensions of [1, 2, 15, 16, 17, 100, 768]) {
    const space = { ...kind, dimensions };
    // Random bytes include subnormal numbers, infinities and NaNs.
    const noise = () => Uint8Array.from({ length: vectorBytes(space) }, () => nextWord(prng));
    const usual = () => packNumbers(space, numbersOf(prng, space))!;
    for (const draw of [usual, noise]) {
      const query = draw();
      const [fast, plain] = [FAST, PLAIN].map((kernels) => new Distances(space, query, kernels));
      const count = Math.min(fast!.batchRows, dimensions < 100 ? 100 : 3);
      const rows = new Uint8Array(1 + count * rowBytes(space));
      for (let row = 0; row < count; row++) rows.set(draw(), 1 + row * rowBytes(space));
      fast!.measure(rows, 1, count);
      plain!.measure(rows, 1, count);
      expect([...fast!.results]).toEqual([...plain!.results]);
    }
  }
});

test.each(KINDS)('$metric of $type is close to its definition', (kind) => {
  const prng = newPrng([5, 6, 7, 8]);
  const space = { ...kind, dimensions: 37 };
  const [query, vector] = [0, 1].map(() => packNumbers(space, numbersOf(prng, space))!);
  const [left, right] = [unpacked(space, query!), unpacked(space, vector!)];
  const product = (one: number[], other: number[]) =>
    one.reduce((sum, it, n) => sum + it * other[n]!, 0);
  const differences = left.map((it, n) => it - right[n]!);
  const expected = {
    L2: product(differences, differences),
    IP: 1 - product(left, right),
    COSINE: 1 - product(left, right) / Math.sqrt(product(left, left) * product(right, right)),
  }[kind.metric];
  const distance = new Distances(space, query!).to(vector!);
  expect(distance).toBeCloseTo(expected, kind.type === 'FLOAT64' ? 12 : 5);
});

test('the kernel widens every FLOAT16 exactly', () => {
  const space = { type: 'FLOAT16', dimensions: 1, metric: 'L2' } as const;
  const distances = new Distances(space, packNumbers(space, [-(2 ** -24)])!);
  const view = new DataView(new ArrayBuffer(2));
  const wrong = [];
  for (let bits = 0; bits < 65_536; bits++) {
    view.setUint16(0, bits, true);
    const expected = Math.fround(Math.fround(ELEMENTS.FLOAT16.read(view, 0) + 2 ** -24) ** 2);
    if (!Object.is(distances.to(new Uint8Array(view.buffer)), expected)) wrong.push(bits);
  }
  expect(wrong).toEqual([]);
});

test('the order of the additions is frozen', () => {
  const texts = METRICS.map((metric) => {
    const prng = newPrng([9, 10, 11, 12]);
    return (['FLOAT32', 'FLOAT64'] as const).map((type) => {
      const space = { type, metric, dimensions: 1000 };
      return `${distanceOf(space, numbersOf(prng, space), numbersOf(prng, space))}`;
    });
  });
  expect(texts).toMatchInlineSnapshot(`
    [
      [
        "640.1791381835938",
        "647.9865597206267",
      ],
      [
        "-12.626422882080078",
        "-4.068272619443073",
      ],
      [
        "0.9591661691665649",
        "0.984596690772175",
      ],
    ]
  `);
});

test('a vector has the cosine distance 0 from itself, and one of zeros has none', () => {
  const prng = newPrng([1, 1, 1, 1]);
  for (const type of ELEMENT_TYPES) {
    const space = { type, dimensions: 50, metric: 'COSINE' } as const;
    const numbers = numbersOf(prng, space);
    expect(distanceOf(space, numbers, numbers)).toBe(0);
    expect(distanceOf(space, numbers, Array(50).fill(0))).toBeNaN();
  }
});

test('two searches may take turns, also with the largest vectors', () => {
  const large = { type: 'FLOAT64', dimensions: DIMENSIONS_MAX, metric: 'L2' } as const;
  const small = { type: 'INT8', dimensions: 2, metric: 'COSINE' } as const;
  const filled = (value: number) => packNumbers(large, Array(DIMENSIONS_MAX).fill(value))!;
  const [one, other] = [new Distances(large, filled(1)), new Distances(small, Uint8Array.of(3, 0))];
  for (const value of [2, 3]) {
    expect(one.to(filled(value))).toBe((value - 1) ** 2 * DIMENSIONS_MAX);
    expect(other.to(Uint8Array.of(0, value))).toBe(1);
  }
});

test('a distance is printed with twelve digits', () => {
  const distances = [10, -1, 0, Math.fround(0.1), 2 ** -24, Number.POSITIVE_INFINITY, Number.NaN];
  expect(distances.map(formatDistance).join(' ')).toBe(
    '10 -1 0 0.10000000149 5.96046447754e-08 inf nan',
  );
});
