/** Tests the slab against a shadow copy of its allocations. */
import { expect, test } from 'vitest';
import { putU32 } from '../../../base/bytes.ts';
import { newPrng, nextBelow } from '../../../base/prng.ts';
import { nextChance } from '../../../base/testing/chance.ts';
import { Slab } from './slab.ts';

/** Allocates and frees at random. Fills each slot with its own byte and checks it when freed. */
class Shadow {
  readonly held: { address: number; units: number; mark: number }[] = [];
  readonly slab: Slab;
  #mark = 0;

  constructor(regionBytes: number) {
    this.slab = new Slab((bytes) => new Uint8Array(bytes), regionBytes);
  }

  take(units: number): void {
    const address = this.slab.allocate(units);
    this.#mark = (this.#mark + 1) % 128;
    const at = this.slab.offsetAt(address);
    this.slab.bytesAt(address).fill(this.#mark, at, at + units * 16);
    putU32(this.slab.bytesAt(address), at, 0x8000_0000);
    this.held.push({ address, units, mark: this.#mark });
  }

  give(index: number): void {
    const { address, units, mark } = this.held[index]!;
    this.expectIntact(address, units, mark);
    this.slab.free(address);
    this.held[index] = this.held.at(-1)!;
    this.held.pop();
  }

  expectIntact(address: number, units: number, mark: number): void {
    const at = this.slab.offsetAt(address);
    const bytes = this.slab.bytesAt(address).subarray(at + 4, at + units * 16);
    expect(bytes.every((byte) => byte === mark)).toBe(true);
  }
}

test.each([64 * 1024, 1024 * 1024])(
  'records never overlap in regions of %d bytes',
  (regionBytes) => {
    const prng = newPrng([regionBytes]);
    const shadow = new Shadow(regionBytes);
    for (let round = 0; round < 6000; round++) {
      // Phases that grow and phases that shrink, so that pages empty and runs merge.
      const grows = nextChance(prng, round % 2000 < 1200 ? 3 : 1, 4);
      const scale = [4, 20, 140, 600, 5000][nextBelow(prng, round % 40 === 0 ? 5 : 3)]!;
      if (grows) shadow.take(1 + nextBelow(prng, scale));
      else if (shadow.held.length > 0) shadow.give(nextBelow(prng, shadow.held.length));
      if (round % 500 === 0) shadow.slab.check();
    }
    while (shadow.held.length > 0) shadow.give(0);
    shadow.slab.check();
    expect(shadow.slab.usedUnits).toBe(0);
    expect(shadow.slab.freeUnits).toBe(0);
  },
);

test('a run longer than a region gets its own region and frees it', () => {
  const slab = new Slab((bytes) => new Uint8Array(bytes), 64 * 1024);
  const before = slab.allocate(3);
  const reserved = slab.blocks.reservedBytes;
  const long = slab.allocate((8 * 1024 * 1024) / 16);
  expect(slab.bytesAt(long).length).toBe(8 * 1024 * 1024);
  slab.free(long);
  expect(slab.blocks.reservedBytes).toBe(reserved);
  const again = slab.allocate((1024 * 1024) / 16);
  expect(slab.bytesAt(again).length).toBe(1024 * 1024);
  slab.free(again);
  slab.free(before);
  slab.check();
});

test('compaction leaves little wasted space after sizes change', () => {
  const prng = newPrng([5]);
  const shadow = new Shadow(1024 * 1024);
  for (let n = 0; n < 16_000; n++) shadow.take(9);
  // Free three of every four records. Without compaction the rest would pin every page.
  for (let n = 0; n < 12_000; n++) shadow.give(nextBelow(prng, shadow.held.length));
  const wasted = shadow.slab.freeUnits;
  const index = new Map(shadow.held.map((slot) => [slot.address, slot]));
  let moves = 0;
  while (shadow.slab.isFragmented() && shadow.slab.moveOne()) {
    const slot = index.get(shadow.slab.movedFrom)!;
    index.delete(slot.address);
    slot.address = shadow.slab.movedTo;
    index.set(slot.address, slot);
    shadow.slab.free(shadow.slab.movedFrom);
    moves++;
  }
  shadow.slab.check();
  expect(moves).toBeGreaterThan(500);
  expect(moves).toBeLessThan(5000);
  expect(shadow.slab.freeUnits).toBeLessThan(wasted / 2);
  for (const { address, units, mark } of shadow.held) shadow.expectIntact(address, units, mark);
});

test('a region size that is too small or not a power of two fails an assertion', () => {
  expect(() => new Slab((bytes) => new Uint8Array(bytes), 96 * 1024)).toThrow(/power of two/);
  expect(() => new Slab((bytes) => new Uint8Array(bytes), 32 * 1024)).toThrow(/out of range/);
});
