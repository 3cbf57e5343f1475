/**
 * Spares a worker that waits again its probe. It blocks on the *assumption* that this node's replica
 * is current. A stale replica could hide an element or a key of another type, so the waiter does not
 * time out until one of these has confirmed the assumption:
 *
 * 1. This node led the group, and has committed a later entry in the same term.
 * 2. The replica has applied a write that this node's waiters sent later, and still has nothing for it.
 * 3. The probe, which is sent after all if the replica shows another type, or if no such write comes soon.
 */

import { spanOf } from '../../core/commands/collection.ts';
import { peekCollection } from '../../core/engine/collections/peek.ts';
import { lastIndex } from '../../core/raft/log.ts';
import { reportingReplica } from '../feeds/progress.ts';
import { type Group, isLeading } from '../group.ts';
import { CONFIRM_DELAY_MS } from '../redelivery/settlements.ts';
import { servingReplica } from '../route.ts';
import { block, unblock } from './attempts.ts';
import { later, pauseEnd } from './later.ts';
import type { WaitersView } from './view.ts';
import type { Waiter } from './waiter.ts';

/** The replica of the waiter's keys, if it has nothing to offer the waiter and no key of another type. */
function quietReplica(node: WaitersView, { queues, wait, wanted }: Waiter): Group | null {
  const { route } = queues[0]!;
  const replica = servingReplica(route) && reportingReplica(route);
  if (replica?.rebuild !== null || node.pausedJob !== null || wanted !== null) return null;
  for (const queue of queues) {
    const type = peekCollection(replica.store, queue.database, spanOf(queue.key))?.type;
    if ((type ?? wait.type) !== wait.type || node.waiters.queues.changed.has(queue)) return null;
  }
  return replica;
}

/** Blocks a new waiter without a probe. Returns false if it needs one. */
export function tryAssumption(node: WaitersView, waiter: Waiter): boolean {
  const replica = waiter.mayAssume && !waiter.spansGroups ? quietReplica(node, waiter) : null;
  waiter.mayAssume = false;
  if (replica === null || node.now >= waiter.timeoutAt) return false;
  const { raft, store } = replica;
  const isCurrent =
    store.appliedTerm === raft.currentTerm && store.appliedIndex >= raft.commitIndex;
  const term = isLeading(replica) && isCurrent ? raft.currentTerm : null;
  // A leader waits longer, because the confirmation of the worker's last pop will serve rule 1.
  const until = term === null ? pauseEnd(node) : node.now + 2 * CONFIRM_DELAY_MS;
  block(node, waiter);
  waiter.isProbed = false;
  waiter.assumption = {
    term,
    index: lastIndex(raft.log),
    write: node.waiters.requests.next,
    until,
  };
  later(node, waiter);
  return true;
}

/** For a waiter that is blocked and not probed. Without an assumption, its next step is the probe. */
export function reviewAssumption(node: WaitersView, waiter: Waiter): void {
  const { assumption, queues, timeoutAt } = waiter;
  if (assumption !== null) {
    const { route } = queues[0]!;
    const store = route.replica?.store;
    const isQuiet = quietReplica(node, waiter) !== null;
    const hasLed = store?.appliedTerm === assumption.term && store.appliedIndex > assumption.index;
    const hasCaughtUp = isQuiet && node.waiters.requests.lastApplied(route) >= assumption.write;
    if (hasLed || hasCaughtUp) block(node, waiter);
    else if (isQuiet && node.now < Math.min(assumption.until, timeoutAt)) later(node, waiter);
    else waiter.assumption = null;
  }
  if (!waiter.isProbed && node.now >= timeoutAt) unblock(node, waiter);
}
