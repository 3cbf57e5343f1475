import { describe, expect, test } from 'vitest';
import type { NodeState } from '../../../src/node/state.ts';
import { checkLetGo, ShortCheck } from './log-compaction.ts';

describe('the WAL', () => {
  const nodeWith = (releasedIndex: number, marks: readonly object[] = []): NodeState =>
    ({
      config: { id: 1 },
      phase: 'serving',
      groups: [{ id: 2, raft: { snapshotIndex: 7 }, marks }],
      wal: { ledger: { groups: new Map([[2, { releasedIndex }]]) } },
      walEvents: [],
    }) as unknown as NodeState;

  test('a log is let go once the mark of its snapshot is durable', () => {
    expect(() => checkLetGo(nodeWith(7))).not.toThrow();
    expect(() => checkLetGo(nodeWith(3, [{ index: 7 }]))).not.toThrow();
    expect(() => checkLetGo(nodeWith(3))).toThrow('keeps the log of group 2 behind 3');
  });
});

describe('the log in memory', () => {
  const ENTRY = new Uint8Array(100);

  /** A log of 20 entries whose snapshot was at 8, and is at 18 now; what is before `baseIndex` is gone. */
  function shorten(baseIndex: number, contentBytes = 0, snapshotLogEntries = 1_000): () => void {
    const log = { baseIndex: 0, entries: new Array(20).fill(ENTRY) };
    const raft = { snapshotIndex: 8, log, config: { trailingEntries: 2 } };
    const store = { table: { logicalBytes: contentBytes } };
    const config = { logDiskBytesMax: 1_200, snapshotLogEntries };
    const node = { config, groups: [{ raft, store }] } as unknown as NodeState;
    const check = new ShortCheck();
    check.afterTurn(node);
    raft.snapshotIndex = 18;
    raft.log = { baseIndex, entries: log.entries.slice(baseIndex) };
    // What the turn removed was there when the snapshot was taken.
    store.table.logicalBytes = 0;
    return () => check.afterTurn(node);
  }

  test('a snapshot leaves what follows the one before, or as much as the bounds allow', () => {
    for (const baseIndex of [18, 16, 8, 6]) expect(shorten(baseIndex)).not.toThrow();
    expect(shorten(5)).toThrow('the log begins at 5, its snapshot at 18');
    expect(shorten(5, 1_300)).not.toThrow();
    expect(shorten(6, 0, 5)).toThrow('the log begins at 6');
  });
});
