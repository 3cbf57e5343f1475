import { expect, test } from 'vitest';
import { Copier } from './copier.ts';

test('it copies exactly the range, at any length and alignment, also after a change of arrays', () => {
  const copier = new Copier();
  const sources = [1, 2].map((step) =>
    Uint8Array.from({ length: 300 }, (_, at) => 1 + ((at * step) % 255)).subarray(step),
  );
  const target = new Uint8Array(300).subarray(3);
  for (let length = 0; length < 220; length++) {
    const source = sources[Math.floor(length / 9) % 2]!;
    const [from, to] = [length % 5, length % 7];
    const expected = new Uint8Array(target.length);
    expected.set(source.subarray(from, from + length), to);
    copier.copy(target.fill(0), to, source, from, length);
    expect(target).toEqual(expected);
    if (length % 50 === 0) copier.release();
  }
});
