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
import { configurationInForce, nameOf, type Replica } from '../online/records.ts';
import { violate } from '../online/violate.ts';
import { checkCompleteness } from './leader-completeness.ts';
import { checkVote } from './one-vote.ts';

export function checkElections(replica: Replica): void {
  noteCandidacy(replica);
  checkTally(replica);
  checkVote(replica);
  checkLeader(replica);
}

function noteCandidacy(replica: Replica): void {
  const { store, raft } = replica;
  // Keep the latest log end. A crash ends a candidacy that was not durable and so was never sent.
  // The node may then campaign again in the same term with a longer log.
  if (raft.role !== 'candidate') return;
  if (!store.candidacies.has(raft.currentTerm)) checkCandidacy(replica);
  const end = { index: lastIndex(raft.log), term: lastTerm(raft.log) };
  store.candidacies.set(raft.currentTerm, end);
}

/** Runs when a store first appears as a candidate in a term. */
function checkCandidacy({ group, store, raft }: Replica): void {
  const { currentTerm: term } = raft;
  // The node that bootstraps the cluster campaigns without pre-votes.
  if (term <= 2 || group.transfers.has(`${term - 1} ${store.name}`)) return;
  const configuration = configurationInForce(store);
  const granted = group.preVotes.get(`${term} ${store.name}`);
  const hasPreVotes =
    configuration !== null &&
    isQuorum(configuration, (voter) => {
      const name = nameOf(voter);
      return name === store.name || granted?.has(name) === true;
    });
  if (!hasPreVotes)
    violate('election-safety', `a candidate of ${term} that no quorum would vote for`);
}

/** Every counted vote or pre-vote was granted for this campaign. */
function checkTally({ group, store, stores, raft }: Replica): void {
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
    if (!isGiven) violate('election-safety', `node ${member.id} is counted, but did not vote`);
  }
}

function checkLeader(replica: Replica): void {
  const { group, store, raft } = replica;
  if (raft.role !== 'leader') return;
  const known = group.leaders.get(raft.currentTerm);
  if (known === store.name) return;
  if (known !== undefined) violate('election-safety', `two leaders in term ${raft.currentTerm}`);
  group.leaders.set(raft.currentTerm, store.name);
  checkElected(replica);
  checkCompleteness(group, raft.log, raft.currentTerm);
}

function checkElected({ store, stores, raft }: Replica): void {
  const configuration = configurationInForce(store);
  if (configuration === null) violate('election-safety', 'a leader whose log names no voters');
  const { currentTerm } = raft;
  const isElected = isQuorum(
    configuration,
    (voter) => stores.get(nameOf(voter))?.votes.get(currentTerm) === store.name,
  );
  if (!isElected) violate('election-safety', `no quorum voted for the leader of ${currentTerm}`);
}
