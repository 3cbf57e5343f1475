/** one-vote: a store votes once per term. A vote that is durable or was sent survives a restart. */
import type { RaftState } from '../../../src/core/raft/state.ts';
import type { HardState } from '../../../src/core/types.ts';
import { nameOf, type Scene, type StoreRecord } from '../online/records.ts';
import { violate } from '../online/violate.ts';
import { checkUpToDate } from './leader-completeness.ts';

export function checkVote(scene: Scene): void {
  const { store, raft } = scene;
  if (raft.votedFor === null) return;
  const { currentTerm } = raft;
  const isSaved = raft.durableTicket >= raft.hardStateTicket;
  const { looked } = store;
  // Most turns change nothing of this.
  const isOld = looked.vote === raft.votedFor && looked.isVoteSaved === isSaved;
  if (isOld && looked.voteTerm === currentTerm) return;
  looked.vote = raft.votedFor;
  looked.voteTerm = currentTerm;
  looked.isVoteSaved = isSaved;
  const vote = nameOf(raft.votedFor);
  const known = store.votes.get(currentTerm) ?? vote;
  if (known !== vote) violate('one-vote', `two votes in term ${currentTerm}`);
  // A vote that was never durable was never told either, and may be given again.
  if (isSaved) store.votes.set(currentTerm, vote);
  if (voteIn(raft) === store.judgedVote) return;
  store.judgedVote = voteIn(raft);
  checkUpToDate(scene, vote);
}

/** The vote of the present term, as the record remembers that it was judged. */
export function voteIn({ currentTerm, votedFor }: RaftState): string {
  return votedFor === null ? '' : `${currentTerm} ${nameOf(votedFor)}`;
}

/** A vote in a reply that leaves now. */
export function checkToldVote({ store, raft }: Scene, term: number, vote: string): void {
  if (raft.currentTerm === term) {
    const isSaved = raft.durableTicket >= raft.hardStateTicket;
    const isGiven = raft.votedFor !== null && nameOf(raft.votedFor) === vote;
    if (!isSaved || !isGiven) violate('one-vote', `told a vote of term ${term} that is not saved`);
  }
  const known = store.votes.get(term) ?? vote;
  if (known !== vote) violate('one-vote', `told two votes in term ${term}`);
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
