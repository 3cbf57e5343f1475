/** Bugs in repair and state hashes. */
import { mutantsOf } from './mutant.ts';

export const REPAIR_MUTANTS = mutantsOf('cluster', [
  {
    id: 'R03',
    tier: 2,
    violates: ['DUR', 'LC', 'ES'],
    note: "one group's approval is enough to discard a store with several groups",
    edits: [
      {
        file: 'src/core/repair/step.ts',
        find: 'for (let id = 0; id < state.groupCount; id++) {',
        replace: 'for (const id of [group]) {',
      },
    ],
  },
  {
    id: 'R09',
    tier: 2,
    violates: ['SMS', 'LIN'],
    also: ['liveness'],
    note: 'a replica keeps serving after it learns that its state has diverged',
    edits: [
      {
        file: 'src/node/repair/hash-checks.ts',
        find: '  if (out.minority === null) return;\n',
        replace: '  if (out.minority === null || group.raft.appliedIndex > 0) return;\n',
      },
    ],
  },
  {
    id: 'R10',
    tier: 2,
    violates: ['SMS', 'LIN', 'DUR'],
    also: ['index-order'],
    note: 'a group applies entries while its state is being rebuilt',
    edits: [
      {
        file: 'src/node/apply.ts',
        find: '  if (group.rebuild !== null) return false;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'R57',
    tier: 'directed',
    violates: ['SMS', 'LIN'],
    note: 'a snapshot replaces the log before a majority has confirmed its state',
    edits: [
      {
        file: 'src/node/snapshots/confirmation.ts',
        find: 'isConfirmed(hashes, confirmation.chain)) return true;',
        replace: 'confirmation.chain.index > 0) return true;',
      },
    ],
  },
  {
    id: 'X80',
    tier: 'directed',
    violates: ['LIVE'],
    note: 'a rebuilding node keeps requesting a snapshot that its log has moved past',
    edits: [
      {
        file: 'src/node/repair/rebuild.ts',
        find: 'minIndex: logIndex(0) };',
        replace: 'minIndex: group.raft.snapshotIndex };',
      },
      {
        file: 'src/node/repair/rebuild.ts',
        find: 'logIndex(Math.max(raft.snapshotIndex, rebuild?.minIndex ?? 0));',
        replace: 'logIndex(rebuild?.minIndex ?? raft.snapshotIndex);',
      },
    ],
  },
  {
    id: 'X81',
    tier: 'directed',
    violates: ['SMS', 'LIN'],
    note: 'a snapshot with a disputed state stops waiting for a majority at the usual timeout',
    edits: [
      {
        file: 'src/node/snapshots/confirmation.ts',
        find: '  return hashes.disputedIndex === 0 && node.now >= confirmation.waitUntil;\n',
        replace: '  return node.now >= confirmation.waitUntil;\n',
      },
    ],
  },
  {
    id: 'R01',
    tier: 'directed',
    violates: ['LM', 'LC', 'DUR', 'SMS'],
    note: "a lost entry is repaired with a peer's entry of another term",
    edits: [
      {
        file: 'src/core/wal/recovery/repair.ts',
        find: '  if (isSameEntry(entry.bytes!, bytes))',
        replace: '  if (bytes.length > 0)',
      },
      {
        file: 'src/core/wal/recovery/repair.ts',
        find: 'entry.term === wanted.term ? entry : null',
        replace: 'entry',
      },
      {
        file: 'src/node/repair/supply.ts',
        find: 'header?.term !== missing.term || header.bodyCrc !== missing.bodyCrc',
        replace: 'header === null',
      },
    ],
  },
  {
    id: 'R05',
    tier: 'directed',
    violates: ['DUR', 'LC'],
    note: 'a leader approves a discard without recent contact to a quorum',
    edits: [
      {
        file: 'src/node/repair/discard-requests.ts',
        find: 'return (findProgress(leading, member)?.ackedRound ?? 0) >= round;',
        replace: 'return (findProgress(leading, member)?.ackedRound ?? 0) <= round + 1e9;',
      },
    ],
  },
  {
    id: 'BACK1',
    tier: 1,
    violates: ['LIVE'],
    note: 'a node ignores the proof that its disk was put back to an earlier copy',
    edits: [
      {
        file: 'src/node/repair/set-back.ts',
        find: '  if (!isSetBack) return;\n',
        replace: '  if (!isSetBack || node.nonce > 0) return;\n',
      },
    ],
  },
  {
    id: 'BACK2',
    tier: 'directed',
    violates: ['LIVE'],
    note: 'a leader takes every rejection of an acknowledged entry for a late one',
    edits: [
      {
        file: 'src/core/raft/replies.ts',
        find: '  return reply.round > progress.matchRound;\n',
        replace: '  return false;\n',
      },
    ],
  },
  {
    id: 'BACK3',
    tier: 'directed',
    violates: ['AVAIL'],
    also: ['monotonic'],
    note: 'a leader takes a late rejection for a loss of synced entries',
    edits: [
      {
        file: 'src/core/raft/replies.ts',
        find: '  return reply.round > progress.matchRound;\n',
        replace: '  return true;\n',
      },
    ],
  },
  {
    id: 'BACK4',
    tier: 'directed',
    violates: ['LIVE'],
    note: 'a store that was set back hides its loss by writing more',
    edits: [
      {
        file: 'src/node/repair/set-back.ts',
        find: 'nonce === known.nonce ? synced : found;',
        replace: 'synced;',
      },
    ],
  },
  {
    id: 'BACK5',
    tier: 'directed',
    violates: ['LIVE', 'LC'],
    note: 'a restart makes a node forget that its store was set back',
    edits: [
      {
        file: 'src/node/lifecycle/boot.ts',
        find: '  if (isSetBack) {\n',
        replace: '  if (isSetBack && node.nonce < 0) {\n',
      },
    ],
  },
]);
