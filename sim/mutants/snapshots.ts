/** Bugs in taking, sending and installing snapshots. */
import { mutantsOf } from './mutant.ts';

export const SNAPSHOT_MUTANTS = mutantsOf('cluster', [
  {
    id: 'S01',
    tier: 1,
    violates: ['SMS', 'DUR'],
    also: ['monotonic'],
    note: 'a node installs a snapshot that it has already committed',
    edits: [
      {
        file: 'src/core/raft/snapshot.ts',
        find: 'return index > state.commitIndex;',
        replace: 'return index > 0;',
      },
      {
        file: 'src/core/snapshots/receive.ts',
        find: 'if (chunk.identity.index <= arrival.commitIndex) {',
        replace: 'if (chunk.identity.index === 0) {',
      },
    ],
  },
  {
    id: 'S03',
    tier: 2,
    violates: ['LM'],
    note: 'entries that conflict with an installed snapshot stay behind it',
    edits: [
      {
        file: 'src/core/raft/snapshot.ts',
        find: 'if (termAt(state.log, meta.index) === meta.term) {',
        replace: 'if (termAt(state.log, meta.index) !== null) {',
      },
    ],
  },
  {
    id: 'S07',
    tier: 1,
    violates: ['DUR'],
    note: 'a snapshot gets its name without having been synced',
    edits: [
      {
        file: 'src/core/snapshots/temp-file.ts',
        find: "return { kind: 'sync', file };",
        replace: "return { kind: 'list' };",
      },
    ],
  },
  {
    id: 'S08',
    tier: 2,
    violates: ['DUR', 'AVAIL'],
    note: "the directory is not synced after a snapshot's rename",
    edits: [
      {
        file: 'src/core/snapshots/temp-file.ts',
        find: "return { kind: 'sync-directory' };",
        replace: "return { kind: 'list' };",
      },
    ],
  },
  {
    id: 'S11',
    tier: 2,
    violates: ['LM', 'LIVE'],
    note: 'a received snapshot loses the term of its last entry',
    edits: [
      {
        file: 'src/core/raft/snapshot.ts',
        find: '  resetLog(state.log, meta, state.lastTicket);\n',
        replace: '  resetLog(state.log, { index: meta.index, term: 0 }, state.lastTicket);\n',
      },
    ],
  },
  {
    id: 'S12',
    tier: 2,
    violates: ['DUR'],
    also: ['liveness'],
    note: 'a short piece of a snapshot counts as a full one',
    edits: [
      {
        file: 'src/core/snapshots/receive.ts',
        find: '  receiving.acceptedBytes += data.length;\n',
        replace: `  const leftBytes = receiving.identity.fileBytes - receiving.acceptedBytes;
  receiving.acceptedBytes += Math.min(leftBytes, Math.max(data.length, 4096));
`,
      },
    ],
  },
  {
    id: 'S13',
    tier: 2,
    violates: ['AVAIL', 'LIVE'],
    note: "a transfer resumes at the sender's offset after the receiver has restarted",
    edits: [
      {
        file: 'src/core/snapshots/receive.ts',
        find: "    answer(out, arrival, 'wanted', 0);\n    return null;\n",
        replace: '    return null;\n',
      },
      {
        file: 'src/core/snapshots/send.ts',
        find: '  rewind(state, transfer, 0, now);\n',
        replace:
          '  rewind(state, transfer, Math.min(transfer.ackedBytes, file.header!.fileBytes), now);\n',
      },
    ],
  },
  {
    id: 'S15',
    tier: 1,
    violates: ['DUR'],
    also: ['state-hash', 'state-machine-safety'],
    note: "a snapshot's index is stored before its state",
    edits: [
      {
        file: 'src/node/snapshots/snapshots.ts',
        find: '  beginConfirmation(node, group);\n',
        replace: `  beginConfirmation(node, group);
  stepRaft(node, group, { kind: 'snapshot-taken', index, keptMax: keptMax(node, group) });
`,
      },
    ],
  },
  {
    id: 'FREE1',
    tier: 'directed',
    violates: ['AVAIL'],
    also: ['memory-bound'],
    note: 'a load begins before the old state is free',
    edits: [
      {
        file: 'src/node/snapshots/install.ts',
        find: 'return group.store.retired.length === 0;',
        replace: 'return true;',
      },
    ],
  },
  {
    id: 'FREE2',
    tier: 'directed',
    violates: ['AVAIL'],
    also: ['memory-bound'],
    note: 'a vacated store drops its regions, and the load maps new ones',
    edits: [
      {
        file: 'src/core/engine/table/reclaim.ts',
        find: '  if (state.vacated !== null) return;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'FREE3',
    tier: 'directed',
    violates: ['DUR'],
    note: 'a follower removes its old snapshot when it frees its state',
    edits: [
      {
        file: 'src/node/snapshots/snapshots.ts',
        find: '    freeState(node, group);\n',
        replace: '    freeState(node, group);\n    group.files.releasedIndex = meta.index;\n',
      },
    ],
  },
  {
    id: 'FREE4',
    tier: 'directed',
    violates: ['LIVE'],
    note: 'a follower asks for no other snapshot after a failed load',
    edits: [
      {
        file: 'src/node/snapshots/install.ts',
        find: '  if (!isCatchingUp(group)) return;\n',
        replace: '  if (group.id >= 0) return;\n',
      },
    ],
  },
  {
    id: 'S18',
    tier: 2,
    violates: ['LIVE'],
    note: 'a request waits forever if a snapshot covers its entry',
    edits: [
      {
        file: 'src/node/snapshots/snapshots.ts',
        find: '  endWaiting(node, group, meta);\n',
        replace: '',
      },
      {
        file: 'src/node/routing/timeouts.ts',
        find: 'waiting[at]!.since < before;',
        replace: 'waiting[at]!.since < before && waiting[at]!.index > group.install.lastIndex;',
      },
    ],
  },
  {
    id: 'S20',
    tier: 2,
    violates: ['DUR'],
    note: 'a segment is reused before a durable header marks it as dead',
    edits: [
      {
        file: 'src/core/wal/segments.ts',
        find: 'if (oldest.sequence >= state.claimedFirstLive) return;',
        replace: 'if (oldest.liveCount > 0 || oldest.flushesInFlight > 0) return;',
      },
    ],
  },
  {
    id: 'X28',
    tier: 'directed',
    violates: ['LIVE'],
    note: 'a lost snapshot is never sent again',
    edits: [
      {
        file: 'src/core/raft/replicate.ts',
        find: '    out.snapshotsWanted.push(progress.member);\n    sendAppend(',
        replace: '    sendAppend(',
      },
    ],
  },
  {
    id: 'X41',
    tier: 'directed',
    violates: ['SMS', 'DUR'],
    note: 'a loaded state continues from the revision of its newest record',
    edits: [
      {
        file: 'src/core/engine/snapshot/step.ts',
        find: '  state.revision = head.revision;\n',
        replace: '  state.revision = reader.newestRevision ?? 0;\n',
      },
      {
        file: 'src/core/engine/snapshot/reader.ts',
        find: '    if (source.isCold) return this.#addStub(table);\n',
        replace: `    this.newestRevision = Math.max(this.newestRevision ?? 0, source.revision);
    if (source.isCold) return this.#addStub(table);
`,
      },
    ],
  },
  {
    id: 'X42',
    tier: 'directed',
    violates: ['DUR'],
    note: 'a second snapshot removes the first while it is being loaded',
    edits: [
      {
        file: 'src/core/snapshots/receive.ts',
        find: "  if (receiving?.phase === 'landed') return null;\n",
        replace: `  const landed = receiving?.phase === 'landed' ? findFile(state, receiving.identity.index) : null;
  if (landed !== null) dropFile(state, out, landed);
`,
      },
    ],
  },
  {
    id: 'F218',
    tier: 'directed',
    violates: ['AVAIL', 'LIVE'],
    note: 'the snapshot that would free the log starts when there is no space to write it',
    edits: [
      {
        file: 'src/node/storage/disk-space.ts',
        find: "if (space.level !== 'ample') requestSnapshots",
        replace: "if (space.level === 'exhausted') requestSnapshots",
      },
    ],
  },
  {
    id: 'Q411',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'only the first turn of an entry counts towards the next snapshot',
    edits: [
      {
        file: 'src/node/requests/store-jobs.ts',
        find: '    running.work += storeBudget.spent - spent;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'CATCHUP1',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'a leader keeps a fixed number of entries for a member that catches up',
    edits: [
      {
        file: 'src/node/storage/log-limits.ts',
        find: 'Math.max(keptEntriesMin(node), entries)',
        replace: 'keptEntriesMin(node)',
      },
    ],
  },
  {
    id: 'Q409',
    tier: 'directed',
    violates: ['AVAIL'],
    also: ['queue-bound'],
    note: 'entries kept in memory after a snapshot trigger the next one',
    edits: [
      {
        file: 'src/node/storage/log-limits.ts',
        find: "import { type LogSize, lastIndex } from '../../core/raft/log.ts';\n",
        replace:
          "import { bytesBetween, lastIndex, type LogSize } from '../../core/raft/log.ts';\n",
      },
      {
        file: 'src/node/storage/log-limits.ts',
        find: '  const { newBytes, logBytesAtStart } = group.saving;\n',
        replace: `  const { logBytesAtStart } = group.saving;
  const newBytes = bytesBetween(raft.log, raft.log.baseIndex, lastIndex(raft.log));
`,
      },
    ],
  },
]);
