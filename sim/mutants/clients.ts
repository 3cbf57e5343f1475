/** Bugs in reads, sessions and the handling of requests. */
import { mutantsOf } from './mutant.ts';

export const CLIENT_MUTANTS = mutantsOf('cluster', [
  {
    id: 'C02',
    tier: 1,
    violates: ['LIN'],
    note: 'a new leader answers reads before it knows what is committed',
    edits: [
      {
        file: 'src/core/raft/reads.ts',
        find: 'const index = Math.max(state.commitIndex, leading.noopIndex, seen) as LogIndex;',
        replace: 'const index = Math.max(state.commitIndex, seen) as LogIndex;',
      },
    ],
  },
  {
    id: 'C03',
    tier: 1,
    violates: ['LIN'],
    note: 'any acknowledgement confirms a read, even one for an earlier message',
    edits: [
      {
        file: 'src/core/raft/replies.ts',
        find: 'progress.ackedRound = Math.max(progress.ackedRound, reply.round);',
        replace: 'progress.ackedRound = state.leading.round;',
      },
    ],
  },
  {
    id: 'C04',
    tier: 2,
    violates: ['LIN'],
    note: 'a leader that steps down answers its unconfirmed reads',
    edits: [
      {
        file: 'src/core/raft/step-down.ts',
        find: 'for (const read of state.leading.reads) out.readsRefused.push(read.id);',
        replace: `for (const { id, index } of state.leading.reads) {
      if (index <= state.appliedIndex) out.readsSafe.push({ id, index });
      else out.readsRefused.push(id);
    }`,
      },
    ],
  },
  {
    id: 'C05',
    tier: 1,
    violates: ['LIN'],
    note: 'a confirmed read does not wait until its read index is applied',
    edits: [
      {
        file: 'src/node/reads/leader-reads.ts',
        find: 'safe.length > 0 && safe[0]!.index <= store.appliedIndex;',
        replace: 'safe.length > 0;',
      },
    ],
  },
  {
    id: 'C06',
    tier: 2,
    violates: ['LIN'],
    note: 'a restarted node serves reads before it has applied its log again',
    edits: [
      {
        file: 'src/core/raft/reads.ts',
        find: 'const index = Math.max(state.commitIndex, leading.noopIndex, seen) as LogIndex;',
        replace: 'const index = state.snapshotIndex;',
      },
    ],
  },
  {
    id: 'C17',
    tier: 2,
    violates: ['LIN', 'DUR'],
    also: ['index-order'],
    note: 'a node shows a write to readers before it is durable there',
    edits: [
      {
        file: 'src/core/raft/commit.ts',
        find: 'const through = Math.min(state.commitIndex, state.durableIndex) as LogIndex;',
        replace:
          'const through = state.leading === null ? state.commitIndex : lastIndex(state.log);',
      },
    ],
  },
  {
    id: 'C18',
    tier: 2,
    violates: ['LIN'],
    note: 'a scan skips the key between two pages',
    edits: [
      {
        file: 'src/core/engine/transactions/listing.ts',
        find: '  if (rows.isTooLarge) return;\n',
        replace: '  while (!walk.isAtEnd && !walk.step());\n',
      },
    ],
  },
  {
    id: 'X25',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'a read waits for every voter, not for a quorum',
    edits: [
      {
        file: 'src/core/raft/lease.ts',
        find: '  return hasQuorum(\n    currentConfiguration(state),\n',
        replace: '  return currentConfiguration(state).voters.every(\n',
      },
    ],
  },
  {
    id: 'X40',
    tier: 'directed',
    violates: ['LIN'],
    note: 'a retry within a session is executed again',
    edits: [
      {
        file: 'src/core/apply/apply.ts',
        find: '  } else if (session.results.has(sequence)) {\n',
        replace: '  } else if (sequence < 0) {\n',
      },
    ],
  },
  {
    id: 'X43',
    tier: 'directed',
    violates: ['SMS'],
    note: 'a key with a renewed deadline still expires at the old one',
    edits: [
      {
        file: 'src/core/engine/transactions/key-writes.ts',
        find: 'draft.setDeadline(key, deadline);',
        replace: 'draft.setDeadline(key, Math.min(deadline, key.deadline));',
      },
    ],
  },
  {
    id: 'L114',
    tier: 'directed',
    violates: ['LIVE', 'AVAIL'],
    note: 'a confirmed read waits forever for its read index',
    edits: [
      {
        file: 'src/node/routing/timeouts.ts',
        find: 'round.since < before',
        replace: 'round.since < before - 1e15',
      },
    ],
  },
  {
    id: 'F118',
    tier: 'directed',
    violates: ['LIVE', 'AVAIL'],
    note: 'a re-elected leader queues new requests behind those for entries that it lost',
    edits: [
      {
        file: 'src/node/proposals/propose.ts',
        find: '  if ((group.proposals.waiting.at(-1)?.index ?? 0) >= index) group.proposals.isUnordered = true;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'F214',
    tier: 'directed',
    violates: ['LIN'],
    also: ['program-order'],
    note: 'requests after one with an unknown outcome continue as usual',
    edits: [
      {
        file: 'src/node/clients/connection-table.ts',
        find: 'for (let slot = from; slot < slots.tail; slot++) {',
        replace: 'for (let slot = from; slot <= from; slot++) {',
      },
    ],
  },
  {
    id: 'G218',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'a follower forwards all requests of a turn in one message of any size',
    edits: [
      {
        file: 'src/node/forwarding/stream.ts',
        find: '  if (isFull || bytes > ENTRY_BODY_BYTES_MAX) closeBatch(node, route);',
        replace: '  if (isFull) closeBatch(node, route);',
      },
    ],
  },
  {
    id: 'G219',
    tier: 'directed',
    violates: ['LIN'],
    note: 'a node answers stale reads from a lost or diverged state',
    edits: [
      {
        file: 'src/node/routing/dispatch.ts',
        find: `  const { rebuild, hashes } = group;
  if (rebuild !== null) return { code: rebuild.code, detail: rebuild.detail };`,
        replace: '  const { hashes } = group;',
      },
    ],
  },
  {
    id: 'Q101',
    tier: 'directed',
    violates: ['LIN'],
    note: 'a truncated write is reported as not applied, though other nodes may still hold it',
    edits: [
      {
        file: 'src/node/routing/timeouts.ts',
        find: 'const SWEEP_MS =',
        replace: `import { termAt } from '../../core/raft/log.ts';
const SWEEP_MS =`,
      },
      {
        file: 'src/node/routing/timeouts.ts',
        find: '  expireProposals(node, group, before);',
        replace: `  while (group.proposals.waiting.length > 0) {
    const { index, term } = group.proposals.waiting[0]!;
    if (termAt(group.raft.log, index) === term) break;
    const { writes, reads } = group.proposals.waiting.shift()!;
    refuse(node, writes, 'UNAVAILABLE');
    if (reads !== null) refuse(node, reads.rows, 'UNAVAILABLE');
  }
  expireProposals(node, group, before);`,
      },
    ],
  },
  {
    id: 'Q115',
    tier: 'directed',
    violates: ['LIVE'],
    note: 'a read after a truncated write is refused until the log is as long again',
    edits: [
      {
        file: 'src/core/raft/reads.ts',
        find: '  const seen = Math.min(read.minIndex, lastIndex(state.log));\n',
        replace: `  const seen = read.minIndex;
  if (seen > lastIndex(state.log)) {
    out.readsRefused.push(read.id);
    return;
  }
`,
      },
    ],
  },
  {
    id: 'G220',
    tier: 'directed',
    violates: [],
    also: ['memory-bound'],
    note: 'a refused entry keeps its part of the buffer that it shares with accepted ones',
    edits: [
      {
        file: 'src/node/proposals/propose.ts',
        find: '    group.batch.writes.discard(bytes);\n',
        replace: '',
      },
    ],
  },
  {
    id: 'Q215',
    tier: 'directed',
    violates: ['LIN'],
    also: ['state-machine-safety', 'sessions'],
    note: 'the retry of a swap that failed on a large value is reported as applied',
    edits: [
      {
        file: 'src/core/apply/apply.ts',
        find: `  status === STATUS.CONDITION_FAILED
    ? STATUS.CONDITION_FAILED_VALUE_DROPPED
    : STATUS.APPLIED_RESULT_DROPPED;`,
        replace: '  status === 255 ? status : STATUS.APPLIED_RESULT_DROPPED;',
      },
    ],
  },
]);
