/** The overhead per key is at most 64 bytes, even after value sizes change. */
import { expect, test } from 'vitest';
import { newPrng, nextBelow, type Prng } from '../../base/prng.ts';
import type { StoreState } from '../engine/state.ts';
import { OPERATION } from '../types.ts';
import { checkWholeStore } from './check.ts';
import { type Command, FLUSH, Replica } from './testing/fixture.ts';

const KEYS = 60_000;
const BATCH = 500;

function keyOf(n: number): Uint8Array {
  const key = new Uint8Array(20).fill(0x30);
  for (let at = 19, left = n; left > 0; at--, left = Math.floor(left / 10)) key[at]! += left % 10;
  return key;
}

function write(replica: Replica, count: number, command: (n: number) => Command): void {
  for (let n = 0; n < count; n += BATCH) {
    replica.run(Array.from({ length: BATCH }, (_, at) => command(n + at)));
  }
}

function overheadPerKey({ table, slab }: StoreState): number {
  const slots = table.shards.reduce((sum, shard) => sum + shard.slots.byteLength, 0);
  const content = table.logicalBytes - 64 * table.keys;
  return (slots + slab.heldBytes + slab.bookkeepingBytes - content) / table.keys;
}

function randomPut(prng: Prng, low: number, high: number): Command {
  const value = new Uint8Array(low + nextBelow(prng, high - low));
  return { operation: 1, key: keyOf(nextBelow(prng, KEYS)), value };
}

/** Stores one record of each size, each in its own slab page, then removes them. */
function fragmentSlab(replica: Replica, sizes: number): void {
  const keys = Array.from({ length: sizes }, (_, n) => n);
  replica.run(keys.map((n) => ({ operation: 1, key: keyOf(n), value: new Uint8Array(32 * n) })));
  replica.run(keys.map((n) => ({ operation: 2, key: keyOf(n) })));
}

test('compaction runs regardless of how much space was free earlier', () => {
  const replica = Replica.formed({}, { regionBytes: 65_536 });
  fragmentSlab(replica, 60);
  const value = new Uint8Array(4_200);
  for (let n = 0; n < 300; n++) replica.run([{ operation: 1, key: keyOf(n), value }]);
  for (let n = 0; n < 300; n++) if (n % 5 > 0) replica.run([{ operation: 2, key: keyOf(n) }]);
  for (let n = 0; n < 50; n++) replica.run([{ operation: 2, key: keyOf(n + 1_000) }]);
  const { slab } = replica.state;
  expect(slab.freeUnits).toBeLessThan(2 * slab.usedUnits);
  checkWholeStore(replica.state);
});

test('a loop of fills and flushes does not outrun the freeing of old tables', () => {
  const replica = Replica.formed({}, { regionBytes: 1024 * 1024 });
  const fill = Array.from({ length: 200 }, (_, n) => {
    return { operation: OPERATION.PUT, key: keyOf(n), value: new Uint8Array(100) };
  });
  let most = 0;
  for (let n = 0; n < 100; n++) {
    replica.run([...fill, FLUSH]);
    most = Math.max(most, replica.state.retired.length);
  }
  expect(most).toBeLessThan(10);
});

/** Records of one size class, enough for long probe sequences in each shard. */
const MANY_RECORDS = Array.from({ length: 6_000 }, (_, n) => ({
  operation: OPERATION.PUT,
  key: keyOf(n),
  value: new Uint8Array(40),
}));

/** Frees all retired tables. Returns how many records compaction moved meanwhile. */
function freeRetired(replica: Replica): number {
  const { slab } = replica.state;
  const moveOne = slab.moveOne.bind(slab);
  let moves = 0;
  slab.moveOne = () => {
    const isMoved = moveOne();
    if (isMoved) moves++;
    return isMoved;
  };
  while (replica.state.retired.length > 0) replica.step({ kind: 'background', budget: 16 });
  return moves;
}

test('compaction keeps track of the records of a flushed table while it is freed', () => {
  const replica = Replica.formed({}, { regionBytes: 65_536 });
  replica.run(MANY_RECORDS);
  replica.one(FLUSH);
  expect(freeRetired(replica)).toBeGreaterThan(100);
  checkWholeStore(replica.state);
  expect(replica.state.slab.usedUnits).toBe(0);
});

test('compaction keeps track of the records of a snapshot while it loads', () => {
  const source = Replica.formed({}, { regionBytes: 65_536 });
  for (let n = 0; n < 2_000; n += BATCH) source.run(MANY_RECORDS.slice(n, n + BATCH));
  const snapshot = source.snapshot();
  const replica = Replica.formed({}, { regionBytes: 65_536 });
  replica.run(MANY_RECORDS);
  replica.one(FLUSH);
  const half = snapshot.length >> 1;
  replica.step({ kind: 'load-begin', rebuild: false });
  replica.step({ kind: 'load', bytes: snapshot.slice(0, half) });
  expect(freeRetired(replica)).toBeGreaterThan(100);
  replica.step({ kind: 'load', bytes: snapshot.slice(half) });
  expect(replica.step({ kind: 'load-end' }).failed).toBe(null);
  expect(replica.state.table.keys).toBe(2_000);
  checkWholeStore(replica.state);
});

test('a key costs at most 64 bytes beyond key and value, before and after sizes shift', () => {
  const prng = newPrng([9]);
  const replica = Replica.formed({}, { regionBytes: 16 * 1024 * 1024 });
  write(replica, KEYS, (n) => ({ operation: 1, key: keyOf(n), value: new Uint8Array(100) }));
  expect(overheadPerKey(replica.state)).toBeLessThan(64);
  write(replica, KEYS / 2, () => randomPut(prng, 20, 320));
  expect(overheadPerKey(replica.state)).toBeLessThan(64);
  write(replica, KEYS / 2, () => randomPut(prng, 10, 60));
  expect(overheadPerKey(replica.state)).toBeLessThan(64);
  checkWholeStore(replica.state);
});
