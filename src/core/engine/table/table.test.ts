/** Robin Hood order, probe sequences and iteration, with normal and adversarial hashes. */
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { crc32c } from '../../../base/crc32c.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { bytesOf, Replica, textOf } from '../../apply/testing/fixture.ts';
import { LeaseClock } from '../lease-clock.ts';
import { TableIterator } from './iterator.ts';
import { type KeyHash, tableHash } from './key-hash.ts';
import { newRecordView, readRecord, recordUnits, writeRecordHead } from './record.ts';
import { Slab } from './slab.ts';
import { Table } from './table.ts';

/** Uses the key's first bytes as its hash, so a test can choose the slot. */
class AimedHash implements KeyHash {
  high = 0;
  low = 0;

  hash(bytes: Uint8Array, from: number): void {
    // Two shards, four homes each, and a lower half that takes two values.
    const aim = bytes[from]!;
    this.high = ((aim & 1) * 0x0400_0000 + ((aim >>> 1) & 3) * 0x0100_0000) >>> 0;
    this.low = (aim >>> 3) & 1;
  }
}

class Tabled {
  readonly slab = new Slab((bytes) => new Uint8Array(bytes), 64 * 1024);
  readonly table: Table;
  readonly hash: KeyHash;

  constructor(hash: KeyHash) {
    this.hash = hash;
    this.table = new Table(this.slab, hash, new LeaseClock());
  }

  put(key: string, revision: number): void {
    const view = newRecordView();
    const bytes = bytesOf(key);
    this.table.locate(bytes, 0, bytes.length);
    const address = this.slab.allocate(recordUnits(bytes.length, 0, false));
    const region = this.slab.bytesAt(address);
    Object.assign(view, { keyBytes: bytes.length, revision, valueCrc: crc32c(bytes, 0, 0) });
    writeRecordHead(this.slab.blocks, address, view);
    region.set(bytes, view.keyAt);
    this.table.store(address);
  }

  has(key: string): boolean {
    return this.table.locate(bytesOf(key), 0, key.length);
  }

  remove(key: string): void {
    if (this.has(key)) this.table.remove();
  }

  order(key: string): string {
    this.hash.hash(bytesOf(key), 0, key.length);
    const words = [this.hash.high, this.hash.low];
    return words.map((word) => word.toString(16).padStart(8, '0')).join('') + key;
  }

  walked(high = 0, low = 0): string[] {
    const keys: string[] = [];
    const iterator = new TableIterator(this.table);
    const record = newRecordView();
    for (iterator.seek(high, low); iterator.address !== 0; iterator.next()) {
      readRecord(this.slab.bytesAt(iterator.address), this.slab.offsetAt(iterator.address), record);
      keys.push(textOf(record.bytes.subarray(record.keyAt, record.valueAt)));
    }
    return keys;
  }

  /** Every record is reached from its home without a gap. */
  checkPaths(): void {
    for (const shard of this.table.shards) {
      let used = 0;
      for (let slot = shard.usedFrom(0); slot < shard.length; slot = shard.usedFrom(slot + 1)) {
        used++;
        const home = shard.home(shard.slots[2 * slot]!);
        expect(slot).toBeGreaterThanOrEqual(home);
        for (let at = home; at < slot; at++) expect(shard.slots[2 * at + 1]).not.toBe(0);
      }
      expect(used).toBe(shard.count);
    }
  }
}

const HASHES: readonly [string, () => KeyHash][] = [
  ['wyhash', () => tableHash({ tableSeed: '00000000000000ff', hasOwnSecrets: true })],
  ['a chosen hash with full collisions', () => new AimedHash()],
];

test.each(HASHES)('with %s a table matches a set, ordered by hash and key', async (_, hash) => {
  const key = fc.tuple(fc.nat(15), fc.nat(9)).map(([aim, n]) => String.fromCharCode(aim) + n);
  const steps = fc.array(fc.tuple(fc.boolean(), key), { maxLength: 300, size: 'max' });
  await fc.assert(
    fc.property(steps, (changes) => {
      const tabled = new Tabled(hash());
      const model = new Set<string>();
      changes.forEach(([isPut, name], at) => {
        if (isPut) tabled.put(name, at);
        else tabled.remove(name);
        if (isPut) model.add(name);
        else model.delete(name);
      });
      tabled.checkPaths();
      const sorted = [...model].sort((left, right) =>
        tabled.order(left) < tabled.order(right) ? -1 : 1,
      );
      expect(tabled.walked()).toEqual(sorted);
      for (const name of model) expect(tabled.has(name)).toBe(true);
      expect(tabled.table.keys).toBe(model.size);
      tabled.slab.check();
    }),
    { seed: 3, numRuns: 40 },
  );
});

