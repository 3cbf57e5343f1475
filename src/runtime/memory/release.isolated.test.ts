import { expect, test } from 'vitest';
import { keyed, put, Replica } from '../../core/apply/testing/fixture.ts';
import type { Slab } from '../../core/engine/table/slab.ts';
import { OPERATION } from '../../core/types.ts';
import { loadAddon } from '../native/load.ts';
import { openMemory } from './open.ts';
import { releaseFreedMemory } from './release.ts';

const { addon } = loadAddon();
const MIB = 2 ** 20;
const VALUE = 'x'.repeat(MIB);

/** Watches a process whose figures the test sets. It is busy, and its collections end at once. */
function watched(slabs: Slab[] = []) {
  const figures = { resident: 0, buffers: 0, busyShare: 1 };
  const calls: string[] = [];
  let [now, busyMs] = [0, 0];
  let ring = () => {};
  const after = (_: number, next: () => void) => {
    ring = next;
    return () => {};
  };
  releaseFreedMemory({
    slabs: () => slabs,
    bufferBytes: () => figures.buffers,
    collector: {
      residentBytes: () => figures.resident,
      busyMs: () => busyMs,
      collect: (done) => {
        calls.push('collect');
        done();
      },
      limitGrowth: () => {},
      trim: () => calls.push('trim'),
    },
    addon,
    clock: { now: () => now, after },
  });
  /** Returns what was called meanwhile. */
  const pass = (seconds: number, changes: Partial<typeof figures> = {}) => {
    Object.assign(figures, changes);
    for (let step = 0; step < 4 * seconds; step++) {
      now += 250;
      busyMs += 250 * figures.busyShare;
      ring();
    }
    return calls.splice(0);
  };
  pass(1);
  return pass;
}

/** A store of 60 MiB in four regions, of which only the values 0 and 14 are left. */
function shrunkStore() {
  const replica = Replica.formed({}, { ...openMemory(addon), regionBytes: 16 * MIB });
  const pass = watched([replica.state.slab]);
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

test('a node releases twice when it becomes idle, and again when it has let go of buffers', () => {
  const pass = watched();
  expect(pass(60, { resident: 500 * MIB, buffers: 300 * MIB })).toEqual([]);
  expect(pass(8, { busyShare: 0.02 })).toEqual(['collect', 'trim']);
  expect(pass(10)).toEqual(['collect', 'trim']);
  expect(pass(600)).toEqual([]);
  expect(pass(60, { resident: 600 * MIB, buffers: 400 * MIB })).toEqual([]);
  expect(pass(5, { buffers: 300 * MIB })).toEqual(['collect', 'trim']);
});

test.each([
  ['it drops buffers', { buffers: 100 * MIB }],
  ['it becomes busy', { busyShare: 1 }],
])('a node releases again if %s during a release', (_, change) => {
  const pass = watched();
  pass(1.25, { resident: 500 * MIB, buffers: 300 * MIB });
  expect(pass(2, { busyShare: 0 })).toEqual(['collect']);
  expect(pass(2, change)).toEqual(['trim']);
  expect(pass(5, { busyShare: 0 })).toEqual(['collect', 'trim']);
});
