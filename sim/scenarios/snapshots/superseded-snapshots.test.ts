/** The leader takes snapshots faster than it can send one to a new store. */
import { expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { isVoter } from '../../../src/core/members.ts';
import { currentConfiguration } from '../../../src/core/raft/state.ts';
import { SNAPSHOT_SIZES } from '../../../src/core/snapshots/state.ts';
import { encodePut } from '../../workloads/entries/raw-commands.ts';
import { type Knobs, startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const KIB = 1024;
const KEYS = 300;

interface Pace {
  readonly count: number;
  readonly everyMs: number;
}

const FAST: Pace = { count: 4, everyMs: 4 };

/** Three nodes; all keys are written again and again. */
class Writing {
  readonly scenario: Scenario;
  written = 0;

  constructor(knobs: Knobs) {
    this.scenario = startScenario(3, knobs, { clients: 0 });
    this.scenario.request((client) => client.put('k', 'v'));
    while (this.written < KEYS) this.write(FAST);
  }

  write({ count, everyMs }: Pace): void {
    const { scenario } = this;
    for (let n = 0; n < count; n++) {
      const put = encodePut(`k${this.written++ % KEYS}`, new Uint8Array(KIB));
      scenario.propose(scenario.awaitLeader(), put);
    }
    scenario.pass(everyMs);
  }

  /** Wipes a node. Returns whether its new store votes within this many rounds of writes. */
  replaceWithin(rounds: number, pace: Pace): boolean {
    const { scenario } = this;
    const id = scenario.follower();
    scenario.cluster.wipe(nodeId(id));
    scenario.start(id);
    const isPromoted = (): boolean => {
      const { self } = scenario.state(id);
      const { raft } = scenario.state(scenario.awaitLeader()).groups[0]!;
      return self !== null && isVoter(currentConfiguration(raft), self);
    };
    const end = this.written + rounds * KEYS;
    while (!isPromoted() && this.written < end) this.write(pace);
    return isPromoted();
  }
}

test('a node sleeps between two slices of a snapshot', () => {
  const { scenario } = new Writing({ snapshotLogBytes: 16 * KIB });
  // Three nodes that poll for their next slice take more than a million events.
  expect(scenario.world.scheduler.events()).toBeLessThan(50_000);
});

test('a new store is promoted while writes continue', () => {
  const writing = new Writing({
    snapshotLogBytes: 16 * KIB,
    trailingBytesMax: 4 * KIB,
    hashMs: 100,
    snapshotSizes: { ...SNAPSHOT_SIZES, chunkBytesMax: KIB, windowBytesMax: KIB },
  });
  expect(writing.replaceWithin(10, FAST)).toBe(true);
});

test('a new store is promoted over a link with four times the write rate', () => {
  const writing = new Writing({
    segmentBytes: 32 * KIB,
    logDiskBytesMax: KEYS * KIB,
    snapshotLogBytes: 16 * KIB,
    trailingBytesMax: 4 * KIB,
    hashMs: 100,
    appendBytesMax: 4 * KIB,
    inflightBytesMax: 16 * KIB,
    snapshotSizes: { ...SNAPSHOT_SIZES, chunkBytesMax: 4 * KIB, windowBytesMax: 16 * KIB },
  });
  // One value per 10 ms goes to each of two followers. Several snapshots are taken per transfer.
  writing.scenario.world.config.net.peers.uplinkBytesPerMs = (4 * KIB) / 10;
  expect(writing.replaceWithin(5, { count: 1, everyMs: 10 })).toBe(true);
});
