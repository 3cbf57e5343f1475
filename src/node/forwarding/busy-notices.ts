/**
 * A leader that runs long scripts or commands tells the nodes that wait for it, so that their requests
 * do not time out. They cannot see it themselves if the work only reads, or if they lack its group.
 */
import { BUSY_NONCE, type ForwardRequest } from '../../core/forward/codec.ts';
import type { Member } from '../../core/types.ts';
import type { Group } from '../group.ts';
import type { ForwardStream } from '../group-state/forward-stream.ts';
import { sendProgress } from '../proposals/back-pressure.ts';
import type { ForwardingView } from './view.ts';

/** Call it when a node asks about an overdue batch. */
export function tellIfBusy(node: ForwardingView, group: Group, to: Member): void {
  const count = Math.ceil(node.requestTimeout.busyMs);
  if (count === 0) return;
  const term = group.raft.currentTerm;
  sendProgress(node, group, to, {
    nonce: BUSY_NONCE,
    term,
    sequence: 0,
    lowestUnanswered: 0,
    count,
  });
}

export function receiveBusy(
  node: ForwardingView,
  stream: ForwardStream,
  notice: ForwardRequest,
): void {
  if (notice.term !== stream.term) return;
  node.requestTimeout.followLeader(notice.count);
  node.scriptCosts.beWary(node.now);
}
