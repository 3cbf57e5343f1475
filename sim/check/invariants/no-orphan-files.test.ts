import { expect, test } from 'vitest';
import type { NodeState } from '../../../src/node/state.ts';
import { checkLitter } from './no-orphan-files.ts';

const LANE = { landing: null, isBusy: false, isLittered: false };

/** Whose log is in one segment, and whose only group has one snapshot. */
function newNode(pending: readonly object[] = []): NodeState {
  const files = {
    config: { group: 0 },
    phase: 'open',
    files: [{ name: 'snapshot-0-0000000000000007.snapshot' }],
    removals: [],
    own: { ...LANE, file: 'snapshot-0.tmp' },
    incoming: { ...LANE, file: 'snapshot-0-incoming.tmp' },
  };
  const wal = {
    phase: 'ready',
    making: null,
    pending: new Map(pending.entries()),
    segments: [{ file: 'wal-0000000000000003.segment' }],
    spare: null,
  };
  const groups = [{ id: 0, files }];
  return { config: { id: 1 }, phase: 'serving', wal, groups } as unknown as NodeState;
}

const KNOWN = ['identity', 'snapshot-0-0000000000000007.snapshot', 'wal-0000000000000003.segment'];

function look(node: NodeState, ...more: readonly string[]): void {
  checkLitter(
    node,
    [...KNOWN, ...more].map((name) => ({ name, bytes: 1 })),
  );
}

test('a node knows every file of its log and of its snapshots', () => {
  expect(() => look(newNode())).not.toThrow();
  for (const left of [
    'wal-0000000000000002.segment',
    'wal-next.tmp',
    'snapshot-0-0000000000000003.snapshot',
    'snapshot-0.tmp',
  ]) {
    expect(() => look(newNode(), left)).toThrow(`left ${left} on its disk`);
  }
});

test('a segment may be there until the disk has removed it, and snapshots of a group that is still to come', () => {
  look(newNode([{ kind: 'removal' }]), 'wal-0000000000000002.segment');
  look(newNode(), 'snapshot-1-0000000000000003.snapshot');
});
