/**
 * Bugs in the permits, the tickets and the gate with which the core lets the reader answer.
 *
 * Some conditions in src/node have no mutant, because no client gets a wrong reply without them:
 *
 * - A permit need not ask for a transfer, because the lease ends with it, and a sole voter makes none.
 * - A permit need not ask whether read leases are on, because without them the leader keeps no renewals.
 * - The lease's own wall offset differs by at most 5 ms, which the lease's margin covers.
 * - A step need not withdraw the permit for another role, configuration or stamp. The same turn
 *   replaces it, and a commit withdraws it.
 * - `resume` inside an entry need not close the gate, because the entry's first step has closed it.
 * - A refused or late answer need not end the loans, because the reader returns late reads by itself.
 * - A wait need not keep its first answer, because a later one is right too.
 * - A shared wait need not take the newest round, because the next question covers both rounds.
 */
import { type Edit, type Mutant, newMutant } from './mutant.ts';

const PERMIT = 'src/node/direct/permit.ts';
const STATE = 'src/node/direct/state.ts';
const STEP = 'src/node/direct/step.ts';
const TICKETS = 'src/node/direct/tickets.ts';
const LOANS = 'src/node/clients/loans.ts';

const mutant = (id: string, note: string, ...edits: Edit[]): Mutant =>
  newMutant({ id, note, tier: 1, violates: ['LIN'], edits }, 'reads');

export const DIRECT_READ_MUTANTS: readonly Mutant[] = [
  mutant('DIRECT1', 'a permit outlasts the read lease', {
    file: PERMIT,
    find: 'renewal.sentAt + leasedMs(group.raft)',
    replace: 'Number.POSITIVE_INFINITY',
  }),
  mutant('DIRECT2', 'a permit stands while the leader hands over', {
    file: STATE,
    find: 'if (leading.transfer !== null || leading.hasSentTimeoutNow) return false;',
    replace: '',
  }),
  mutant(
    'DIRECT3',
    'a permit stands although the leader announces a commit that its table lacks',
    { file: STATE, find: 'if (raft.commitIndex !== this.commitIndex) return false;', replace: '' },
    { file: PERMIT, find: 'store.appliedIndex === commitIndex && ', replace: '' },
  ),
  mutant('DIRECT4', 'the gate opens inside a paused entry', {
    file: STEP,
    find: 'if (isInsideEntry(group.store)) return;',
    replace: '',
  }),
  mutant('DIRECT5', 'a ticket is issued before its index is applied', {
    file: TICKETS,
    find: ' && waits[0]!.index <= group.store.appliedIndex',
    replace: '',
  }),
  mutant('DIRECT6', 'a connection is lent with unread input', {
    file: LOANS,
    find: '!hasUnreadInput(connection) && ',
    replace: '',
  }),
  mutant('DIRECT7', 'a connection is lent while its uncertain write may still come', {
    file: LOANS,
    find: '(lastEntries[CATALOG_GROUP] ?? 0) <= appliedIndex',
    replace: 'appliedIndex >= 0',
  }),
  mutant('DIRECT8', 'a permit is given although the table lacks a commit', {
    file: PERMIT,
    find: 'store.appliedIndex === commitIndex && ',
    replace: '',
  }),
  mutant('DIRECT9', 'a permit is not withdrawn when the commit index rises', {
    file: STATE,
    find: 'if (raft.commitIndex !== this.commitIndex) return false;',
    replace: '',
  }),
  mutant('DIRECT10', 'a sole voter has a permit before its no-op is applied', {
    file: PERMIT,
    find: ' && commitIndex >= leading.noopIndex',
    replace: '',
  }),
  mutant('DIRECT11', 'a leader that was the only voter keeps its permits when others vote again', {
    file: PERMIT,
    find: 'direct.isOnlyVoter = hasQuorum',
    replace: 'direct.isOnlyVoter ||= hasQuorum',
  }),
  mutant('DIRECT13', 'a permit under a long lease lasts for more than 500 ms', {
    file: PERMIT,
    find: 'Math.min(now + PERMIT_MS_MAX, ',
    replace: 'Math.min(Infinity, ',
  }),
  mutant('DIRECT14', 'a sole voter’s permit lasts for more than 500 ms', {
    file: PERMIT,
    find: 'permit.end = now + PERMIT_MS_MAX;',
    replace: 'permit.end = now + 2 * PERMIT_MS_MAX;',
  }),
  mutant('DIRECT15', 'a permit’s horizon is the log time at its start', {
    file: PERMIT,
    find: ' + permit.end - now + HORIZON',
    replace: ' + HORIZON',
  }),
  mutant(
    'DIRECT16',
    'a permit’s horizon ignores the steps of the wall clock that the reader accepts',
    {
      file: PERMIT,
      find: 'now + HORIZON_MARGIN_MS',
      replace: 'now',
    },
  ),
  mutant('DIRECT17', 'a ticket’s horizon lacks the leader’s stamp', {
    file: TICKETS,
    find: 'direct.ticketStamp = stamp;',
    replace: '',
  }),
  mutant('DIRECT18', 'a ticket serves reads that arrived after its question', {
    file: TICKETS,
    find: ' || last.round <= direct.askedRound',
    replace: '',
  }),
  mutant('DIRECT19', 'an answer to an earlier question gives a ticket', {
    file: TICKETS,
    find: ' || wait.round > answer.round',
    replace: '',
  }),
  mutant('DIRECT20', 'a ticket is issued before the leader has answered', {
    file: TICKETS,
    find: 'waits[0]!.index > 0 && ',
    replace: '',
  }),
  mutant('DIRECT21', 'the gate stays open while an entry is applied', {
    file: STATE,
    find: "kind === 'read' ||",
    replace: "kind === 'read' || kind === 'apply' ||",
  }),
  mutant('DIRECT22', 'the gate stays open while the store moves memory', {
    file: STATE,
    find: "kind === 'read' ||",
    replace: "kind === 'read' || kind === 'background' ||",
  }),
  mutant('DIRECT23', 'the gate stays open while a snapshot replaces the state', {
    file: STATE,
    find: "kind === 'read' ||",
    replace: "kind === 'read' || kind === 'vacate' || kind.startsWith('load') ||",
  }),
  mutant('DIRECT24', 'the table of an emptied database stays published', {
    file: STEP,
    find: 'tables[database] = null;',
    replace: ';',
  }),
  mutant('DIRECT25', 'the tables are not listed again after the gate was closed', {
    file: STEP,
    find: 'if (!direct.isGateOpen) listTables',
    replace: 'if (direct.permit.tables[0] === null) listTables',
  }),
  mutant(
    'DIRECT26',
    'the horizon of a reader without a permit may be behind the log time of its table',
    {
      file: PERMIT,
      find: 'Math.max(group.store.logTime, direct.ticketStamp)',
      replace: 'direct.ticketStamp',
    },
  ),
  mutant('DIRECT27', 'loans outlast what the last steps of a turn have changed', {
    file: STEP,
    find: 'const group = followSource(node);\n  if (group !== null && !direct.isGateOpen)',
    replace:
      'const group = findGroup(node, CATALOG_GROUP);\n  if (group !== null && !direct.isGateOpen)',
  }),
];
