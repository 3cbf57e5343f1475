/**
 * Bugs in the mandates under which readers confirm reads among themselves.
 *
 * Some conditions in src/node have no mutant, because no client gets a wrong reply without them:
 *
 * - An answer only states the node's term and commit index. These stay true if the node stops,
 *   rebuilds, transfers its leadership, is no member or has several groups.
 * - "Not joint", "configuration committed" and "a voter" are each implied by another. MANDATE13 and
 *   MANDATE14 remove them in pairs.
 * - It only saves work that a reader does not ask where a lease is quicker, or without loans or peers.
 * - "No forwarded write of a lost leader" and the marking of forwarded writes as uncertain in `revoke`
 *   imply each other, and a new stream starts with a ticket.
 */
import { type Edit, type Mutant, newMutant } from './mutant.ts';

const MANDATE = 'src/node/direct/mandate.ts';
const MANDATE_STATE = 'src/node/direct/mandate-state.ts';
const STEP = 'src/node/direct/step.ts';
const CONFIRMED = 'src/node/reads/confirmed-reads.ts';
const ROUNDS = 'sim/world/reader-rounds.ts';

const mutant = (id: string, note: string, ...edits: Edit[]): Mutant =>
  newMutant({ id, note, tier: 1, violates: ['LIN'], edits }, 'reads');

export const MANDATE_MUTANTS: readonly Mutant[] = [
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
    file: STEP,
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
    find: '<= direct.mandate.uncertainForwardRound',
    replace: '< 0',
  }),
  mutant('MANDATE10', 'a round’s stamp is that of the last applied entry', {
    file: MANDATE,
    find: 'stampOf(node, group) - now',
    replace: 'group.store.logTime - published.end',
  }),
  mutant('MANDATE11', 'a follower keeps its mandate when it follows the leader of a later term', {
    file: MANDATE_STATE,
    find: ' && raft.currentTerm === term',
    replace: '',
  }),
  mutant('MANDATE12', 'a mandate outlasts a change of voters', {
    file: MANDATE_STATE,
    find: ' || currentConfiguration(raft) !== this.configuration',
    replace: '',
  }),
  mutant('MANDATE13', 'a leader has a mandate in joint consensus', {
    file: MANDATE,
    find: 'isJoint(configuration) || configurationIndex(raft) > commitIndex',
    replace: 'false',
  }),
  mutant(
    'MANDATE14',
    'a leader without a vote counts itself',
    { file: MANDATE, find: ' || configurationIndex(raft) > commitIndex', replace: '' },
    {
      file: MANDATE,
      find: 'if (!isVoter(configuration, raft.config.self)) return false;',
      replace: '',
    },
  ),
  mutant('MANDATE15', 'learners confirm a leader’s round', {
    file: MANDATE,
    find: '!isLeader || isVoter(configuration, member)',
    replace: 'true',
  }),
  mutant('MANDATE16', 'a leader confirms reads although no state has a majority', {
    file: MANDATE,
    find: ' && !isTied(group)',
    replace: '',
  }),
  mutant('MANDATE17', 'a mandate lasts for more than 500 ms', {
    file: MANDATE,
    find: 'published.end = now + PERMIT_MS_MAX;',
    replace: 'published.end = now + 2 * PERMIT_MS_MAX;',
  }),
  mutant(
    'MANDATE18',
    'a round’s stamp ignores the steps of the wall clock that the reader accepts',
    {
      file: MANDATE,
      find: ' - now + HORIZON_MARGIN_MS',
      replace: ' - now',
    },
  ),
  mutant('MANDATE19', 'a write that the leader ends as unknown does not stop a follower’s rounds', {
    file: 'src/node/forwarding/follower.ts',
    find: 'if (row.kind === ROW_KIND.UNKNOWN) node.readerGuard',
    replace: 'if (false) node.readerGuard',
  }),
  mutant(
    'MANDATE20',
    'a follower’s reader goes on asking until the end of the turn in which a forwarded write becomes uncertain',
    {
      file: MANDATE_STATE,
      find: 'if (!this.published.mayAsk) return;',
      replace: 'return;',
    },
  ),
  mutant('MANDATE21', 'a leader keeps its mandate after it has stepped down', {
    file: MANDATE_STATE,
    find: 'return hasRole && ',
    replace: 'return ',
  }),
  mutant('MANDATE22', 'a forwarded write that times out does not stop a follower’s rounds', {
    file: 'src/node/forwarding/follower.ts',
    find: '    node.readerGuard.noteUncertainForward(node.feeds.round);\n    if',
    replace: '    if',
  }),
  mutant('MANDATE23', 'a confirmation serves a later read of its connection', {
    file: CONFIRMED,
    find: ' || slot >= confirmation.end',
    replace: '',
  }),
  mutant('MANDATE24', 'a confirmation outlives its term', {
    file: CONFIRMED,
    find: 'confirmation.term !== group.raft.currentTerm || ',
    replace: '',
  }),
];
