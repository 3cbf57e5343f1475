/**
 * Gives watchers their events. It runs only when they have been woken for the whole history.
 *
 * 1. A watcher gets one batch, and then waits behind the others.
 * 2. Watchers at the same position share the batch's bytes.
 * 3. Only a watcher that has had every change gets `progress` and `synced`.
 */

import { type Budget, WORK } from '../../core/budget/budget.ts';
import { CHANGE } from '../../core/engine/change-lane.ts';
import { allowsScope } from '../../core/protocol/resp/watching.ts';
import { reportedAge } from '../feeds/progress.ts';
import type { Outlet } from './outlets.ts';
import {
  coldStringOf,
  endCompacted,
  endWatcher,
  pushCursor,
  pushEvents,
  pushProgress,
} from './pushes.ts';
import { routesOf } from './scopes.ts';
import type { Searched } from './search.ts';
import { Trail } from './trail.ts';
import type { WatchView } from './view.ts';
import { ownRevisions, type Watcher } from './watcher.ts';

/** A state that is older than this many election timeouts gives no progress. */
const FRESH_TIMEOUTS = 4;

export function deliver(node: WatchView, queue: Set<Watcher>, budget: Budget): void {
  for (const watcher of queue) {
    if (budget.isSpent) return;
    queue.delete(watcher);
    budget.spent += takeTurn(node, watcher);
  }
}

/** Returns the work. */
function takeTurn(node: WatchView, watcher: Watcher): number {
  const work = WORK.KEY + checkRights(node, watcher.outlet);
  if (watcher.hasEnded) return work;
  if (watcher.outlet.hasRoom(node)) return work + serve(node, watcher);
  node.watch.watchers.stall(watcher);
  return work;
}

/** Runs the shared search, and serves the watchers that it releases. */
export function searchHistory(node: WatchView, budget: Budget): void {
  const { history, record, watchers } = node.watch;
  const searched: Searched<Watcher> = {
    start: history.start,
    end: history.end,
    watcherCount: watchers.all.size,
    read(place) {
      record.read(place.position);
      place.position = record.next;
      return record.kind === CHANGE.FLUSH ? 'all' : record;
    },
    isWanted: ({ interest, revisions }) =>
      interest!.isInScope(record) && record.revision > revisions[record.group]!,
    release(watcher, trail) {
      watcher.trail = trail;
      watcher.position = trail.skip(watcher.position);
      budget.spent += takeTurn(node, watcher);
    },
  };
  watchers.search.step(searched, budget);
}

/** Ends the connection's watchers that it may no longer have. Returns the work. */
export function checkRights(node: WatchView, outlet: Outlet): number {
  const { login, isResp3 } = outlet.observer;
  if (login.rights === outlet.rights && isResp3) return 0;
  outlet.rights = login.rights;
  let work = 0;
  for (const watcher of outlet.watchers.values()) {
    const isAllowed = isResp3 && allowsScope(login.rights, watcher.request);
    work += isAllowed ? WORK.KEY : endWatcher(node, watcher, 'FORBIDDEN');
  }
  return work;
}

function serve(node: WatchView, watcher: Watcher): number {
  const { history, watchers } = node.watch;
  const interest = watcher.interest!;
  watcher.position = interest.skip(watcher.position, history.end);
  if (watcher.position < history.start) {
    if (!history.holds(ownRevisions(watcher))) return endCompacted(node, watcher);
    watcher.position = interest.skip(history.start, history.end);
  }
  const work = watcher.position < history.end ? sendBatch(node, watcher) : 0;
  if (watcher.hasEnded) return work;
  if (watcher.position < history.end) {
    watchers.enqueue(watcher);
    return work;
  }
  return work + settle(node, watcher);
}

function sendBatch(node: WatchView, watcher: Watcher): number {
  const { history, record, out, shared } = node.watch;
  const { position, revisions } = watcher;
  const interest = watcher.interest!;
  const mayShare = position >= watcher.startedAt;
  const isShared = mayShare && interest.batch?.from === position;
  watcher.trail = interest.knows(position) ? null : (watcher.trail ?? new Trail());
  const source = {
    record,
    end: history.end,
    through: Number.POSITIVE_INFINITY,
    trail: watcher.trail,
    out,
    readCold: () => coldStringOf(node),
    turnWorkMax: node.config.turnWorkMax,
  };
  const after = mayShare ? null : revisions;
  const batch = isShared ? interest.batch! : interest.read(source, position, after);
  if (batch === null) return endCompacted(node, watcher);
  if (mayShare && !isShared && interest.count > 1) {
    interest.batch = batch;
    shared.push(interest);
  }
  if (!isShared && watcher.trail !== null) node.watch.ownReads += batch.reads;
  watcher.position = batch.to;
  const work = isShared ? 0 : batch.work;
  if (batch.count === 0) return work;
  if (batch.isWhole) revisions[batch.group] = batch.revision;
  return work + pushEvents(node, watcher, batch);
}

/** The watcher has caught up. */
function settle(node: WatchView, watcher: Watcher): number {
  const { history, watchers } = node.watch;
  for (let group = 0; group < history.latest.length; group++) {
    watcher.revisions[group] = Math.max(watcher.revisions[group]!, history.latest[group]!);
  }
  let work = 0;
  for (; watcher.syncs > 0 && watcher.outlet.hasRoom(node); watcher.syncs--) {
    work += pushCursor(node, watcher, 'synced');
  }
  if (watcher.syncs > 0) watchers.stall(watcher);
  else watchers.rest(watcher);
  if (!watcher.wantsProgress) return work;
  watcher.wantsProgress = false;
  const ageMs = Math.max(...routesOf(node, watcher.group).map((route) => reportedAge(node, route)));
  const isFresh = ageMs <= FRESH_TIMEOUTS * node.config.electionTimeoutMs;
  return work + (isFresh ? pushProgress(node, watcher, Math.ceil(ageMs)) : 0);
}
