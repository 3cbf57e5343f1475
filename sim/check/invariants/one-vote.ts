/** one-vote: a store votes once per term. A vote that is durable or was sent survives a restart. */
import type { RaftState } from '../../../src/core/raft/state.ts';
import type { HardState } from '../../../src/core/types.ts';
import { nameOf, type Replica, type StoreRecord } from '../online/records.ts';
import { violate } from '../online/violate.ts';
import { checkUpToDate } from './leader-completeness.ts';

export function checkVote(replica: Replica): void {
  const { store, raft } = replica;
  if (raft.votedFor === null) return;
  const { currentTerm } = raft;
  const isSaved = raft.durableTicket >= raft.hardStateTicket;
  const { lastChecked } = store;
  // Most turns change none of this.
  const isOld = lastChecked.vote === raft.votedFor && lastChecked.isVoteSaved === isSaved;
  if (isOld && lastChecked.voteTerm === currentTerm) return;
  lastChecked.vote = raft.votedFor;
  lastChecked.voteTerm = currentTerm;
  lastChecked.isVoteSaved = isSaved;
  const vote = nameOf(raft.votedFor);
  const known = store.votes.get(currentTerm) ?? vote;
  if (known !== vote) violate('one-vote', `two votes in term ${currentTerm}`);
  // A vote that was never durable was never sent, so the store may vote again.
  if (isSaved) store.votes.set(currentTerm, vote);
  if (voteIn(raft) === store.checkedVote) return;
  store.checkedVote = voteIn(raft);
  checkUpToDate(replica, vote);
}

/** The current term and vote, in the format of `StoreRecord.checkedVote`. */
export function voteIn({ currentTerm, votedFor }: RaftState): string {
  return votedFor === null ? '' : `${currentTerm} ${nameOf(votedFor)}`;
}

/** Checks the vote in an outgoing message. */
export function checkSentVote({ store, raft }: Replica, term: number, vote: string): void {
  if (raft.currentTerm === term) {
    const isSaved = raft.durableTicket >= raft.hardStateTicket;
    const isGiven = raft.votedFor !== null && nameOf(raft.votedFor) === vote;
    if (!isSaved || !isGiven) violate('one-vote', `sent a vote of term ${term} that is not saved`);
  }
  const known = store.votes.get(term) ?? vote;
  if (known !== vote) violate('one-vote', `sent two votes in term ${term}`);
  store.votes.set(term, vote);
}

export function checkSavedVote({ durableTerm, votes }: StoreRecord, found: HardState): void {
  const term = Math.max(durableTerm, ...votes.keys());
  if (found.term > term) return;
  const vote = votes.get(term);
  const { votedFor } = found;
  const isKept = votedFor !== null && nameOf(votedFor) === vote && found.term === term;
  if (vote !== undefined && !isKept) violate('one-vote', `the vote of term ${term} is lost`);
  if (found.term < term) violate('monotonic', `term ${term} was lost in a restart`);
}
