import { describe, expect, test } from 'vitest';
import { crc32c } from '../../base/crc32c.ts';
import { bytesOf, keyed, put, putUntil, Replica } from '../../core/apply/testing/fixture.ts';
import { OPERATION, STATUS } from '../../core/types.ts';
import type { Addon } from '../native/addon.ts';
import { loadAddon } from '../native/load.ts';
import { openMemory } from './open.ts';

const { addon, reason } = loadAddon();
const MIB = 2 ** 20;

test('without the helper, or where its memory is not allowed, regions come from Node', () => {
  const forbidding = { allocateRegion: () => null } as unknown as Addon;
  for (const memory of [openMemory(null), openMemory(forbidding)]) {
    expect(memory.allocate(100)).toEqual(new Uint8Array(100));
    expect(memory.keyLookup).toBeNull();
  }
});

describe.skipIf(addon === null)(`native regions (skipped without the helper: ${reason})`, () => {
  test('are zeroed, separate, and writable to the last byte', () => {
    const memory = openMemory(addon);
    const [first, second] = [memory.allocate(3 * MIB), memory.allocate(3 * MIB)];
    expect(first).toHaveLength(3 * MIB);
    expect(first.every((byte) => byte === 0)).toBe(true);
    first.fill(255);
    expect(second.every((byte) => byte === 0)).toBe(true);
    expect(first.at(-1)).toBe(255);
  });

  test('come with a native key lookup whose checksums match ours', () => {
    const memory = openMemory(addon);
    const bytes = memory.allocate(4096).map((_, at) => at * 13);
    const from = Uint32Array.from({ length: 64 }, (_, at) => at);
    const to = from.map((start, at) => start + 3 * at);
    const crcs = new Uint32Array(64);
    memory.keyLookup!.checksum(bytes, 63, from, to, crcs);
    for (let row = 0; row < 63; row++) {
      expect(crcs[row]).toBe(crc32c(bytes, from[row]!, to[row]!));
    }
    expect(crcs[63]).toBe(0);
  });

  test('hold records of every shape, which the native lookup finds as the table does', () => {
    const pairs = [Replica.formed(), Replica.formed({}, openMemory(addon))] as const;
    const keys = Array.from({ length: 5_000 }, (_, at) => `${at} ${'k'.repeat(at % 97)}`);
    keys.push('', 'x', 'long '.repeat(5_000), 'longest!'.repeat(8_192));
    for (let round = 0; round < 3; round++) {
      for (const replica of pairs) {
        replica.run(
          keys.map((key, at) => {
            const value = `${round} ${at}`.repeat(at % 40);
            return at % 3 === 0 ? putUntil(key, value, 1e12 + at) : put(key, value);
          }),
        );
        replica.run(
          keys.filter((_, at) => at % 5 === round).map((key) => keyed(OPERATION.DELETE, key)),
        );
      }
      const asked = [...keys, 'none', 'nothing'].map((key) => keyed(OPERATION.GET, key));
      const [plain, accelerated] = pairs.map((replica) => replica.read(asked));
      expect(accelerated).toEqual(plain);
      expect(plain!.filter(({ status }) => status === STATUS.VALUE).length).toBeGreaterThan(4_000);
    }
  });

  test('hold keys that crowd the start of a shard, which the native lookup finds too', () => {
    const replica = Replica.formed({}, openMemory(addon));
    const { hash } = replica.state.tables[0]!;
    const keys = Array.from({ length: 100_000 }, (_, at) => `${at}`).filter((key) => {
      hash.hash(bytesOf(key), 0, key.length);
      return hash.high < 2 ** 24;
    });
    replica.run(keys.filter((_, at) => at % 3 > 0).map((key) => put(key, key)));
    const found = replica.read(keys.map((key) => keyed(OPERATION.GET, key)));
    expect(keys.length).toBeGreaterThan(300);
    expect(found.map(({ status }) => status === STATUS.VALUE)).toEqual(
      keys.map((_, at) => at % 3 > 0),
    );
  });

  test('are refused when there is no memory', () => {
    expect(() => openMemory(addon).allocate(2 ** 50)).toThrow(RangeError);
  });

  test('are freed when unreferenced', async () => {
    const memory = openMemory(addon);
    const before = process.memoryUsage().rss;
    // Writes 1.5 GiB in total, which would stay resident if regions were not freed.
    for (let n = 0; n < 24; n++) {
      memory.allocate(64 * MIB).fill(n);
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(process.memoryUsage().rss - before).toBeLessThan(1024 * MIB);
  });
});
