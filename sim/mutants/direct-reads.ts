/** Bugs in the permits, tickets and loans that the core gives to the reader. */
import { type Edit, type Mutant, newMutant } from './mutant.ts';

const PERMIT = 'src/node/direct/permit.ts';
const STATE = 'src/node/direct/state.ts';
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
];
