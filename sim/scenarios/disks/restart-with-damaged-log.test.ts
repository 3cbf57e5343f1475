/** A node finds its log damaged, and restarts before a peer can help. */

import { expect, test } from 'vitest';
import { ENTRY_HEADER_BYTES } from '../../../src/core/entry.ts';
import { lastIndex } from '../../../src/core/raft/log.ts';
import { FLUSH_HEADER_BYTES } from '../../../src/core/wal/flush.ts';
import { encodeFlush } from '../../../src/core/wal/payload.ts';
import type { WalState } from '../../../src/core/wal/state.ts';
import { tailOf } from '../../../src/core/wal/state.ts';
import { entriesOf } from '../../check/online/whole-log.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

/** A cluster whose last write is in every log, with no later flush to confirm it. */
function written(nodes: number): Scenario {
  const scenario = startScenario(nodes, { idleMarkMs: 3_600_000 }, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  const isDurable = (): boolean =>
    scenario.cluster.running().every(({ state: { groups } }) => {
      const { log, durableIndex } = groups[0]!.raft;
      return (
        lastIndex(log) === scenario.log(scenario.leader()!).lastIndex &&
        durableIndex === lastIndex(log)
      );
    });
  scenario.until(isDurable);
  return scenario;
}

/**
 * Power fails during the next flush, and only its header reaches the disk. Nothing else shows that
 * the last entry was durable. That entry also has a bad sector.
 */
function damageLastEntry(scenario: Scenario, id: number): void {
  const { wal, groups } = scenario.state(id);
  const { file, at } = scenario.locate(id, entriesOf(groups[0]!.raft.log).at(-1)!);
  const header = nextFlush(wal!);
  const [tail] = scenario.files(id, tailOf(wal!)!.file);
  scenario.powerOff(id);
  file.damage(at + ENTRY_HEADER_BYTES, 8, (bytes) => bytes.fill(0xee));
  tail!.file.damage(wal!.end.offset, header.length, (bytes) => bytes.set(header));
}

function nextFlush({ config, end, durableEnd, claimedFirstLive, ordinal }: WalState): Uint8Array {
  const header = {
    count: 1,
    position: end,
    previousEnd: end,
    durableThrough: durableEnd,
    firstLive: claimedFirstLive,
    ordinal,
    payloadBytes: 800,
    groupCount: 1,
  };
  return encodeFlush(config.storeId, header, [])[0]!.subarray(0, FLUSH_HEADER_BYTES);
}

test('a single node refuses its damaged log at every start', () => {
  const scenario = written(1);
  damageLastEntry(scenario, 1);
  for (let starts = 1; starts <= 3; starts++) {
    scenario.start(1);
    scenario.expectsFailures = true;
    scenario.until(() => scenario.failures.length === starts, { ms: 5_000 });
    expect(scenario.failures.at(-1)!.message).toMatch(
      /WAL_DAMAGED lost: 1 entries; there is no peer/,
    );
  }
});

test('a follower that starts twice with a damaged log gets its entries back', () => {
  const scenario = written(3);
  const id = scenario.follower();
  const store = scenario.store(id);
  damageLastEntry(scenario, id);
  scenario.isolate(id);
  for (let starts = 0; starts < 2; starts++) {
    scenario.start(id);
    scenario.until(() => scenario.state(id).phase === 'repairing', { ms: 5_000 });
    expect(scenario.state(id).wal!.damage!.missing).toHaveLength(1);
    scenario.powerOff(id);
  }
  scenario.start(id);
  scenario.heal();
  scenario.converge();
  expect(scenario.store(id)).toBe(store);
  expect(scenario.read('k')).toBe('v');
});
