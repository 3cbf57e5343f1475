/** Bugs in elections and leadership transfer. */
import { mutantsOf } from './mutant.ts';

export const ELECTION_MUTANTS = mutantsOf('cluster', [
  {
    id: 'E01',
    tier: 1,
    violates: ['ES'],
    note: 'a vote is sent before it is durable',
    edits: [
      {
        file: 'src/core/raft/voter.ts',
        find: "send(state, out, {\n    type: 'vote-reply',",
        replace: "out.sendNow.push({\n    type: 'vote-reply',",
      },
    ],
  },
  {
    id: 'E05',
    tier: 2,
    violates: ['ES', 'LM'],
    note: 'votes are counted after the candidate has changed its role',
    edits: [
      {
        file: 'src/core/raft/election.ts',
        find: `if (state.role !== 'candidate' || state.candidate === null) return;
  if (reply.term`,
        replace: 'if (state.candidate === null) return;\n  if (reply.term',
      },
    ],
  },
  {
    id: 'E06',
    tier: 2,
    violates: ['LIVE'],
    note: 'a higher term in a vote reply is ignored',
    edits: [
      {
        file: 'src/core/raft/step.ts',
        find: 'if (message.term > state.currentTerm && !isAsking) {',
        replace:
          "if (message.term > state.currentTerm && !isAsking && message.type !== 'vote-reply') {",
      },
    ],
  },
  {
    id: 'E07',
    tier: 1,
    violates: ['ES'],
    note: 'votes are tallied by a count of replies, not by a set of voters',
    edits: [
      {
        file: 'src/core/raft/election.ts',
        find: `addMember(reply.granted ? state.candidate.granted : state.candidate.denied, reply.from);
  countVotes(`,
        replace: `(reply.granted ? state.candidate.granted : state.candidate.denied).push(reply.from);
  countVotes(`,
      },
      {
        file: 'src/core/raft/election.ts',
        find: `if (hasQuorum(configuration, (member) => includesMember(granted, member))) {
    becomeLeader(`,
        replace: `if (granted.length > configuration.voters.length / 2) {
    becomeLeader(`,
      },
    ],
  },
  {
    id: 'E08',
    tier: 1,
    violates: ['LC'],
    note: 'the longer log wins the vote, regardless of the terms of the last entries',
    edits: [
      {
        file: 'src/core/raft/voter.ts',
        find: '  if (asked.lastTerm !== ownTerm) return asked.lastTerm > ownTerm;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'E10',
    tier: 1,
    violates: ['ES'],
    note: 'the rewritten log has a fresh hard state, without the vote',
    edits: [
      {
        file: 'src/core/wal/ledger.ts',
        find: "return { kind: 'hard-state', group: row.group, hardState: row.hardState };",
        replace: `const hardState = { term: row.hardState.term, votedFor: null };
  return { kind: 'hard-state', group: row.group, hardState };`,
      },
    ],
  },
  {
    id: 'E11',
    tier: 2,
    violates: ['ES'],
    also: ['monotonic'],
    note: "installing a snapshot sets the current term to the snapshot's",
    edits: [
      {
        file: 'src/core/raft/snapshot.ts',
        find: 'if (meta.term > state.currentTerm) becomeFollower(state, out, meta.term, now);',
        replace: 'state.currentTerm = meta.term;',
      },
    ],
  },
  {
    id: 'E18',
    tier: 2,
    violates: ['LC', 'SMS'],
    also: ['linearizable', 'index-order', 'election-safety', 'one-vote'],
    note: 'a node campaigns before its snapshot is installed',
    edits: [
      {
        file: 'src/core/raft/election.ts',
        find: '  if (!isVoteNeeded(state) || state.isQuarantined) return;\n',
        replace: '  if (!isVoteNeeded(state)) return;\n',
      },
      {
        file: 'src/core/raft/step.ts',
        find: '  if (!isVoteNeeded(state) || state.isQuarantined) return;\n',
        replace: '  if (!isVoteNeeded(state)) return;\n',
      },
    ],
  },
  {
    id: 'E20',
    tier: 2,
    violates: ['LIVE'],
    note: "a granted pre-vote carries the voter's term instead of the requested one",
    edits: [
      {
        file: 'src/core/raft/voter.ts',
        find: '    askedTerm: asked.askedTerm,\n',
        replace: '    askedTerm: state.currentTerm,\n',
      },
    ],
  },
  {
    id: 'E21',
    tier: 2,
    violates: ['LIVE'],
    note: 'granting a pre-vote counts as contact with the leader',
    edits: [
      {
        file: 'src/core/raft/voter.ts',
        find: `granted: asked.askedTerm > state.currentTerm && !isDisturbing && isUpToDate(state, asked),
  });`,
        replace: `granted: asked.askedTerm > state.currentTerm && !isDisturbing && isUpToDate(state, asked),
  });
  if (!isDisturbing) state.lastLeaderContact = now;`,
      },
    ],
  },
  {
    id: 'E23',
    tier: 2,
    violates: ['LIVE'],
    note: 'the higher term in a refused pre-vote is ignored',
    edits: [
      {
        file: 'src/core/raft/step.ts',
        find: 'if (message.term > state.currentTerm && !isAsking) {',
        replace:
          "if (message.term > state.currentTerm && !isAsking && message.type !== 'pre-vote-reply') {",
      },
    ],
  },
  {
    id: 'E26',
    tier: 2,
    violates: ['ES', 'LIN'],
    note: 'a node that voted for itself restarts as the leader of that term',
    edits: [
      {
        file: 'src/core/raft/start.ts',
        find: "import { persistEntry, persistHardState } from './persist.ts';\n",
        replace: `import { persistEntry, persistHardState } from './persist.ts';
import { alignProgress } from './progress.ts';
import { currentConfiguration } from './state.ts';
import { bytesBetween } from './log.ts';
`,
      },
      {
        file: 'src/core/raft/start.ts',
        find: '  state.durableIndex = lastIndex(log);\n',
        replace: `  state.durableIndex = lastIndex(log);
  if (state.votedFor !== null && state.votedFor.store === config.self.store) {
    state.role = 'leader';
    state.leader = config.self.id;
    state.leading = {
      since: 0 as Millis,
      progress: [],
      noopIndex: lastIndex(log),
      round: 0,
      reads: [],
      renewals: [],
      leasedRound: 0,
      transfer: null,
      hasSentTimeoutNow: false,
      uncommittedBytes: bytesBetween(log, state.commitIndex, lastIndex(log)),
      nextQuorumCheck: config.electionTimeoutMs as Millis,
      stampFloor: 0,
    };
    state.heartbeatDeadline = 0 as Millis;
    alignProgress(state.leading, currentConfiguration(state), log, 0 as Millis);
  }
`,
      },
    ],
  },
  {
    id: 'E27',
    tier: 1,
    violates: ['LC', 'DUR'],
    note: 'a node whose disk was lost votes and acknowledges under its old id at once',
    edits: [
      {
        file: 'src/core/members.ts',
        find: 'return left.id === right.id && left.store === right.store;',
        replace: 'return left.id === right.id;',
      },
      {
        file: 'src/core/raft/progress.ts',
        find: ' && progress.member.store === member.store',
        replace: '',
      },
      {
        file: 'src/node/inputs.ts',
        find: '  else if (toStore !== node.self!.store) node.counters.foreignFrames++;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'X01',
    tier: 'directed',
    violates: ['ES'],
    note: 'an append of an older term is accepted',
    edits: [
      {
        file: 'src/core/raft/follower.ts',
        find: '  if (append.term < state.currentTerm) {\n',
        replace: '  if (append.term < 0) {\n',
      },
    ],
  },
  {
    id: 'X02',
    tier: 'directed',
    violates: ['ES'],
    note: 'a voter grants its vote to every candidate of a term',
    edits: [
      {
        file: 'src/core/raft/voter.ts',
        find: '  if (state.votedFor !== null) return sameMember(state.votedFor, asked.from);\n',
        replace: '',
      },
    ],
  },
  {
    id: 'X03',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'a follower with a live leader grants pre-votes',
    edits: [
      {
        file: 'src/core/raft/voter.ts',
        find: `  const isDisturbing = hasOtherLeader || goesFirst(state, asked, now);
  send(`,
        replace: '  const isDisturbing = goesFirst(state, asked, now);\n  send(',
      },
    ],
  },
  {
    id: 'X05',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'a leader without a quorum does not step down',
    edits: [
      {
        file: 'src/core/raft/leader.ts',
        find: '    if (!isQuorumActive(state, leading, now)) {\n',
        replace: '    if (leading.round < 0) {\n',
      },
    ],
  },
  {
    id: 'X06',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'a vote request of a higher term is accepted while the leader is fresh',
    edits: [
      {
        file: 'src/core/raft/voter.ts',
        find: '    if (isDisturbing && !asked.isTransfer) return;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'X07',
    tier: 'directed',
    violates: ['LIVE'],
    note: 'the vote of one term is kept in the next',
    edits: [
      {
        file: 'src/core/raft/step-down.ts',
        find: '    persistHardState(state, out, term, null);\n',
        replace: '    persistHardState(state, out, term, state.votedFor);\n',
      },
    ],
  },
  {
    id: 'X08',
    tier: 'directed',
    violates: ['AVAIL'],
    note: "a pre-vote is granted regardless of the candidate's log",
    edits: [
      {
        file: 'src/core/raft/voter.ts',
        find: 'granted: asked.askedTerm > state.currentTerm && !isDisturbing && isUpToDate(state, asked),',
        replace: 'granted: asked.askedTerm > state.currentTerm && !isDisturbing,',
      },
    ],
  },
  {
    id: 'X10',
    tier: 'directed',
    violates: ['LIVE'],
    note: 'a node that considers itself a learner refuses to vote',
    edits: [
      {
        file: 'src/core/raft/voter.ts',
        find: 'function mayVoteFor(state: RaftState, asked: Vote): boolean {\n',
        replace: `function mayVoteFor(state: RaftState, asked: Vote): boolean {
  const { voters } = state.configurations[state.configurations.length - 1]!.configuration;
  if (voters.every((voter) => !sameMember(voter, state.config.self))) return false;
`,
      },
    ],
  },
  {
    id: 'X13',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'a transfer target waits for its election timeout',
    edits: [
      {
        file: 'src/core/raft/step.ts',
        find: '  startElection(state, out, now, true);\n',
        replace: '  resetElectionDeadline(state, now);\n',
      },
    ],
  },
  {
    id: 'X14',
    tier: 'directed',
    violates: ['LIVE'],
    note: 'leadership is transferred to a node that lacks entries',
    edits: [
      {
        file: 'src/core/raft/transfer.ts',
        find: '  if (progress.matchIndex < lastIndex(state.log)) return;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'X15',
    tier: 'directed',
    violates: ['LIVE'],
    note: 'a leadership transfer never times out',
    edits: [
      {
        file: 'src/core/raft/leader.ts',
        find: '  if (leading.transfer !== null && now >= leading.transfer.deadline) leading.transfer = null;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'X16',
    tier: 'directed',
    violates: ['LIVE'],
    note: 'leadership is transferred to the leader itself or to a learner',
    edits: [
      {
        file: 'src/core/raft/transfer.ts',
        find: '  if (!isPossible || progress === null) {\n',
        replace: '  if (progress === null) {\n',
      },
    ],
  },
  {
    id: 'X17',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'a second transfer request is accepted and ignored',
    edits: [
      {
        file: 'src/core/raft/transfer.ts',
        find: '  leading.transfer = { target, deadline, isTimeoutNowSent: false };\n',
        replace: '  leading.transfer ??= { target, deadline, isTimeoutNowSent: false };\n',
      },
    ],
  },
  {
    id: 'X21',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'a heartbeat does not reset the election timer',
    edits: [
      {
        file: 'src/core/raft/follower.ts',
        find: '  state.lastLeaderContact = now;\n  resetElectionDeadline(state, now);\n',
        replace: '',
      },
    ],
  },
  {
    id: 'X33',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'a node starts a new term without a pre-vote',
    edits: [
      {
        file: 'src/core/raft/election.ts',
        find: '  startPreVote(state, out, now);\n}\n\nfunction',
        replace: '  startElection(state, out, now, false);\n}\n\nfunction',
      },
    ],
  },
  {
    id: 'L113',
    tier: 'directed',
    violates: ['LIVE', 'AVAIL'],
    note: 'a leader with a stalled disk keeps leading',
    edits: [
      {
        file: 'src/node/leadership/stalled-disk.ts',
        find: '  if (wal === null || ',
        replace: '  if (wal !== null || ',
      },
    ],
  },
  {
    id: 'L116',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'a disk counts as stalled while it finishes one flush of a long write after another',
    edits: [{ file: 'src/node/leadership/stalled-disk.ts', find: 'hasFlushed || ', replace: '' }],
  },
  {
    id: 'Q602',
    tier: 'directed',
    violates: ['LIVE', 'AVAIL'],
    note: 'a leadership transfer continues after its target has become a learner',
    edits: [
      {
        file: 'src/core/raft/transfer.ts',
        find: '  if (progress === null || !isVoter(currentConfiguration(state), transfer.target)) {\n',
        replace: '  if (progress === null) {\n',
      },
    ],
  },
]);
