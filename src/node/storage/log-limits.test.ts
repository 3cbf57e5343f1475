import { expect, test } from 'vitest';
import { logIndex, type Term } from '../../base/units.ts';
import { newLog } from '../../core/raft/log.ts';
import { NODE_DEFAULTS } from '../config.ts';
import type { Group } from '../group.ts';
import type { NodeState } from '../state.ts';
import { LogCredit } from './log-credit.ts';
import { isLogLong, replayBytesMax, snapshotWeight } from './log-limits.ts';

const MIB = 1024 * 1024;

/** Whether a snapshot is due, given the bytes applied and the bytes in flight. */
function isDue(newBytes: number, underWayBytes: number): boolean {
  const store = { appliedIndex: 20, tables: [], removals: { bytes: 0 } };
  const log = newLog(logIndex(10), 1 as Term);
  log.entries = [new Uint8Array(newBytes + underWayBytes)];
  const raft = { snapshotIndex: 10, log };
  const group = { raft, store, saving: { newBytes, logBytesAtStart: 0 } } as unknown as Group;
  const wal = { stats: { writtenBytes: 0 } };
  const held = { groups: [group], awake: [group], sleepers: { contentBytes: 0 } };
  const node = { config: NODE_DEFAULTS, ...held, wal, logCredit: new LogCredit() };
  return isLogLong(node as unknown as NodeState, group);
}

test('only applied entries make a snapshot due', () => {
  const { snapshotLogBytes } = NODE_DEFAULTS;
  expect(isDue(snapshotLogBytes, 0)).toBe(true);
  expect(isDue(snapshotLogBytes - 1, 0)).toBe(false);
  expect(isDue(MIB, 2 * snapshotLogBytes)).toBe(false);
});

test.each([
  [1, 64],
  [40, 80],
  [300, 96],
  [2048, 512],
])('%i MiB of content make a snapshot due after %i MiB of entries', (contentMib, dueMib) => {
  expect(replayBytesMax(NODE_DEFAULTS.snapshotLogBytes, contentMib * MIB)).toBe(dueMib * MIB);
});

test('with most values on disk, a snapshot is due when the log has reached its size', () => {
  const table = { logicalBytes: 40_000 * MIB, surplusBytes: -39_000 * MIB, coldBytes: 0 };
  const store = { tables: [table], removals: { bytes: 0 }, vacated: null };
  const weight = snapshotWeight(store as unknown as Group['store']);
  expect(replayBytesMax(NODE_DEFAULTS.snapshotLogBytes, weight)).toBe(1000 * MIB);
});
