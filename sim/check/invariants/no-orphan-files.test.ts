import { expect, test } from 'vitest';
import type { NodeState } from '../../../src/node/state.ts';
import { checkNoOrphanFiles } from './no-orphan-files.ts';

const WRITER = { tempFile: null, isBusy: false, mayHaveFile: false };

/** A node with one WAL segment and one group with one snapshot. */
function newNode(pending: readonly object[] = []): NodeState {
  const files = {
    config: { group: 0 },
    phase: 'open',
    files: [{ name: 'snapshot-0-0000000000000007.snapshot' }],
    removals: [],
    own: { ...WRITER, file: 'snapshot-0.tmp' },
    incoming: { ...WRITER, file: 'snapshot-0-incoming.tmp' },
  };
  const wal = {
    phase: 'ready',
    preallocation: null,
    pending: new Map(pending.entries()),
    segments: [{ file: 'wal-0000000000000003.segment' }],
    spare: null,
    pinned: [],
    free: [],
  };
  const groups = [{ id: 0, files }];
  return { config: { id: 1 }, phase: 'serving', wal, groups } as unknown as NodeState;
}

const KNOWN = ['identity', 'snapshot-0-0000000000000007.snapshot', 'wal-0000000000000003.segment'];

function runCheck(node: NodeState, ...more: readonly string[]): void {
  checkNoOrphanFiles(
    node,
    [...KNOWN, ...more].map((name) => ({ name, bytes: 1 })),
  );
}

test('a node knows every file of its log and of its snapshots', () => {
  expect(() => runCheck(newNode())).not.toThrow();
  for (const left of [
    'wal-0000000000000002.segment',
    'wal-0000000000000002.free',
    'wal-next.tmp',
    'snapshot-0-0000000000000003.snapshot',
    'snapshot-0.tmp',
  ]) {
    expect(() => runCheck(newNode(), left)).toThrow(`left ${left} on its disk`);
  }
});

test('allows a segment that is being removed and snapshots of a group not yet joined', () => {
  runCheck(newNode([{ kind: 'removal' }]), 'wal-0000000000000002.segment');
  runCheck(newNode(), 'snapshot-1-0000000000000003.snapshot');
});
