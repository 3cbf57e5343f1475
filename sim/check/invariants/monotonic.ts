/** monotonic: the term, the commit index and the applied index of a store never decrease. */
import type { Replica } from '../online/records.ts';
import { violate } from '../online/violate.ts';

export function checkMonotonic({ store, raft }: Replica): void {
  if (raft.currentTerm < store.durableTerm) violate('monotonic', 'the term decreased');
  if (raft.durableTicket >= raft.hardStateTicket) store.durableTerm = raft.currentTerm;
  if (raft.commitIndex < store.commit) violate('monotonic', 'the commit index decreased');
  if (raft.appliedIndex < store.applied) violate('monotonic', 'the applied index decreased');
  store.term = raft.currentTerm;
  store.commit = raft.commitIndex;
  store.applied = raft.appliedIndex;
  store.durable = raft.durableIndex;
}
