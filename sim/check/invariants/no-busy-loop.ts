/**
 * queue-bound: an idle node sleeps. An expired timer that is not rescheduled fires in every turn.
 * It uses a whole core and repeats its messages without limit.
 *
 * Only sliced work may ask for the next turn at once: writing a snapshot, freeing memory, and
 * what has stopped at the turn's budget or was committed late in the turn. Watchers must advance,
 * and so must a cache's census and a long EXEC.
 */

import type { Millis } from '../../../src/base/units.ts';
import { store } from '../../../src/core/apply/step.ts';
import { evictionOf } from '../../../src/core/features/eviction/eviction.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';

/** A deadline may be this close after a turn, but not for many milliseconds in a row. */
const NEAR_MS = 1;
const MOMENTS_MAX = 32;

export class BusyLoopCheck {
  #moments = 0;
  #lastTurn = 0;
  /** When waiters try again. A slow process may find that due in each of its turns. */
  #retryAt = Number.POSITIVE_INFINITY;
  #progress = 0;

  restarted(): void {
    this.#moments = 0;
  }

  /** `dueAt` is the deadline that the node set at the end of its previous turn. */
  afterTurn(node: NodeState, dueAt: Millis): void {
    const before = this.#lastTurn;
    this.#lastTurn = node.now;
    const hasRetried = this.#retryAt > before + NEAR_MS && this.#retryAt <= node.now;
    this.#retryAt = node.waiters.laterAt;
    const progress = this.#progress;
    this.#progress = node.watch.watchers.position + node.watch.watchers.search.reads;
    if (node.etcd !== null)
      this.#progress += node.etcd.watchers.search.reads + node.etcd.watchers.ownReads;
    for (const { position } of node.watch.watchers.all) this.#progress += position;
    for (const group of node.groups)
      this.#progress += evictionOf(group.store)?.census.position ?? 0;
    this.#progress += node.connections.sender.execWork;
    const isBusy = hasRetried || this.#progress !== progress || hasWork(node) || awaitsReview(node);
    if (dueAt > before + NEAR_MS || isBusy) this.#moments = 0;
    else if (node.now > before) this.#moments++;
    if (this.#moments <= MOMENTS_MAX) return;
    violate('queue-bound', `node ${node.config.id} keeps waking up with nothing to do`);
  }
}

/** A review of the value files that finds a job paused tries again in each slice, which some seeds set to 1 ms. */
const awaitsReview = ({ config, pausedJob, values, now }: NodeState): boolean =>
  config.reclaimMs <= NEAR_MS && pausedJob !== null && values.reviewAt <= now;

function hasWork({ groups, records, now, storeBudget, connections }: NodeState): boolean {
  if (records.length > 0 || storeBudget.spent + connections.intake.budget.spent > 0) return true;
  for (const { files, store: state, applyThrough } of groups) {
    if (files.save !== null || state.appliedIndex < applyThrough) return true;
    if (store.deadline(state) <= now) return true;
  }
  return false;
}
