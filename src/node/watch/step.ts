/**
 * The part of a turn that serves watches and client tracking (ADR 0037).
 *
 *   stores → history → watcher-table.ts → delivery.ts → outlets.ts   rounds.ts: WATCH and SYNC
 *                    → tracker-table.ts → invalidations.ts           server.ts: what commands ask
 */

import { clearList } from '../../base/lists.ts';
import { Budget, WORK } from '../../core/budget/budget.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { askForCommits } from '../feeds/barrier.ts';
import { followGroup } from '../feeds/entries.ts';
import { reportingReplica, wantReports } from '../feeds/progress.ts';
import { KIND } from '../group-state/feed.ts';
import type { Route } from '../route.ts';
import { checkRights, deliver, searchHistory } from './delivery.ts';
import { serveTrackers } from './invalidations.ts';
import { endCompacted, endWatcher } from './pushes.ts';
import { start } from './rounds.ts';
import { faultOfNode, faultOfRoute } from './scopes.ts';
import type { EndCode } from './state.ts';
import type { WatchView } from './view.ts';
import { ALL_GROUPS } from './watcher.ts';

/** Progress is due after this many default election timeouts. Clients leave a node that is silent. */
const PROGRESS_TIMEOUTS = 2;

const hasWatchers = ({ watch: { watchers, rounds } }: WatchView): boolean =>
  watchers.all.size > 0 || !rounds.isEmpty;

export const isWatchIdle = (node: WatchView): boolean =>
  (node.watch.watchers.all.size + node.watch.trackers.byConnection.size === 0 &&
    node.watch.rounds.isEmpty) ||
  node.phase === 'failed' ||
  node.phase === 'stopped';

/** Call it after the turn's replies were sent. */
export function serveWatchers(node: WatchView): void {
  const { watch, connections } = node;
  node.usesWatch = !isWatchIdle(node);
  if (!node.usesWatch) return;
  askForCommits(node);
  const isTracking = watch.trackers.byConnection.size > 0;
  let isBlind = false;
  watch.history.expect(node.routes.length);
  if (node.pausedJob === null) followReplicas(node);
  for (const route of node.routes) {
    const { countOf } = watch.watchers;
    if (route.id === CATALOG_GROUP) continue;
    if (!isTracking && countOf[ALL_GROUPS]! + countOf[route.id]! === 0) continue;
    wantReports(node, route, KIND.CHANGES);
    isBlind = checkGroup(node, route) || isBlind;
  }
  const fault = faultOfNode(node);
  watch.hasWork = false;
  if (hasWatchers(node)) stepWatchers(node, fault);
  if (isTracking) serveTrackers(node, isBlind || fault !== null);
  connections.flush(node.now);
}

function followReplicas(node: WatchView): void {
  node.watch.isRestoring = false;
  for (const { route } of node.groups) {
    const replica = reportingReplica(route);
    if (replica === null) continue;
    followGroup(node, replica);
    node.watch.isRestoring ||= replica.store.fence.isRestoring;
  }
}

/** Notes if the watchers of one of several groups must end. Returns whether it has a fault. */
function checkGroup(node: WatchView, route: Route): boolean {
  const { watchers, history, restartsOf, broken } = node.watch;
  const { id } = route;
  const fault = faultOfRoute(node, route);
  const isBroken = fault !== null || restartsOf[id] !== history.restartsOf[id];
  const started = watchers.startedOf[ALL_GROUPS]! + watchers.startedOf[id]!;
  if (isBroken && started > 0) broken.set(id, fault ?? 'UNAVAILABLE');
  restartsOf[id] = history.restartsOf[id]!;
  return fault !== null;
}