/** Under the published secrets, the hash ignores the eight bytes after these. */
const SECRET = '\xc9\xac\x2e\x96\x93\x4b\xb8\x8b';
const chosenName = (number: number): string => `${SECRET}${10_000_000 + number}the same ending.`;

test('an older cluster finds a key among thousands with its hash in a few steps', () => {
  const hash = tableHash({ tableSeed: '0123456789abcdef', hasOwnSecrets: false });
  const tabled = new Tabled(hash);
  for (let n = 0; n < 4096; n += 2) tabled.put(chosenName((n * 2731) % 4096), n);
  expect(tabled.table.shards.filter(({ count }) => count > 0)).toHaveLength(1);
  expect(tabled.walked()).toEqual(Array.from({ length: 2048 }, (_, n) => chosenName(2 * n)));
  const hashing = vi.spyOn(hash, 'hash');
  for (let n = 0; n < 4096; n += 41) {
    hashing.mockClear();
    expect(tabled.has(chosenName(n))).toBe(n % 2 === 0);
    expect(hashing.mock.calls.length).toBeLessThan(16);
  }
});

test('keys that arrive in the order of their hashes are placed without a walk over their cluster', () => {
  const tabled = new Tabled(HASHES[0]![1]());
  const names = Array.from({ length: 80_000 }, (_, n) => `${n}`);
  const sorted = names
    .map((name) => tabled.order(name))
    .filter((it) => it < '01')
    .sort();
  const keys = sorted.map((it) => it.slice(16));
  const bisecting = vi.spyOn(tabled.table.shards[0]!, 'bisect');
  for (const [at, key] of keys.entries()) if (at % 7 !== 0) tabled.put(key, 1);
  expect(bisecting.mock.calls.length).toBeGreaterThan(keys.length / 3);
  expect(keys.map((key) => tabled.has(key))).toEqual(keys.map((_, at) => at % 7 !== 0));
  for (const key of keys) tabled.put(key, 2);
  expect(tabled.walked()).toEqual(keys);
});

test('a test for a key does not depend on the key that was located last', () => {
  const tabled = new Tabled(new AimedHash());
  const [early, late] = ['\x00', '\x08'];
  for (const key of [`${early}a`, `${late}a`, `${late}b`]) tabled.put(key, 1);
  tabled.has(`${early}a`);
  expect(tabled.table.contains(bytesOf(`${late}b`))).toBe(true);
  expect(tabled.table.hashLow).toBe(0);
});

test('iteration from any hash starts at the first record not below it', () => {
  const tabled = new Tabled(tableHash({ tableSeed: '1111111111111111', hasOwnSecrets: false }));
  for (let n = 0; n < 500; n++) tabled.put(`k${n}`, n);
  const all = tabled.walked();
  for (let n = 0; n < 500; n += 7) {
    tabled.hash.hash(bytesOf(all[n]!), 0, all[n]!.length);
    const { high, low } = tabled.hash;
    expect(tabled.walked(high, low)).toEqual(all.slice(n));
    if (low < 0xffff_ffff) expect(tabled.walked(high, low + 1)).toEqual(all.slice(n + 1));
  }
});

test('growing and shrinking a shard keeps every record', () => {
  const replica = Replica.formed();
  const { state } = replica;
  const keys = Array.from({ length: 3000 }, (_, n) => `key ${n}`);
  for (const key of keys) replica.one({ operation: 1, key: bytesOf(key), value: bytesOf('v') });
  const grown = state.table.shards.map((shard) => shard.capacity);
  for (const key of keys.slice(100)) replica.one({ operation: 2, key: bytesOf(key) });
  for (let turn = 0; turn < 128; turn++) replica.step({ kind: 'background', budget: 10 });
  checkWholeStore(state);
  expect(Math.max(...state.table.shards.map((shard) => shard.capacity))).toBeLessThan(
    Math.min(...grown),
  );
  for (const key of keys.slice(0, 100)) expect(replica.get(key).value).toBe('v');
});
