import { describe, expect, test } from 'vitest';
import { decodeUtf8 } from '../../base/text.ts';
import type { NodeId } from '../../base/units.ts';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import { luaEngine } from '../../lua/index.ts';
import { NODE_DEFAULTS } from '../../node/config.ts';
import { openMemory } from '../memory/open.ts';
import { ManualClock } from '../testing/manual-clock.ts';
import type { Model } from './cluster.ts';
import { ScratchLoad } from './load.ts';
import { ScratchReader } from './ports.ts';
import { REPEATS, SLICE_MS, SPARE_BYTES_MIN, WARM_WRITES, WarmUp } from './warm-up.ts';

const forbidden = (): never => {
  throw new Error('the warm-up has used a port of the real node');
};

/** The real node's settings would refuse every write. */
function modelOf(ids: readonly number[], stopwatch = (): number => 0): Model {
  const config = {
    ...NODE_DEFAULTS,
    id: ids[0] as NodeId,
    ids: ids as readonly NodeId[],
    addresses: new Map(),
    settings: { ...DEFAULT_SETTINGS, awaitsRestore: true, quotaBytes: 1, groupCount: 4 },
  };
  const reader = new Proxy(new ScratchReader(), { get: forbidden });
  const scripts = { engine: luaEngine(), log: forbidden };
  return {
    config,
    ports: { memory: openMemory(null), scripts, stemmers: forbidden, reader },
    stopwatch,
  };
}

describe('the scratch load', () => {
  test.each([
    { ids: [7], nodes: 1, repeats: REPEATS },
    { ids: [2, 4, 6, 8, 10], nodes: 2, repeats: 20 },
  ])('runs on $nodes scratch nodes without an error reply', ({ ids, nodes, repeats }) => {
    const errors: string[] = [];
    let replies = 0;
    const load = new ScratchLoad(modelOf(ids), (_, bytes) => {
      replies++;
      errors.push(...(decodeUtf8(bytes).match(/^-[A-Z]+ .*/gm) ?? []));
    });
    for (const _ of load.run(repeats)) {
      const isPaused = load.cluster.nodes.some(({ state }) => state.pausedJob !== null);
      if (isPaused) errors.push('a job is paused after a step');
    }
    expect(errors).toEqual([]);
    expect(replies).toBeGreaterThan(150 * repeats);
    expect(load.cluster.nodes).toHaveLength(nodes);
    for (const { state } of load.cluster.nodes) {
      expect(state.groups[0]!.store.appliedIndex).toBeGreaterThan(15 * repeats);
    }
  });
});

/** The scratch nodes read the stopwatch while they serve requests, so its readings show their work. */
function start(repeats: number, cpuShare = 1, spareBytes = SPARE_BYTES_MIN) {
  const timers = new ManualClock();
  const world = { isReady: true, isBusy: false, writes: 0, readings: 0, isBroken: false };
  const calls: unknown[] = [];
  let [workMs, events] = [0, 0];
  const stopwatch = (): number => {
    if (world.isBroken) throw new Error('a bug');
    return world.readings++;
  };
  // Each step of the scratch cluster takes half a slice.
  const now = (): number => {
    workMs += SLICE_MS / 2;
    return timers.now() + workMs;
  };
  const options = {
    model: modelOf([1], stopwatch),
    clock: { after: timers.after, now },
    collector: {
      collect: (done: () => void) => {
        calls.push('collect');
        done();
      },
      trim: () => void calls.push('trim'),
    },
    cpuMs: () => cpuShare * workMs,
    spareBytes: () => spareBytes,
    isReady: () => world.isReady,
    activity: () => (world.isBusy ? ++events : events),
    writes: () => world.writes,
    ended: (outcome: string) => void calls.push(outcome),
    failed: (error: unknown) => void calls.push(error),
  };
  const warmUp = new WarmUp(options, repeats);
  const worksIn = async (ms: number): Promise<boolean> => {
    const { readings } = world;
    await timers.pass(ms);
    return world.readings > readings;
  };
  return { warmUp, world, calls, worksIn };
}

describe('the warm-up', () => {
  test('waits until the node is ready, then ends and returns its memory', async () => {
    const { warmUp, world, calls, worksIn } = start(1);
    world.isReady = false;
    expect(await worksIn(10_000)).toBe(false);
    world.isReady = true;
    expect(await worksIn(10_000)).toBe(true);
    expect([warmUp.isOver, calls]).toEqual([true, ['complete', 'collect', 'trim']]);
  });

  test('begins no slice while the process has other work, and goes on afterwards', async () => {
    const { warmUp, world, worksIn } = start(REPEATS);
    expect(await worksIn(400)).toBe(true);
    world.isBusy = true;
    expect(await worksIn(10_000)).toBe(false);
    world.isBusy = false;
    expect(await worksIn(300)).toBe(true);
    warmUp.stop();
    expect(await worksIn(10_000)).toBe(false);
  });

  test('ends without a collection when clients have warmed the node up', async () => {
    const { warmUp, world, calls, worksIn } = start(REPEATS);
    expect(await worksIn(400)).toBe(true);
    Object.assign(world, { isBusy: true, writes: WARM_WRITES });
    expect(await worksIn(1000)).toBe(false);
    expect([warmUp.isOver, calls]).toEqual([true, ['not-needed']]);
  });

  test('ends on a machine that has no CPU to spare', async () => {
    const [starved, shared] = [start(REPEATS, 0.1), start(REPEATS, 0.5)];
    for (const { worksIn } of [starved, shared]) await worksIn(350);
    expect([await starved.worksIn(10), await shared.worksIn(10)]).toEqual([false, true]);
    expect([starved.calls, shared.calls]).toEqual([['short-of-cpu', 'collect'], []]);
    for (const { warmUp } of [starved, shared]) warmUp.stop();
  });

  test('does not begin in a process that is near its memory limit', async () => {
    const { warmUp, calls, worksIn } = start(1, 1, SPARE_BYTES_MIN - 1);
    expect(await worksIn(10_000)).toBe(false);
    expect([warmUp.isOver, calls]).toEqual([true, ['short-of-memory']]);
  });

  test('reports an exception and ends', async () => {
    const { warmUp, world, calls, worksIn } = start(REPEATS);
    world.isBroken = true;
    await worksIn(10_000);
    expect([warmUp.isOver, calls]).toEqual([true, [new Error('a bug')]]);
  });
});
