/**
 * The leader's handling of append replies.
 *
 * 1. A reply counts only if it is from this term, and from a node and store in the configuration.
 * 2. An acknowledgement at a weaker durability than ours counts as contact, but not as a match.
 * 3. A rejection of an acknowledged index is usually just late. But if its append was sent after the
 *    acknowledgement had arrived, the member has lost synced entries. Its match is then void.
 */
import { type Millis, ZERO_INDEX } from '../../base/units.ts';
import { advanceCommit, doesCount } from './commit.ts';
import type { AppendReply } from './message.ts';
import type { RaftOut } from './out.ts';
import { acceptThrough, findProgress } from './progress.ts';
import { confirmReads } from './reads.ts';
import { receiveRejection, replicate } from './replicate.ts';
import type { Progress, RaftState } from './state.ts';

export function receiveAppendReply(
  state: RaftState,
  out: RaftOut,
  reply: AppendReply,
  now: Millis,
): void {
  if (state.leading === null || reply.term !== state.currentTerm) return;
  const progress = findProgress(state.leading, reply.from);
  if (progress === null) return;
  progress.lastContact = now;
  progress.clockOffset = reply.wall - now;
  progress.ackedRound = Math.max(progress.ackedRound, reply.round);
  if (!reply.accepted) {
    if (provesLoss(state, progress, reply)) {
      progress.matchIndex = ZERO_INDEX;
      out.setBack = progress.member;
    }
    receiveRejection(state, progress, reply);
  } else if (doesCount(state, reply.durability)) {
    if (reply.matchIndex > progress.matchIndex) progress.matchOrder = ++state.leading.matches;
    acceptThrough(progress, state.log, reply.matchIndex);
    progress.matchRound = state.leading.round;
    advanceCommit(state, out);
  }
  replicate(state, out, progress);
  confirmReads(state, out);
}

/** Rule 3. An `unsafe` cluster acknowledges what is not synced, so a loss proves nothing there. */
function provesLoss({ durability }: RaftState, progress: Progress, reply: AppendReply): boolean {
  if (durability === 'unsafe' || reply.rejectedIndex > progress.matchIndex) return false;
  return reply.round > progress.matchRound;
}
