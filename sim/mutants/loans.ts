/**
 * Bugs in the choice of the connections that are lent to the reader, and in the terms of a loan.
 *
 * Some conditions in src/node have no mutant, because no client gets a wrong reply without them:
 *
 * - "Has read before" and narrow loans only save work.
 * - A connection that has not logged in has no rights, so its terms list no command.
 * - A read changes nothing for WATCH, because the store itself sees whether a missing key came and went.
 * - Only the modes `frames` and `resp` send the reader's commands.
 * - Unsent bytes do no harm, because the port keeps replies in order. No input arrives while a
 *   connection is paused or half-closed, and an idle closing one is closed instead of offered.
 * - A node that does not serve has no leader or stream, and it knows the ring once it knows its level.
 * - A ticket or a round is right at any follower with a stream. So `mayReadHere` and the pause after
 *   a failed ticket only keep reads from waiting in the reader.
 * - A forwarded request without a connection belongs to no idle one, and a ticket's index covers it.
 * - A leader steps down for a rebuild, and `mayReadHere` repeats that check. LOAN32 removes both.
 * - If one source directly replaces another, the permit is published again, and each ticket needs an
 *   answer to a later round. LOAN22 covers the end of a source.
 * - `revoke` need not clear the ticket, because later reads have higher numbers, and the next permit
 *   has the current index.
 */
import { type Edit, type Mutant, newMutant } from './mutant.ts';

const LOANS = 'src/node/clients/loans.ts';
const STEP = 'src/node/direct/step.ts';

const mutant = (id: string, note: string, ...edits: Edit[]): Mutant =>
  newMutant({ id, note, tier: 1, violates: ['LIN'], edits }, 'reads');

const access = (id: string, note: string, ...edits: Edit[]): Mutant =>
  newMutant({ id, note, tier: 1, violates: [], also: ['access'], edits }, 'reads');

/** The world of reads has one group and a recent feature level, so these need the cluster's world. */
const inCluster = (id: string, note: string, ...edits: Edit[]): Mutant => ({
  ...mutant(id, note, ...edits),
  world: 'cluster',
});

export const LOAN_MUTANTS: readonly Mutant[] = [
  mutant('LOAN1', 'a connection is lent inside MULTI', {
    file: LOANS,
    find: 'queue !== null || ',
    replace: '',
  }),
  mutant('LOAN3', 'a subscriber’s connection is lent', {
    file: LOANS,
    find: 'subscriptions !== null || ',
    replace: '',
  }),
  mutant('LOAN4', 'a connection is lent while the node tracks its reads', {
    file: LOANS,
    find: ' || tracking !== null',
    replace: '',
  }),
  mutant('LOAN5', 'a connection is lent under CLIENT NO-TOUCH', {
    file: LOANS,
    find: 'if (resp.isNoTouch) return false;',
    replace: '',
  }),
  mutant('LOAN6', 'a connection is lent while its replies are off', {
    file: LOANS,
    find: " && replies === 'ON'",
    replace: '',
  }),
  mutant('LOAN7', 'a connection is lent while its password is checked', {
    file: LOANS,
    find: ' || login.wait !== null',
    replace: '',
  }),
  mutant('LOAN8', 'a connection is lent with an open request', {
    file: LOANS,
    find: 'slots.pending > 0 || unsent',
    replace: 'unsent',
  }),
  mutant('LOAN9', 'a connection is lent in the middle of a command', {
    file: LOANS,
    find: 'tail.used > 0 || ',
    replace: '',
  }),
  mutant('LOAN10', 'a connection is lent while input waits for the next turn', {
    file: LOANS,
    find: 'backlog.length > 0 || ',
    replace: '',
  }),
  mutant('LOAN11', 'a connection is lent while the rest of a refused frame is to come', {
    file: LOANS,
    find: ' || skipBytes > 0',
    replace: '',
  }),
  mutant('LOAN12', 'a connection is lent while the rest of a refused command is to come', {
    file: LOANS,
    find: ' || resp.parser.isSkipping',
    replace: '',
  }),
  mutant('LOAN13', 'a connection is lent while CLIENT PAUSE holds its write', {
    file: LOANS,
    find: "resp.flow !== 'open' || ",
    replace: '',
  }),
  mutant('LOAN14', 'a loan keeps its protocol after HELLO', {
    file: LOANS,
    find: 'terms?.protocol === protocol',
    replace: 'terms !== null',
  }),
  mutant('LOAN15', 'a loan keeps its database after SELECT', {
    file: LOANS,
    find: ' && terms.database === database',
    replace: '',
  }),
  mutant('LOAN16', 'a loan lacks the flags that HELLO adds to each frame', {
    file: LOANS,
    find: 'database, flags, nodeId',
    replace: 'database, flags: 0, nodeId',
  }),
  access('LOAN17', 'a loan keeps the rights of an earlier login', {
    file: LOANS,
    find: ' && borrower.rights === login.rights',
    replace: '',
  }),
  access('LOAN18', 'a loan has commands that its user may not send', {
    file: LOANS,
    find: 'rights.isAll ? commands',
    replace: 'true ? commands',
  }),
  access('LOAN19', 'a loan has keys that its user may not read', {
    file: LOANS,
    find: 'const grants = rights.readable;',
    replace: "const grants = [{ name: '', isPrefix: true, database: -1 }];",
  }),
  access('LOAN20', 'loans outlast a change of users', {
    file: STEP,
    find: ' || logins.users.revision !== direct.usersRevision',
    replace: '',
  }),
  access('LOAN21', 'a node lends although its users may be stale', {
    file: STEP,
    find: ' && connections.logins.users.isKnown',
    replace: '',
  }),
  mutant('LOAN22', 'loans outlast the leadership or the stream that they rest on', {
    file: STEP,
    find: 'source !== direct.source || ',
    replace: '',
  }),
  inCluster('LOAN23', 'a node with several groups lends', {
    file: STEP,
    find: "if (hasSeveralGroups(node)) return 'groups';",
    replace: '',
  }),
  mutant('LOAN25', 'a node lends under CLIENT PAUSE ALL', {
    file: STEP,
    find: "if (pause.mode === 'ALL') return 'node';",
    replace: '',
  }),
  mutant('LOAN26', 'a node lends while a client runs MONITOR', {
    file: STEP,
    find: 'monitors.connections.size > 0 || ',
    replace: '',
  }),
  mutant('LOAN27', 'a node lends while its slow log wants every read', {
    file: STEP,
    find: ' || isLogged',
    replace: '',
  }),
  mutant('LOAN28', 'a node lends while it stops', {
    file: STEP,
    find: ' || stopping !== null',
    replace: '',
  }),
  mutant('LOAN29', 'a node lends after it was removed', {
    file: STEP,
    find: "roster.standing === 'member' && ",
    replace: '',
  }),
  mutant('LOAN30', 'a node lends while it is being restored', {
    file: STEP,
    find: 'if (!isInsideEntry(store) && store.fence.isRestoring) return false;',
    replace: '',
  }),
  mutant('LOAN31', 'a leader lends although no state has a majority', {
    file: STEP,
    find: ' || isTied(group)',
    replace: '',
  }),
  mutant(
    'LOAN32',
    'a node lends while its wrong state is replaced',
    { file: STEP, find: ' || group.rebuild !== null', replace: '' },
    {
      file: 'src/node/forwarding/follower-reads.ts',
      find: ' || group.rebuild !== null',
      replace: '',
    },
  ),
  access('LOAN33', 'a connection is lent while all loans are revoked', {
    file: STEP,
    find: 'loans.appliedIndex = -1;',
    replace: '',
  }),
];
