/** Bugs in read leases and follower reads. */
import { type Mutant, newMutant } from './mutant.ts';

const LEASE = 'src/core/raft/lease.ts';
const FOLLOWER = 'src/node/forwarding/follower-reads.ts';

const rows = [
  {
    id: 'RLEASE1',
    note: 'a lease outlives a transfer that seemed to have failed',
    file: LEASE,
    find: ' || leading.hasSentTimeoutNow',
    replace: '',
  },
  {
    id: 'RLEASE2',
    note: 'a lease ignores that clocks drift',
    file: LEASE,
    find: 'const USED_SHARE = 0.9;',
    replace: 'const USED_SHARE = 1;',
  },
  {
    id: 'RLEASE3',
    note: 'a voter that restarts forgets that it may have promised a lease',
    file: 'src/core/raft/start.ts',
    find: 'const mayHavePromised = config.hardState.term > 0;',
    replace: 'const mayHavePromised = false;',
  },
  {
    id: 'RLEASE4',
    note: 'a lease stands still while its host is suspended',
    file: LEASE,
    find: 'ageMs < usedMs && areAlike',
    replace: 'ageMs < usedMs',
  },
  {
    id: 'RLEASE5',
    note: 'a follower drops its promise by its own copy of the setting, while leases are turned on',
    file: 'src/core/raft/follower.ts',
    find: '!append.isPromiseWaived',
    replace: '!append.isPromiseWaived && !state.waivesPromises',
  },
  {
    id: 'RLEASE6',
    note: 'rounds without a promise give a lease once leases are turned on',
    file: LEASE,
    find: 'if (!state.waivesPromises) renewals.push',
    replace: 'renewals.push',
  },
  {
    id: 'FREAD1',
    note: 'a follower reads before it has applied the read index',
    file: FOLLOWER,
    find: ' && batch.index <= store.appliedIndex',
    replace: '',
  },
  {
    id: 'FREAD2',
    note: 'a write overtakes the reads that its connection has at the follower',
    file: FOLLOWER,
    find: '(connection.heldBefore[route.id] ?? 0) > connection.slots.head',
    replace: 'false',
  },
  {
    id: 'FREAD3',
    note: 'a follower judges expiry by log time alone',
    file: FOLLOWER,
    find: 'term: 0, sentAt }',
    replace: 'term: 0, sentAt: 0 }',
  },
  {
    id: 'FREAD4',
    note: 'a leader and the follower that asks count as a quorum of any size',
    file: 'src/core/raft/reads.ts',
    find: 'return hasQuorum(currentConfiguration(state), isKnown);',
    replace: 'return true;',
  },
];

export const READ_MUTANTS: readonly Mutant[] = rows.map(({ id, note, ...edit }) =>
  newMutant({ id, note, tier: 'directed', violates: ['LIN'], edits: [edit] }, 'cluster'),
);
