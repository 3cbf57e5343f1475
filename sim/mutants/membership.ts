/** Bugs in membership changes. */
import { mutantsOf } from './mutant.ts';

export const MEMBERSHIP_MUTANTS = mutantsOf('cluster', [
  {
    id: 'M02',
    tier: 1,
    violates: ['ES', 'LC'],
    note: 'a change may begin before the one before it is committed',
    edits: [
      {
        file: 'src/core/raft/membership.ts',
        find: "  if (isChangePending(state)) return 'change-pending';\n",
        replace: '',
      },
    ],
  },
  {
    id: 'M03',
    tier: 2,
    violates: ['ES'],
    note: 'the leader leaves a joint configuration before it is committed',
    edits: [
      {
        file: 'src/core/raft/membership.ts',
        find: 'if (state.leading === null || configurationIndex(state) > state.commitIndex) return;',
        replace: `if (state.leading === null) return;
  const isCommitted = configurationIndex(state) <= state.commitIndex;
  if (!isCommitted && !isJoint(currentConfiguration(state))) return;`,
      },
    ],
  },
  {
    id: 'M04',
    tier: 1,
    violates: ['ES', 'LC'],
    note: 'a configuration takes effect when it is committed, not when it is appended',
    edits: [
      {
        file: 'src/core/raft/state.ts',
        find: 'return state.configurations[state.configurations.length - 1]!.configuration;',
        replace: `let found = state.configurations[0]!;
  // Entry 1 has none before it.
  const through = Math.max(1, state.commitIndex);
  for (const candidate of state.configurations) if (candidate.index <= through) found = candidate;
  return found.configuration;`,
      },
      {
        file: 'src/core/raft/commit.ts',
        find: "import { findProgress } from './progress.ts';",
        replace: "import { alignProgress, findProgress } from './progress.ts';",
      },
      {
        file: 'src/core/raft/commit.ts',
        find: '  confirmReads(state, out);\n',
        replace: `  confirmReads(state, out);
  alignProgress(leading, currentConfiguration(state), state.log, state.heartbeatDeadline);
`,
      },
    ],
  },
  {
    id: 'M05',
    tier: 2,
    violates: ['LC', 'LIVE'],
    note: 'a second configuration replaces one that is not committed yet',
    edits: [
      {
        file: 'src/core/raft/configurations.ts',
        find: '  state.configurations.push({ index: entryIndex(entry), configuration });',
        replace: `  const last = state.configurations[state.configurations.length - 1]!;
  if (last.index > state.commitIndex) state.configurations.pop();
  state.configurations.push({ index: entryIndex(entry), configuration });`,
      },
    ],
  },
  {
    id: 'M06',
    tier: 1,
    violates: ['ES', 'LC'],
    note: 'truncating a configuration does not restore the previous one',
    edits: [
      {
        file: 'src/core/raft/persist.ts',
        find: '  dropConfigurationsFrom(state, from);\n',
        replace: '',
      },
    ],
  },
  {
    id: 'M07',
    tier: 1,
    violates: ['ES', 'LC'],
    note: 'a joint configuration decides by its new half alone',
    edits: [
      {
        file: 'src/core/raft/quorum.ts',
        find: 'return outgoing.length === 0 || hasMajority(outgoing, holds, context!);',
        replace: 'return true;',
      },
      {
        file: 'src/core/raft/quorum.ts',
        find: 'if (configuration.outgoing.length === 0) return incoming;',
        replace: 'if (configuration.outgoing.length >= 0) return incoming;',
      },
    ],
  },
  {
    id: 'M10',
    tier: 1,
    violates: ['ES', 'LIVE'],
    note: "a node starts without its snapshot's configuration",
    edits: [
      {
        file: 'src/node/replicas/create-group.ts',
        find: 'configuration: storeState.configuration ?? NO_CONFIGURATION,',
        replace: 'configuration: NO_CONFIGURATION,',
      },
    ],
  },
  {
    id: 'M12',
    tier: 2,
    violates: ['ES'],
    also: ['leader-completeness'],
    note: 'a configuration of the log outlives the snapshot that supersedes the log',
    edits: [
      {
        file: 'src/core/raft/snapshot.ts',
        find: '  if (lastIndex(state.log) > meta.index) {\n',
        replace: `  const kept = [...state.configurations];
  if (lastIndex(state.log) > meta.index) {
`,
      },
      {
        file: 'src/core/raft/snapshot.ts',
        find: '  resetConfigurations(state, meta.index, meta.configuration);\n',
        replace: `  if (kept.length > 1) state.configurations = kept;
  else resetConfigurations(state, meta.index, meta.configuration);
`,
      },
    ],
  },
  {
    id: 'M16',
    tier: 2,
    violates: ['LIVE'],
    note: 'a joining node that replays a configuration without itself stops listening',
    edits: [
      {
        file: 'src/core/raft/step.ts',
        find: "import type { RaftConfig, RaftState } from './state.ts';\n",
        replace:
          "import { currentConfiguration, type RaftConfig, type RaftState } from './state.ts';\n",
      },
      {
        file: 'src/core/raft/step.ts',
        find: '  if (!sameMember(message.to, state.config.self)) return;\n',
        replace: `  if (!sameMember(message.to, state.config.self)) return;
  const { voters, outgoing, learners } = currentConfiguration(state);
  const named = [...voters, ...outgoing, ...learners];
  const isNamed = named.some((member) => sameMember(member, state.config.self));
  if (named.length > 0 && !isNamed) return;
`,
      },
    ],
  },
  {
    id: 'X20',
    tier: 'directed',
    violates: ['ES'],
    note: 'a removed leader does not step down',
    edits: [
      {
        file: 'src/core/raft/membership.ts',
        find: '  } else if (isRemoved(state)) {\n',
        replace: '  } else if (state.log.baseIndex < 0) {\n',
      },
    ],
  },
  {
    id: 'X19',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'a new member counts as silent from the start',
    edits: [
      {
        file: 'src/core/raft/progress.ts',
        find: '    lastContact: now,\n',
        replace: '    lastContact: 0 as Millis,\n',
      },
    ],
  },
  {
    id: 'Q111',
    tier: 'directed',
    violates: ['LIVE', 'AVAIL'],
    note: 'a lagging replacement blocks the promotion of all others',
    edits: [
      {
        file: 'src/node/membership/replacement.ts',
        find: `if (progress === null || progress.matchIndex < Math.max(1, group.membership.caughtUp.index))
      continue;`,
        replace:
          'if (progress === null || progress.matchIndex < Math.max(1, group.membership.caughtUp.index)) return;',
      },
    ],
  },
  {
    id: 'Q603',
    tier: 'directed',
    violates: ['ES', 'LIVE'],
    note: 'a node that a snapshot removes from the members keeps requesting pre-votes',
    edits: [
      {
        file: 'src/core/raft/snapshot.ts',
        find: '  if (state.candidate !== null && !isVoteNeeded(state)) {\n',
        replace: "  if (state.role === 'candidate' && !isVoteNeeded(state)) {\n",
      },
    ],
  },
]);
