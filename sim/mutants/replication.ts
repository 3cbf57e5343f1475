/** Bugs in log replication and commitment. */
import { mutantsOf } from './mutant.ts';

export const REPLICATION_MUTANTS = mutantsOf('cluster', [
  {
    id: 'A02',
    tier: 1,
    violates: ['DUR'],
    note: 'the leader counts its own entries before its disk holds them',
    edits: [
      {
        file: 'src/core/raft/commit.ts',
        find: 'if (sameMember(member, state.config.self)) return ownMatch(state);',
        replace: 'if (sameMember(member, state.config.self)) return lastIndex(state.log);',
      },
    ],
  },
  {
    id: 'SPARE1',
    tier: 1,
    violates: ['DUR'],
    note: 'the leader counts a spare follower as soon as its append is in the frame that waits',
    edits: [
      {
        file: 'src/node/replication/few-writers.ts',
        find: '  few.sendsEarly = true;\n',
        replace:
          '  few.sendsEarly = true;\n  if (mayWait) progress.matchIndex = (progress.nextIndex - 1) as typeof progress.matchIndex;\n',
      },
    ],
  },
  {
    id: 'A06',
    tier: 1,
    violates: ['ES', 'LC'],
    also: ['durable-quorum'],
    note: 'of an even number, half is taken for a majority',
    edits: [
      {
        file: 'src/core/raft/quorum.ts',
        find: 'Math.floor(count / 2) + 1;',
        replace: 'Math.floor(count / 2) + (count % 2);',
      },
    ],
  },
  {
    id: 'A09',
    tier: 1,
    violates: ['LC', 'DUR'],
    note: "learners' acknowledgements count towards commitment",
    edits: [
      {
        file: 'src/core/raft/quorum.ts',
        find: 'const incoming = majorityIndex(configuration.voters, indexOf, context!);',
        replace: `const all = [...configuration.voters, ...configuration.learners].map((it) => indexOf(it, context));
  all.sort((left, right) => right - left);
  const incoming = all[majorityOf(configuration.voters.length) - 1] ?? (0 as LogIndex);`,
      },
    ],
  },
  {
    id: 'A10',
    tier: 1,
    violates: ['SMS'],
    note: 'a follower commits its own tail after an append that matched less',
    edits: [
      {
        file: 'src/core/raft/follower.ts',
        find: 'Math.min(append.commitIndex, through) as LogIndex);',
        replace: 'Math.min(append.commitIndex, lastIndex(state.log)) as LogIndex);',
      },
    ],
  },
  {
    id: 'A12',
    tier: 2,
    violates: ['LM'],
    note: 'an existing entry is kept even if its term conflicts',
    edits: [
      {
        file: 'src/core/raft/follower.ts',
        find: 'if (held === entryTerm(entry)) continue;',
        replace: 'if (held !== null) continue;',
      },
    ],
  },
  {
    id: 'A13',
    tier: 2,
    violates: ['DUR'],
    also: ['committed-immutable'],
    note: 'a conflict truncates the log below the commit index',
    edits: [
      {
        file: 'src/core/raft/follower.ts',
        find: '  if (previousIndex < log.baseIndex) return previousTerm <= log.baseTerm;\n',
        replace: '',
      },
      {
        file: 'src/core/raft/follower.ts',
        find: `  if (!matchesLog(state, append)) {
    if (append.previousIndex < state.log.baseIndex) abandonFrom(state, append.previousIndex);
    reject(`,
        replace: `  if (!matchesLog(state, append)) {
    const { previousIndex } = append;
    const isHeld = previousIndex > 0 && previousIndex <= lastIndex(state.log);
    if (isHeld) persistTruncation(state, out, previousIndex);
    reject(`,
      },
    ],
  },
  {
    id: 'A17',
    tier: 1,
    violates: ['LC', 'DUR'],
    note: "an acknowledgement names the end of the follower's log, not what the append matched",
    edits: [
      {
        file: 'src/core/raft/follower.ts',
        find: 'accept(state, out, { append, matchIndex, wall });',
        replace: 'accept(state, out, { append, matchIndex: lastIndex(state.log), wall });',
      },
    ],
  },
  {
    id: 'A18',
    tier: 1,
    violates: ['LIVE'],
    also: ['monotonic'],
    note: 'a late acknowledgement lowers the match index',
    edits: [
      {
        file: 'src/core/raft/progress.ts',
        find: '  if (index <= progress.matchIndex) return;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'A19',
    tier: 1,
    violates: ['LC', 'DUR'],
    note: 'a rejection raises the match index to where the logs may agree',
    edits: [
      {
        file: 'src/core/raft/replies.ts',
        find: '    receiveRejection(state, progress, reply);\n',
        replace: `    acceptThrough(progress, state.log, reply.hintIndex);
    advanceCommit(state, out);
    receiveRejection(state, progress, reply);
`,
      },
    ],
  },
  {
    id: 'A20',
    tier: 2,
    violates: ['SMS'],
    also: ['monotonic', 'liveness'],
    note: 'a follower may lower its commit index',
    edits: [
      {
        file: 'src/core/raft/commit.ts',
        find: 'if (index > state.commitIndex) state.commitIndex = index;',
        replace: 'state.commitIndex = index;',
      },
    ],
  },
  {
    id: 'A21',
    tier: 1,
    violates: ['DUR'],
    note: "an acknowledgement from a node's lost store still counts",
    edits: [
      {
        file: 'src/core/raft/replies.ts',
        find: 'const progress = findProgress(state.leading, reply.from);',
        replace: `const { id } = reply.from;
  const progress = state.leading.progress.find(({ member }) => member.id === id) ?? null;`,
      },
    ],
  },
  {
    id: 'A22',
    tier: 2,
    violates: ['LIVE'],
    also: ['monotonic'],
    note: 'a stale rejection lowers the next index below the match index',
    edits: [
      {
        file: 'src/core/raft/replicate.ts',
        find: "    if (state.durability !== 'unsafe') return;\n",
        replace: `    if (state.durability !== 'unsafe') {
      probeFrom(progress, reply.rejectedIndex);
      return;
    }
`,
      },
      {
        file: 'src/core/raft/progress.ts',
        find: 'progress.nextIndex = Math.max(nextIndex, progress.matchIndex + 1) as LogIndex;',
        replace: 'progress.nextIndex = Math.max(nextIndex, 1) as LogIndex;',
      },
    ],
  },
  {
    id: 'A29',
    tier: 1,
    violates: ['DUR'],
    also: ['monotonic'],
    note: 'the write that finished last counts as the end of the durable log',
    edits: [
      {
        file: 'src/core/wal/writer.ts',
        find: '    if (logged.ticket !== ZERO_TICKET) reportDurable(state, logged.ticket, out);\n',
        replace: '',
      },
      {
        file: 'src/core/wal/writer.ts',
        find: '  flush.isDone = true;\n',
        replace: `  flush.isDone = true;
  for (const logged of flush.records) {
    if (logged.ticket !== ZERO_TICKET) reportDurable(state, logged.ticket, out);
  }
`,
      },
    ],
  },
  {
    id: 'A30',
    tier: 1,
    violates: ['DUR'],
    note: 'a finished write marks a newer entry at the same index as durable',
    edits: [
      {
        file: 'src/node/replication/persist.ts',
        find: 'group.unsynced.tickets.push({ node: node.lastTicket, raft: group.unsynced.turnTicket });',
        replace: `const last = lastIndex(group.raft.log);
    group.unsynced.tickets.push({ node: node.lastTicket, raft: group.unsynced.turnTicket, last });`,
      },
      {
        file: 'src/node/replication/persist.ts',
        find: '      raftTicket = takeFirst(group.unsynced.tickets).raft;\n',
        replace: `      group.durableLast = group.unsynced.tickets[0].last;
      raftTicket = group.unsynced.tickets.shift()!.raft;
`,
      },
      {
        file: 'src/node/replication/persist.ts',
        find: 'index: lastIndex(log),',
        replace: 'index: group.durableLast,',
      },
      {
        file: 'src/core/raft/step.ts',
        find: '      synced(state, out, event.ticket, now);\n',
        replace: `      markDurable(state, event.ticket);
      if (event.index > state.durableIndex) {
        const last = state.log.unloadedIndex + state.log.entries.length;
        state.durableIndex = Math.min(event.index, last);
      }
      synced(state, out, event.ticket, now);
`,
      },
    ],
  },
  {
    id: 'A34',
    tier: 2,
    violates: ['LIVE'],
    also: ['queue-bound'],
    note: 'rejected appends still count as in flight',
    edits: [
      {
        file: 'src/core/raft/progress.ts',
        find: '  progress.inflightBytes = 0;\n  progress.nextIndex = Math.max(',
        replace: '  progress.nextIndex = Math.max(',
      },
      {
        file: 'src/core/raft/progress.ts',
        find: 'as LogIndex;\n    progress.inflightBytes = 0;\n  }',
        replace: 'as LogIndex;\n  }',
      },
    ],
  },
  {
    id: 'A36',
    tier: 2,
    violates: ['LIVE'],
    note: 'the count of uncommitted bytes never falls',
    edits: [
      {
        file: 'src/core/raft/commit.ts',
        find: '  leading.uncommittedBytes -= bytesBetween(state.log, state.commitIndex, index);\n',
        replace: '',
      },
    ],
  },
  {
    id: 'A38',
    tier: 2,
    violates: ['LIVE'],
    note: 'a leader with an empty log never sends its snapshot',
    edits: [
      {
        file: 'src/core/raft/replicate.ts',
        find: '  awaitSnapshot(progress, state.snapshotIndex);\n',
        replace: `  if (state.log.entries.length === 0) return;
  awaitSnapshot(progress, state.snapshotIndex);
`,
      },
    ],
  },
  {
    id: 'A40',
    tier: 2,
    violates: ['SMS'],
    note: "a heartbeat commits a follower's tail beyond what the heartbeat matched",
    edits: [
      {
        file: 'src/core/raft/follower.ts',
        find: 'Math.min(append.commitIndex, through) as LogIndex);',
        replace: `Math.min(
    append.commitIndex,
    append.entries.length === 0 ? lastIndex(state.log) : through,
  ) as LogIndex);`,
      },
    ],
  },
  {
    id: 'A45',
    tier: 2,
    violates: ['LM'],
    note: 'an entry that overwrites another is stored at the end of the log instead',
    edits: [
      {
        file: 'src/core/raft/follower.ts',
        find: '    if (held !== null) persistTruncation(state, out, index);\n',
        replace: '',
      },
    ],
  },
  {
    id: 'A28',
    tier: 1,
    violates: ['LM'],
    note: 'a leader removes an entry that its own log refused, and reuses the index',
    edits: [
      {
        file: 'src/node/proposals/propose.ts',
        find: "import type { Refusal } from '../../core/raft/out.ts';",
        replace: `import { truncateLog } from '../../core/raft/log.ts';
import type { Refusal } from '../../core/raft/out.ts';`,
      },
      {
        file: 'src/node/proposals/propose.ts',
        find: '  const failure = limit ?? proposeEntry(node, group, bytes, rows.count);',
        replace: `  const lack = limit;
  let failure = proposeEntry(node, group, bytes, rows.count);
  const sent = group.raftOut.proposal;
  if (failure === null && lack !== null && sent.kind === 'accepted') {
    // The followers have been sent it by now.
    const { raft } = group;
    node.records = node.records.filter((record) => record.bytes !== bytes);
    truncateLog(raft.log, sent.index);
    raft.leading.uncommittedBytes -= bytes.length;
    for (const row of raft.leading.progress) row.nextIndex = Math.min(row.nextIndex, sent.index);
    failure = lack;
  }`,
      },
    ],
  },
  {
    id: 'A44',
    tier: 2,
    violates: ['SMS'],
    note: 'a replica skips a command that fails while it takes a snapshot',
    edits: [
      {
        file: 'src/core/apply/apply.ts',
        find: '      applyCommand(state, entry, command, out.writes);\n',
        replace: `      try {
        if (state.snapshot?.pendingBytes > 0) throw new Error('no memory for another old form');
        applyCommand(state, entry, command, out.writes);
      } catch {
        pushStatus(out.writes, STATUS.OK);
      }
`,
      },
    ],
  },
  {
    id: 'X04',
    tier: 'directed',
    violates: ['LIVE'],
    note: 'a new leader appends no empty entry, so entries of older terms stay uncommitted',
    edits: [
      {
        file: 'src/core/raft/leader.ts',
        find: `  appendAsLeader(state, out, { entryKind: ENTRY_KIND.COMMANDS, count: 0, bytes, wall: 0 }, now);
}`,
        replace: '}',
      },
    ],
  },
  {
    id: 'X11',
    tier: 'directed',
    violates: ['LIVE'],
    note: 'a leader steps back one entry for each rejection, whatever the hint',
    edits: [
      {
        file: 'src/core/raft/replicate.ts',
        find: '  const agreed = findConflictByTerm(state.log, reply.hintIndex, reply.hintTerm);\n',
        replace: '  const agreed = reply.rejectedIndex - 1;\n',
      },
    ],
  },
  {
    id: 'X12',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'nothing bounds what is in flight to a follower',
    edits: [
      {
        file: 'src/core/raft/progress.ts',
        find: `        progress.inflightBytes >= config.inflightBytesMax ||
        progress.nextIndex - 1 - progress.matchIndex >= config.inflightEntriesMax
`,
        replace: '        progress.inflightBytes < 0\n',
      },
    ],
  },
  {
    id: 'X22',
    tier: 'directed',
    violates: ['DUR'],
    note: 'entries count as replicated when they are sent',
    edits: [
      {
        file: 'src/core/raft/commit.ts',
        find: '  return findProgress(state.leading!, member)?.matchIndex ?? (0 as LogIndex);\n',
        replace:
          '  return ((findProgress(state.leading!, member)?.nextIndex ?? 1) - 1) as LogIndex;\n',
      },
    ],
  },
  {
    id: 'X23',
    tier: 'directed',
    violates: ['DUR'],
    note: 'a restarted node loses the entries after its snapshot',
    edits: [
      {
        file: 'src/core/raft/start.ts',
        find: `  if (config.outline !== undefined) restoreOutline(state, config.outline);
  else for (const entry of config.entries) restoreEntry(state, entry);
`,
        replace: '',
      },
    ],
  },
  {
    id: 'X24',
    tier: 'directed',
    violates: ['SMS'],
    note: 'a restarted node treats its whole log as committed',
    edits: [
      {
        file: 'src/core/raft/start.ts',
        find: '  state.durableIndex = lastIndex(log);\n',
        replace: `  state.durableIndex = lastIndex(log);
  state.commitIndex = lastIndex(log);
`,
      },
    ],
  },
  {
    id: 'X26',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'one stalled follower blocks replication to the others',
    edits: [
      {
        file: 'src/core/raft/replicate.ts',
        find: `  for (const progress of leading.progress) {
    if (!sameMember(progress.member, state.config.self)) replicate(state, out, progress);
`,
        replace: `  const { self } = state.config;
  const others = leading.progress.filter(({ member }) => !sameMember(member, self));
  if (others.some((progress) => isWindowFull(progress, state.config))) return;
  for (const progress of others) {
    replicate(state, out, progress);
`,
      },
    ],
  },
  {
    id: 'X27',
    tier: 'directed',
    violates: ['LM'],
    note: 'an empty append is acknowledged without the consistency check',
    edits: [
      {
        file: 'src/core/raft/follower.ts',
        find: '  if (!matchesLog(state, append)) {\n',
        replace: '  if (append.entries.length > 0 && !matchesLog(state, append)) {\n',
      },
    ],
  },
  {
    id: 'X29',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'every append is sent three times',
    edits: [
      {
        file: 'src/core/raft/replicate.ts',
        find: `  sendAppend(state, out, { progress, previousIndex, entries, clock: 0 });
  if (progress.mode`,
        replace: `  for (let n = 0; n < 3; n++) {
    sendAppend(state, out, { progress, previousIndex, entries, clock: 0 });
  }
  if (progress.mode`,
      },
    ],
  },
  {
    id: 'X30',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'an entry is not sent until the next heartbeat',
    edits: [
      {
        file: 'src/core/raft/leader.ts',
        find: `  replicateToAll(state, out, leading);
  advanceCommit(state, out);
  return index;
`,
        replace: '  advanceCommit(state, out);\n  return index;\n',
      },
    ],
  },
  {
    id: 'X31',
    tier: 'directed',
    violates: ['LC'],
    note: 'an entry of an older term is committed by counting',
    edits: [
      {
        file: 'src/core/raft/commit.ts',
        find: '  if (termAt(state.log, index) !== state.currentTerm) return;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'X32',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'each heartbeat asks for an answer twice',
    edits: [
      {
        file: 'src/core/raft/leader.ts',
        find: '    heartbeatToAll(state, out, leading, clusterTime(state, leading, wall, now));\n',
        replace: `    for (let n = 0; n < 8; n++) {
      heartbeatToAll(state, out, leading, clusterTime(state, leading, wall, now));
    }
`,
      },
    ],
  },
]);
