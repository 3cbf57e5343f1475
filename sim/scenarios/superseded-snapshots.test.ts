/** Snapshots that come faster than one of them gets to a new store. */
import { expect, test } from 'vitest';
import { asciiBytes } from '../../src/base/text.ts';
import { nodeId } from '../../src/base/units.ts';
import { encodeCommand } from '../../src/core/command.ts';
import { isVoter } from '../../src/core/members.ts';
import { currentConfiguration } from '../../src/core/raft/state.ts';
import { SNAPSHOT_SIZES } from '../../src/core/snapshots/state.ts';
import { OPERATION } from '../../src/core/types.ts';
import type { NodeKnobs } from '../run/config.ts';
import { startScenario } from './directed.ts';
import type { Scenario } from './scenario.ts';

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

  constructor(knobs: Partial<NodeKnobs>) {
    this.scenario = startScenario(3, knobs, { clients: 0 });
    this.scenario.request((client) => client.put('k', 'v'));
    while (this.written < KEYS) this.write(FAST);
  }

  write({ count, everyMs }: Pace): void {
    const { scenario } = this;
    for (let n = 0; n < count; n++) {
      const key = asciiBytes(`k${this.written++ % KEYS}`);
      const value = new Uint8Array(KIB);
      scenario.propose(
        scenario.awaitLeader(),
        encodeCommand({ operation: OPERATION.PUT, key, value }),
      );
    }
    scenario.pass(everyMs);
  }

  /** A node loses its store; whether the new one has its vote before all is written so often. */
  replaceWithin(rounds: number, pace: Pace): boolean {
    const { scenario } = this;
    const id = scenario.follower();
    scenario.cluster.wipe(nodeId(id));
    scenario.start(id);
    const isSeated = (): boolean => {
      const { self } = scenario.state(id);
      const { raft } = scenario.state(scenario.awaitLeader()).groups[0]!;
      return self !== null && isVoter(currentConfiguration(raft), self);
    };
    const end = this.written + rounds * KEYS;
    while (!isSeated() && this.written < end) this.write(pace);
    return isSeated();
  }
}

test('a new store gets its vote while everybody writes on', () => {
  const writing = new Writing({
    snapshotLogBytes: 16 * KIB,
    trailingBytesMax: 4 * KIB,
    hashMs: 100,
    snapshotSizes: { ...SNAPSHOT_SIZES, chunkBytesMax: KIB, windowBytesMax: KIB },
  });
  expect(writing.replaceWithin(10, FAST)).toBe(true);
});

test('… over a link that carries four times as much as they write', () => {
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
  // One value in 10 ms, to each of two. Meanwhile several snapshots are taken for each that arrives.
  writing.scenario.world.config.net.peers.uplinkBytesPerMs = (4 * KIB) / 10;
  expect(writing.replaceWithin(5, { count: 1, everyMs: 10 })).toBe(true);
});
