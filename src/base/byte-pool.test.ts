import { expect, test } from 'vitest';
import { BytePool } from './byte-pool.ts';

test('the space of the newest array is zeroed and reused', () => {
  const pool = new BytePool(1_024);
  const kept = pool.copy(Uint8Array.of(1, 2, 3));
  pool.free(pool.blank(5).fill(9));
  const next = pool.blank(16);
  expect(next.byteOffset).toBe(8);
  expect(next).toEqual(new Uint8Array(16));
  expect([...kept]).toEqual([1, 2, 3]);
});

test('an older array, or one with its own buffer, frees nothing', () => {
  const pool = new BytePool(1_024);
  const older = pool.blank(128);
  const newer = pool.blank(128).fill(7);
  pool.free(older);
  pool.free(pool.blank(256));
  expect(pool.blank(8).byteOffset).toBe(256);
  expect(newer).toEqual(new Uint8Array(128).fill(7));
});

test('columns of other kinds are zero, aligned and apart', () => {
  const pool = new BytePool(1024);
  pool.blank(3).fill(1);
  const columns = [5, 0, 16, 200].map((length) => pool.column(Float64Array, length));
  for (const column of columns) {
    expect([...column]).toEqual(new Array(column.length).fill(0));
    column.fill(1);
  }
  expect(columns.map(({ length }) => length)).toEqual([5, 0, 16, 200]);
});
