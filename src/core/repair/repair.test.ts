import { describe, expect, test } from 'vitest';
import { groupId, logIndex, millis, nodeId, term } from '../../base/units.ts';
import type { MissingEntry } from '../types.ts';
import { WANTED_MAX } from './codec.ts';
import type { RepairConfig, RepairEvent, RepairOut } from './state.ts';
import { newRepairOut } from './state.ts';
import { repair } from './step.ts';

const missing = (count: number): MissingEntry[] =>
  Array.from({ length: count }, (_, at) => ({
    group: groupId(0),
    index: logIndex(at + 1),
    term: term(1),
    bodyCrc: at,
  }));

class Bench {
  readonly state;
  now = 0;

  constructor(config: Partial<RepairConfig> = {}) {
    this.state = repair.init({
      peers: [nodeId(2), nodeId(3)],
      nonce: 77,
      askMs: 100,
      failedRoundsMax: 3,
      timeoutMs: 10_000,
      missing: missing(2),
      isRepairable: true,
      ...config,
    });
  }

  step(event: RepairEvent): RepairOut {
    const out = newRepairOut();
    repair.step(this.state, event, millis(this.now), out);
    repair.check(this.state);
    return out;
  }

  /** Runs the next round of requests. */
  round(): RepairOut {
    this.now = Math.max(this.now, repair.deadline(this.state));
    return this.step({ kind: 'tick' });
  }

  approve(group: number, groupCount: number, nonce = 77): boolean {
    return this.step({ kind: 'discard-approval', group: groupId(group), nonce, groupCount })
      .isDiscardApproved;
  }
}

describe('missing entries with known headers', () => {
  test('are requested from one peer after another', () => {
    const bench = new Bench();
    const asked = [1, 2, 3].map(() => bench.round().ask);
    expect(asked.map((ask) => ask!.peer)).toEqual([2, 3, 2]);
    expect(asked[0]!.wanted).toEqual(missing(2));
  });

  test('are requested in bounded batches', () => {
    const bench = new Bench({ missing: missing(WANTED_MAX + 5) });
    expect(bench.round().ask!.wanted.length).toBe(WANTED_MAX);
  });

  test('are no longer requested once all have arrived', () => {
    const bench = new Bench();
    bench.round();
    bench.step({ kind: 'supplied', missing: [] });
    expect(repair.deadline(bench.state)).toBe(Number.POSITIVE_INFINITY);
    expect(bench.approve(0, 1)).toBe(false);
  });

  test('that do not arrive for several rounds also trigger a discard request', () => {
    const bench = new Bench();
    const requests = [1, 2, 3, 4].map(() => bench.round().discardRequests.length);
    expect(requests).toEqual([0, 0, 0, 2]);
  });

  test('that arrive postpone the discard request', () => {
    const bench = new Bench();
    for (let left = 3; left > 0; left--) bench.round();
    bench.step({ kind: 'supplied', missing: missing(1) });
    expect(bench.round().discardRequests).toEqual([]);
    expect(bench.approve(0, 1)).toBe(false);
  });
});

describe('a store that cannot identify all that it lost', () => {
  const requestingDiscard = (): Bench => {
    const bench = new Bench({ isRepairable: false, missing: [] });
    const { ask, discardRequests } = bench.round();
    expect(ask).toBe(null);
    expect(discardRequests).toEqual([2, 3]);
    return bench;
  };

  test('may be discarded when every group approves', () => {
    const bench = requestingDiscard();
    expect(bench.approve(1, 2)).toBe(false);
    expect(bench.approve(1, 2)).toBe(false);
    expect(bench.approve(0, 2)).toBe(true);
  });

  test('ignores an approval that is stale or meant for an earlier boot', () => {
    const bench = requestingDiscard();
    expect(bench.approve(0, 1, 76)).toBe(false);
    expect(bench.approve(1, 2)).toBe(false);
    bench.now += 801;
    expect(bench.approve(0, 2)).toBe(false);
    expect(bench.approve(1, 2)).toBe(true);
  });

  test('is reported as discardable only once', () => {
    const bench = requestingDiscard();
    expect(bench.approve(0, 1)).toBe(true);
    expect(bench.approve(0, 1)).toBe(false);
    expect(repair.deadline(bench.state)).toBe(Number.POSITIVE_INFINITY);
  });
});

describe('a node that cannot be repaired', () => {
  test('fails at once if it has no peer, and reports what is lost', () => {
    const { failed } = new Bench({ peers: [] }).round();
    expect(failed?.code).toBe('WAL_DAMAGED');
    expect(failed?.detail).toMatch(/2 entries; there is no peer/);
  });

  test('fails after its timeout, counted from the last entry received', () => {
    const bench = new Bench({ timeoutMs: 1_000 });
    bench.round();
    bench.now = 900;
    bench.step({ kind: 'supplied', missing: missing(1) });
    for (bench.now = 1_000; bench.now < 1_900; bench.now += 100) {
      expect(bench.step({ kind: 'tick' }).failed).toBe(null);
    }
    expect(bench.step({ kind: 'tick' }).failed?.detail).toMatch(/1 entries; no peer could/);
  });
});
