/**
 * Runs an entry or a batch of reads on a store, for as many turns as the budget needs.
 *
 * At most one job of a node is paused, and no other starts meanwhile. So its rows stay together in
 * the result lanes, and its requests are answered together when it ends.
 */

import type { GroupId, Millis } from '../../base/units.ts';
import { store } from '../../core/apply/step.ts';
import type { StoreEvent, StoreState } from '../../core/engine/state.ts';
import { type CommonView, requestHousekeeping } from '../common.ts';
import type { Group } from '../group.ts';
import { leaderOf } from '../route.ts';
import type { RequestsView, StoreJobView } from './view.ts';

export interface PausedJob {
  readonly group: Group;
  /** The time of the turn in which the job began. */
  readonly since: Millis;
  /** Answers the job's requests. */
  readonly end: () => void;
  /** Ends the requests of an entry that has waited too long for a damaged value. */
  readonly timeOut?: () => void;
}

const RESUME = { kind: 'resume' } as const;
/** A job is long once it has lasted for this share of the timeout of requests. */
const LONG_SHARE = 1 / 10;

/**
 * Every step of a store goes through here. So the reader never sees a table change, and changed
 * settings, users and members take effect in the same turn.
 */
export function stepStore(node: StoreJobView, state: StoreState, event: StoreEvent): void {
  node.readerGuard.beforeStoreStep(state, event);
  const { settings, catalogChanges } = state;
  store.step(state, event, node.now, node.storeOut);
  if (event.kind !== 'read') node.hasGrown = true;
  if (state.settings !== settings || state.catalogChanges !== catalogChanges)
    requestHousekeeping(node);
}

export function runJob(node: StoreJobView, group: Group, event: StoreEvent, end: () => void): void {
  stepStore(node, group.store, event);
  node.pausedJob = group.store.paused === null ? null : { group, since: node.now, end };
  if (node.pausedJob === null) end();
}

export function resumeJob(node: RequestsView, { group, since, end }: PausedJob): void {
  const { running, storeBudget } = node;
  const { spent } = storeBudget;
  const isLong = node.now - since >= LONG_SHARE * node.config.requestTimeoutMs;
  if (isLong && (running.entry !== null || readExtendsTimeouts(node, group.id))) {
    node.requestTimeout.noteLongWork();
  }
  running.isPaused = false;
  stepStore(node, group.store, RESUME);
  if (running.entry !== null) {
    running.work += storeBudget.spent - spent;
    running.isPaused = group.store.paused !== null;
  }
  if (group.store.paused !== null) return;
  node.pausedJob = null;
  end();
}

/**
 * Whether a long read of the group extends the timeouts of requests, as a long entry always does. Stale
 * reads go on without a quorum, and must not put off the timeouts that report that.
 */
export const readExtendsTimeouts = (node: CommonView, id: GroupId): boolean =>
  leaderOf(node, node.routes[id]!) !== null;

/**
 * Runs `replace`, which gives up the group's state, once the group has no paused job. To end that job
 * at once could take seconds.
 */
export function afterJob(node: StoreJobView, group: Group, replace: () => void): void {
  const { pausedJob } = node;
  if (pausedJob?.group !== group) {
    replace();
    return;
  }
  const end = (): void => {
    pausedJob.end();
    replace();
  };
  node.pausedJob = { ...pausedJob, end };
}