function stepWatchers(node: WatchView, fault: EndCode | null): void {
  const { watch, config } = node;
  const { watchers, history, rounds, shared } = watch;
  const newBudget = (): Budget => new Budget(config.turnWorkMax);
  if (watch.gaps !== history.gaps || fault !== null) watch.ending = fault ?? 'UNAVAILABLE';
  watch.gaps = history.gaps;
  if (watch.ending === null && !watchers.follow(newBudget())) watch.ending = 'COMPACTED';
  if (isEnding(node)) endBroken(node, newBudget());
  const mayServe = !isEnding(node) && fault === null;
  const isFollowed = watchers.position === history.end;
  // Nothing is shown by rights that may be out of date.
  const isCurrent = mayServe && isFollowed && node.connections.logins.users.isKnown;
  rounds.step(node, isCurrent, newBudget());
  if (isCurrent) {
    if (watch.backfills.isBusy) watch.backfills.step(node, (watcher) => start(node, watcher));
    tick(node, newBudget());
    resumeStalled(node);
    deliver(node, watchers.due, newBudget());
    deliver(node, watchers.behind, newBudget());
    if (watchers.search.size > 0) searchHistory(node, newBudget());
  }
  for (const interest of shared) interest.batch = null;
  clearList(shared);
  watchers.outlets.send(node);
  if (!node.ports.net.keepsBytes) watch.out.arena.rewind();
  if (isCurrent) resumeStalled(node);
  const queued = watchers.due.size + watchers.behind.size + watchers.search.size;
  const hasTurns = queued > 0 || watch.unticked !== null || watch.backfills.hasWork;
  watch.hasWork = isEnding(node) || rounds.isUnfinished || (isCurrent && hasTurns);
  watch.hasWork ||= mayServe && !isFollowed;
}

const isEnding = ({ watch }: WatchView): boolean => watch.ending !== null || watch.broken.size > 0;

/**
 * Ends the watchers of groups with a break in their history. A watcher that still waits for its
 * start has missed nothing.
 */
function endBroken(node: WatchView, budget: Budget): void {
  const { watch } = node;
  const [any] = watch.broken.values();
  for (const watcher of watch.watchers.all) {
    const { group, interest, isBackfilled } = watcher;
    const code = watch.ending ?? (group === ALL_GROUPS ? any : watch.broken.get(group));
    if (code === undefined || (interest === null && !isBackfilled)) continue;
    if (budget.isSpent) return;
    const work =
      code === 'COMPACTED' ? endCompacted(node, watcher) : endWatcher(node, watcher, code);
    budget.spent += WORK.KEY + work;
  }
  if (watch.ending !== null) watch.watchers.position = watch.history.end;
  watch.ending = null;
  watch.broken.clear();
}

/** Asks each watcher for progress, and ends those that have lost their rights. */
function tick(node: WatchView, budget: Budget): void {
  const { watch, now, givenConfig } = node;
  if (watch.unticked === null && now >= watch.progressAt) {
    watch.progressAt = now + PROGRESS_TIMEOUTS * givenConfig.electionTimeoutMs;
    watch.unticked = watch.watchers.all.values();
  }
  while (watch.unticked !== null && !budget.isSpent) {
    const { done, value: watcher } = watch.unticked.next();
    if (done === true) watch.unticked = null;
    else {
      budget.spent += 4 * WORK.KEY + checkRights(node, watcher.outlet);
      watcher.wantsProgress = true;
      watch.watchers.rouse(watcher);
    }
  }
}

function resumeStalled(node: WatchView): void {
  const { watchers } = node.watch;
  for (const outlet of watchers.outlets.full) {
    if (!outlet.hasRoom(node)) continue;
    watchers.outlets.full.delete(outlet);
    for (const watcher of outlet.stalled) watchers.enqueue(watcher);
    outlet.stalled.clear();
  }
}

export function watchDeadline(node: WatchView): number {
  if (isWatchIdle(node)) return Number.POSITIVE_INFINITY;
  const { watch, now, config } = node;
  return watch.hasWork || watch.rounds.hasArrivals ? now : now + config.heartbeatMs;
}
