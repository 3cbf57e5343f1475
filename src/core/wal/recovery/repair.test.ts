/** A damaged log is repaired with entries from peers, or reports that it cannot be. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { newPrng, nextBelow, nextBetween, type Prng } from '../../../base/prng.ts';
import {
  Bench,
  describe as describeGroups,
  entry,
  hardState,
  tinyConfig,
} from '../testing/bench.ts';
import { DROP_ALL, KEEP_ALL, SECTOR_BYTES } from '../testing/crash-disk.ts';
import { BLOCK, FIRST, model, oneEntryABlock, supplyAll, zero } from '../testing/damage.ts';
import { nextRecords, releaseSome } from '../testing/script.ts';

describe('repair', () => {
  test('missing entries from a peer repair the log', () => {
    const bench = oneEntryABlock(5);
    bench.append(hardState(0, 9, 2));
    bench.runUntilIdle();
    bench.disk.rot(FIRST, zero(2 * BLOCK + SECTOR_BYTES));
    bench.disk.rot(FIRST, zero(4 * BLOCK + SECTOR_BYTES));
    bench.disk.crash(DROP_ALL);
    bench.restart();
    expect(bench.recovered!.damage!.missing.map((it) => it.index)).toEqual([3, 5]);
    const wrong = entry(0, 3, 1, 608);
    const others = [entry(0, 3, 2, 600), wrong, entry(0, 5, 1, 600)];
    bench.step({
      kind: 'repair',
      entries: others.map((it) => ('bytes' in it ? it.bytes : never())),
    });
    expect(bench.state.phase).toBe('damaged');
    const right = entry(0, 3, 1, 600);
    bench.step({ kind: 'repair', entries: ['bytes' in right ? right.bytes : never()] });
    bench.runUntilIdle();
    expect(describeGroups(bench.repaired!)).toBe(model(bench));
    bench.append(entry(0, 6, 9));
    bench.runUntilIdle();
    bench.reopen(DROP_ALL);
    expect(bench.recovered!.verdict).toBe('clean');
  });
});

test('a repaired log is not damaged at the next start', () => {
  const bench = oneEntryABlock(3).runUntilIdle();
  bench.disk.rot(FIRST, zero(BLOCK + SECTOR_BYTES));
  bench.disk.crash(DROP_ALL);
  bench.restart();
  supplyAll(bench);
  while (bench.repaired === null) {
    if (bench.disk.inFlight.length > 0) bench.complete();
    else bench.step({ kind: 'tick' });
  }
  bench.reopen(DROP_ALL);
  expect(bench.recovered!.verdict).toBe('clean');
});

function never(): never {
  throw new Error('not an entry');
}

/** An idle log after a random history. */
function benchWithHistory(prng: Prng): Bench {
  const config = tinyConfig({
    segmentBytes: BLOCK * nextBetween(prng, 2, 12),
    flushesInFlightMax: nextBetween(prng, 1, 2),
  });
  const bench = new Bench(config).open();
  for (let left = nextBetween(prng, 1, 40); left > 0; left--) {
    bench.append(...nextRecords(bench, prng, 2));
    if (nextBelow(prng, 3) > 0) bench.settle();
    if (nextBelow(prng, 6) === 0) releaseSome(bench, prng, 2);
  }
  return bench.runUntilIdle();
}

function rotSomewhere(bench: Bench, prng: Prng): void {
  const files = bench.disk.list().filter(({ name }) => name.endsWith('segment'));
  const { name, bytes } = files[nextBelow(prng, files.length)]!;
  const at = nextBelow(prng, bytes);
  if (nextBelow(prng, 2) === 0) {
    bench.disk.rot(name, (file) => {
      file[at] = file[at]! ^ (1 << nextBelow(prng, 8));
    });
  } else bench.disk.rot(name, zero(at - (at % SECTOR_BYTES)));
}

describe('random damage in an idle log', () => {
  test('is harmless or reported, and a repair restores everything even if interrupted', async () => {
    const verdicts = { harmless: 0, repaired: 0, lost: 0 };
    await fc.assert(
      fc.property(fc.nat(), (seed) => {
        const prng = newPrng([seed, 4, 4, 4]);
        const bench = benchWithHistory(prng);
        for (let spots = nextBetween(prng, 1, 2); spots > 0; spots--) rotSomewhere(bench, prng);
        bench.disk.crash(DROP_ALL);
        bench.restart();
        const { damage, groups } = bench.recovered!;
        if (damage === null) {
          expect(describeGroups(groups)).toBe(model(bench));
          verdicts.harmless++;
        } else if (!damage.isRepairable) {
          verdicts.lost++;
        } else {
          supplyAll(bench);
          for (let left = nextBelow(prng, 12); left > 0; left--) {
            if (bench.disk.inFlight.length > 0) bench.complete();
          }
          bench.disk.crash(nextBelow(prng, 2) === 0 ? DROP_ALL : KEEP_ALL);
          bench.restart();
          supplyAll(bench);
          bench.runUntilIdle();
          const repaired = bench.repaired ?? bench.recovered!.groups;
          expect(describeGroups(repaired)).toBe(model(bench));
          bench.reopen(DROP_ALL);
          verdicts.repaired++;
        }
      }),
      { seed: 20261122, numRuns: 250 },
    );
    expect(verdicts.harmless).toBeGreaterThan(10);
    expect(verdicts.repaired).toBeGreaterThan(10);
    expect(verdicts.lost).toBeGreaterThan(5);
  });
});
