/**
 * election-safety: a term has at most one leader.
 *
 * 1. A leader has the votes of a quorum. The checker counts them itself, from the voters' durable
 *    votes and the configuration in the leader's log.
 * 2. A node becomes a candidate only with the pre-votes of a quorum (§9.6), or as the target of a
 *    leadership transfer (§3.10).
 */
import { lastIndex, lastTerm } from '../../../src/core/raft/log.ts';
import { isQuorum } from '../online/quorum.ts';
import { configurationInForce, nameOf, type Scene } from '../online/records.ts';
import { violate } from '../online/violate.ts';
import { checkCompleteness } from './leader-completeness.ts';
import { checkVote } from './one-vote.ts';

export function checkElections(scene: Scene): void {
  noteCandidacy(scene);
  checkTally(scene);
  checkVote(scene);
  checkLeader(scene);
}

function noteCandidacy(scene: Scene): void {
  const { store, raft } = scene;
  // The newest look counts: a candidacy that no disk held yet is over after a crash, was never told,
  // and may be begun again in the same term with a longer log.
  if (raft.role !== 'candidate') return;
  if (!store.candidacies.has(raft.currentTerm)) checkCandidacy(scene);
  const end = { index: lastIndex(raft.log), term: lastTerm(raft.log) };
  store.candidacies.set(raft.currentTerm, end);
}

/** Of a store that is first seen as the candidate of its term. */
function checkCandidacy({ group, store, raft }: Scene): void {
  const { currentTerm: term } = raft;
  // The founder campaigns at once.
  if (term <= 2 || group.handovers.has(`${term - 1} ${store.name}`)) return;
  const configuration = configurationInForce(store);
  const granted = group.preVotes.get(`${term} ${store.name}`);
  const isAsked =
    configuration !== null &&
    isQuorum(configuration, (voter) => {
      const name = nameOf(voter);
      return name === store.name || granted?.has(name) === true;
    });
  if (!isAsked) violate('election-safety', `a candidate of ${term} that no quorum would vote for`);
}

/** Who is counted has said so, in answer to this very question. */
function checkTally({ group, store, stores, raft }: Scene): void {
  if (raft.candidate === null) return;
  const { currentTerm: term } = raft;
  const preVotes = group.preVotes.get(`${term + 1} ${store.name}`);
  for (const member of raft.candidate.granted) {
    const name = nameOf(member);
    if (name === store.name) continue;
    const isGiven =
      raft.role === 'candidate'
        ? stores.get(name)?.votes.get(term) === store.name
        : preVotes?.has(name) === true;
    if (!isGiven) violate('election-safety', `node ${member.id} is counted, and gave no vote`);
  }
}

function checkLeader(scene: Scene): void {
  const { group, store, raft } = scene;
  if (raft.role !== 'leader') return;
  const known = group.leaders.get(raft.currentTerm);
  if (known === store.name) return;
  if (known !== undefined) violate('election-safety', `two leaders in term ${raft.currentTerm}`);
  group.leaders.set(raft.currentTerm, store.name);
  checkElected(scene);
  checkCompleteness(group, raft.log, raft.currentTerm);
}

function checkElected({ store, stores, raft }: Scene): void {
  const configuration = configurationInForce(store);
  if (configuration === null) violate('election-safety', 'a leader whose log names no voters');
  const { currentTerm } = raft;
  const isElected = isQuorum(
    configuration,
    (voter) => stores.get(nameOf(voter))?.votes.get(currentTerm) === store.name,
  );
  if (!isElected) violate('election-safety', `no quorum voted for the leader of ${currentTerm}`);
}
