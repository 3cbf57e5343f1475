import { describe, expect, test } from 'vitest';
import type { NodeState } from '../../../src/node/state.ts';
import { checkWalReleased, LogRetentionCheck } from './log-compaction.ts';

describe('the WAL', () => {
  const nodeWith = (releasedIndex: number, marks: readonly object[] = []): NodeState =>
    ({
      config: { id: 1 },
      phase: 'serving',
      groups: [{ id: 2, raft: { snapshotIndex: 7 }, unsynced: { marks } }],
      wal: { ledger: { groups: new Map([[2, { releasedIndex }]]) } },
      walEvents: [],
    }) as unknown as NodeState;

  test('is released once the mark of its snapshot is durable', () => {
    expect(() => checkWalReleased(nodeWith(7))).not.toThrow();
    expect(() => checkWalReleased(nodeWith(3, [{ index: 7 }]))).not.toThrow();
    expect(() => checkWalReleased(nodeWith(3))).toThrow('keeps the log of group 2 after 3');
  });
});

describe('the log in memory', () => {
  const ENTRY = new Uint8Array(100);

  /** A log of 20 entries, compacted to `baseIndex`, whose snapshot moves from 8 to 18. */
  function shorten(baseIndex: number, contentBytes = 0, snapshotLogEntries = 1_000): () => void {
    const log = { baseIndex: 0, unloadedIndex: 0, entries: new Array(20).fill(ENTRY) };
    const raft = { snapshotIndex: 8, log, config: { trailingEntries: 2 } };
    const store = { tables: [{ logicalBytes: contentBytes }] };
    const config = { logDiskBytesMax: 1_200, snapshotLogEntries, entryScaleBytes: 2_000 };
    const node = { config, groups: [{ raft, store }] } as unknown as NodeState;
    const check = new LogRetentionCheck();
    check.afterTurn(node);
    raft.snapshotIndex = 18;
    raft.log = { baseIndex, unloadedIndex: baseIndex, entries: log.entries.slice(baseIndex) };
    // Content that the turn removed still existed when the snapshot was taken.
    store.tables[0]!.logicalBytes = 0;
    return () => check.afterTurn(node);
  }

  test('keeps the entries since the previous snapshot, or as many as the bounds allow', () => {
    for (const baseIndex of [18, 16, 8, 6]) expect(shorten(baseIndex)).not.toThrow();
    expect(shorten(5)).toThrow('the log begins at 5, its snapshot at 18');
    expect(shorten(5, 1_300)).not.toThrow();
    expect(shorten(6, 0, 5)).toThrow('the log begins at 6');
    expect(shorten(6, 2_400, 5)).not.toThrow();
  });
});
