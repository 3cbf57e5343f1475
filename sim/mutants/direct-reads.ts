/** Bugs in the permits, tickets, mandates and loans that the core gives to the reader. */
import { type Edit, type Mutant, newMutant } from './mutant.ts';

const PERMIT = 'src/node/direct/permit.ts';
const STATE = 'src/node/direct/state.ts';
const MANDATE = 'src/node/direct/mandate.ts';
const MANDATE_STATE = 'src/node/direct/mandate-state.ts';
const ROUNDS = 'sim/world/reader-rounds.ts';
const LOANS = 'src/node/clients/loans.ts';

const mutant = (id: string, note: string, ...edits: Edit[]): Mutant =>
  newMutant({ id, note, tier: 'directed', violates: ['LIN'], edits }, 'cluster');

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
    file: 'src/node/direct/step.ts',
    find: 'if (isInsideEntry(group.store)) return;',
    replace: '',
  }),
  mutant('DIRECT5', 'a ticket is issued before its index is applied', {
    file: 'src/node/direct/tickets.ts',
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
  mutant('MANDATE1', 'a round serves reads that arrived after its question', {
    file: ROUNDS,
    find: '{ number: open.number, index, stamp }',
    replace: '{ number: this.#number, index, stamp }',
  }),
  mutant('MANDATE2', 'a leader has a mandate before its no-op is committed', {
    file: MANDATE,
    find: ' && commitIndex >= leading.noopIndex',
    replace: '',
  }),
  mutant('MANDATE3', 'a reader answers a question of another term than its mandate’s', {
    file: ROUNDS,
    find: ' || message.term !== quorum.term',
    replace: '',
  }),
  mutant('MANDATE4', 'a mandate stands while a vote of a later term leaves', {
    file: MANDATE_STATE,
    find: 'return hasRole && raft.currentTerm === term;',
    replace: 'return true;',
  }),
  mutant(
    'MANDATE5',
    'a commit reaches the mandate only after the turn’s frames have left',
    { file: MANDATE_STATE, find: 'raft.commitIndex !== published.commitIndex', replace: 'false' },
    {
      file: MANDATE,
      find: 'const { raft } = group;',
      replace:
        'const { raft } = group; published.commitIndex = raft.commitIndex; published.end = 0;',
    },
  ),
  mutant('MANDATE6', 'confirmed reads run before their index is applied', {
    file: 'src/node/direct/step.ts',
    find: 'permit.appliedIndex = group.store.appliedIndex',
    replace: 'permit.appliedIndex = group.raft.commitIndex',
  }),
  mutant('MANDATE7', 'one voter confirms a leader of five', {
    file: MANDATE,
    find: 'majorityOf(configuration.voters.length) - 1',
    replace: '1',
  }),
  mutant('MANDATE8', 'an answer to an earlier boot counts', {
    file: MANDATE,
    find: 'boot: nonce,',
    replace: 'boot: 1,',
  }),
  mutant('MANDATE9', 'a round overtakes a forwarded write of unknown outcome', {
    file: MANDATE,
    find: '<= direct.mandate.doubtRound',
    replace: '< 0',
  }),
  mutant('MANDATE10', 'a round’s stamp is that of the last applied entry', {
    file: MANDATE,
    find: 'stampOf(node, group) - now',
    replace: 'group.store.logTime - published.end',
  }),
];
