/** Damage that one start has found is found by every later one, until it is repaired. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { newPrng, nextBelow, nextBetween, type Prng } from '../../../base/prng.ts';
import { nextChance } from '../../../base/testing/chance.ts';
import { segmentFile } from '../state.ts';
import { Bench, describe as describeGroups, entry, tinyConfig } from '../testing/bench.ts';
import { DROP_ALL, SECTOR_BYTES } from '../testing/crash-disk.ts';
import { BLOCK, FIRST, model, oneEntryABlock, supplyAll, zero } from '../testing/damage.ts';
import { nextRecords, randomCrash, releaseSome } from '../testing/script.ts';

/**
 * Three flushes were synced, and the third is corrupt. The fourth is larger than a block, and only
 * its first sector reached the disk. That header confirms the third flush.
 */
function confirmedByTornFlush(spoiltSector: number): Bench {
  const bench = oneEntryABlock(3);
  expect(bench.durable).toBe(3);
  bench.append(entry(0, 4, 1, 1200));
  bench.disk.rot(FIRST, zero(2 * BLOCK + spoiltSector * SECTOR_BYTES));
  let sectors = 0;
  bench.disk.crash({ sector: () => (sectors++ === 0 ? 1 : 0), name: () => true });
  return bench;
}

for (const [part, spoiltSector] of Object.entries({ header: 0, body: 1 })) {
  test(`damage that only a torn flush confirms is found at each start: a ${part}`, () => {
    const bench = confirmedByTornFlush(spoiltSector);
    bench.restart();
    const { damage } = bench.recovered!;
    expect(damage).toMatchObject({ isRepairable: spoiltSector > 0 });
    for (let starts = 0; starts < 3; starts++) {
      bench.disk.crash(DROP_ALL);
      bench.restart();
      expect(bench.recovered!.damage).toEqual(damage);
    }
  });
}

test('a power loss while the sync marker overwrites that flush leaves the backup marker', () => {
  const whole = confirmedByTornFlush(1);
  const bench = whole.fork();
  whole.restart();
  bench.step({ kind: 'open' });
  let writes = 0;
  while (writes < 2) {
    bench.complete();
    if (bench.disk.inFlight[0]!.submission.operation.kind === 'write') writes++;
  }
  bench.disk.crash({ sector: () => -1, name: () => true });
  bench.restart();
  expect(bench.recovered).toEqual(whole.recovered);
  expect(bench.state.end).toEqual(whole.state.end);
});

/** A log with flushes in flight, one bad sector, and a power loss. */
function faultyBench(prng: Prng): Bench {
  const config = tinyConfig({
    segmentBytes: BLOCK * nextBetween(prng, 2, 12),
    flushesInFlightMax: nextBetween(prng, 1, 3),
  });
  const bench = new Bench(config).open();
  for (let left = nextBetween(prng, 1, 40); left > 0; left--) {
    bench.append(...nextRecords(bench, prng, 2));
    if (nextChance(prng, 2, 3)) bench.settle();
    if (nextChance(prng, 1, 6)) releaseSome(bench, prng, 2);
  }
  bench.settle();
  for (let left = nextBetween(prng, 1, 3); left > 0; left--) {
    bench.append(...nextRecords(bench, prng, 2));
  }
  // Pick a recently synced flush, because headers inside the log confirm the older ones.
  const { sequence, offset } = bench.state.durableEnd;
  const sector = nextBetween(prng, 1, Math.min(24, offset / SECTOR_BYTES));
  bench.disk.rot(segmentFile(sequence), zero(offset - sector * SECTOR_BYTES));
  bench.disk.crash({
    sector: (versions) => (nextChance(prng, 3, 4) ? versions : 0),
    name: () => true,
  });
  return bench;
}

/** Completes some of the log's writes, then cuts the power again. */
function interruptStart(bench: Bench, prng: Prng): void {
  const isReading = ({
    submission: { operation },
  }: (typeof bench.disk.inFlight)[number]): boolean =>
    operation.kind === 'list' || operation.kind === 'read';
  while (bench.disk.inFlight.some(isReading)) bench.complete();
  for (let left = nextBelow(prng, 12); left > 0; left--) {
    if (bench.disk.inFlight.length > 0) bench.complete();
    else bench.step({ kind: 'tick' });
  }
  bench.disk.crash(randomCrash(prng));
}

/** Whether `found` is a prefix of the log that includes all durable records. */
function isWhole(bench: Bench, found: string): boolean {
  const all = bench.appended;
  for (let length = bench.durableLength(); length <= all.length; length++) {
    bench.appended = all.slice(0, length);
    if (model(bench) === found) return true;
  }
  bench.appended = all;
  return false;
}

test('damage before a torn tail survives interrupted starts, and is repaired', async () => {
  const verdicts = { harmless: 0, repaired: 0, lost: 0 };
  await fc.assert(
    fc.property(fc.nat(), (seed) => {
      const prng = newPrng([seed, 4, 9, 4]);
      const bench = faultyBench(prng);
      const whole = bench.fork();
      whole.restart();
      if (whole.recovered!.damage === null) {
        verdicts.harmless++;
        return;
      }
      const { isRepairable } = whole.recovered!.damage;
      for (let starts = nextBelow(prng, 5); starts > 0; starts--) {
        const short = new Bench(bench.config, bench.disk);
        short.step({ kind: 'open' });
        interruptStart(short, prng);
      }
      bench.restart();
      expect(bench.recovered!.damage).toMatchObject({ isRepairable });
      if (!isRepairable) {
        verdicts.lost++;
        return;
      }
      supplyAll(bench);
      interruptStart(bench, prng);
      bench.restart();
      supplyAll(bench);
      bench.runUntilIdle();
      const found = describeGroups(bench.repaired ?? bench.recovered!.groups);
      expect(isWhole(bench, found)).toBe(true);
      bench.disk.crash(DROP_ALL);
      bench.restart();
      expect(bench.recovered!.verdict).toBe('clean');
      expect(describeGroups(bench.recovered!.groups)).toBe(found);
      verdicts.repaired++;
    }),
    { seed: 20261122, numRuns: 150, examples: [[778452231], [1519245897]] },
  );
  expect(verdicts.repaired).toBeGreaterThan(5);
  expect(verdicts.lost).toBeGreaterThan(5);
});
