import { expect, test } from 'vitest';
import { keyed, put, Replica } from '../../core/store/testing/fixture.ts';
import { OPERATION } from '../../core/types.ts';
import { loadAddon } from '../native/load.ts';
import { openMemory } from './open.ts';
import { releaseFreedMemory } from './release.ts';

const { addon } = loadAddon();
const MIB = 2 ** 20;
const VALUE = 'x'.repeat(MIB);

/** A store of 60 MiB in four regions, of which only the values 0 and 14 are left. */
function shrunkStore() {
  const replica = Replica.formed({}, { ...openMemory(addon), regionBytes: 16 * MIB });
  let ring = () => {};
  const after = (_: number, next: () => void) => {
    ring = next;
    return () => {};
  };
  releaseFreedMemory({ slabs: () => [replica.state.slab], addon, clock: { now: () => 0, after } });
  const pass = (seconds: number) => {
    for (let step = 0; step < 4 * seconds; step++) ring();
  };
  for (let key = 0; key < 60; key++) replica.one(put(`${key}`, VALUE));
  pass(1);
  for (let key = 1; key < 60; key++) if (key !== 14) replica.one(keyed(OPERATION.DELETE, `${key}`));
  return { replica, blocks: replica.state.slab.blocks, pass };
}

test('empty regions are dropped except for one spare, and the store can grow again', () => {
  const { replica, blocks } = shrunkStore();
  expect(blocks.reservedBytes).toBe(64 * MIB);
  replica.step({ kind: 'background', budget: 64 });
  expect(blocks.reservedBytes).toBe(32 * MIB);
  expect(blocks.touchedBytes).toBe(30 * (MIB + 3 * 4096));
  for (let key = 100; key < 140; key++) replica.one(put(`${key}`, VALUE));
  replica.state.slab.check();
  expect(replica.get('139').value === VALUE).toBe(true);
});

test.skipIf(addon === null)('free pages between live values go back to the kernel', () => {
  const { replica, blocks, pass } = shrunkStore();
  replica.step({ kind: 'background', budget: 64 });
  const isDiscarded = () => !blocks.regions[1]!.subarray(2 * MIB, 14 * MIB).includes(0x78);
  pass(5);
  expect(isDiscarded()).toBe(false);
  pass(10);
  expect(isDiscarded()).toBe(true);
  expect(['0', '14'].map((key) => replica.get(key).value === VALUE)).toEqual([true, true]);
});
