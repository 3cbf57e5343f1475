/** Invariants of one node's watchers and trackers. They hold between the turns of a serving node. */
import { assert } from '../../../src/base/assert.ts';
import type { WatchState } from '../../../src/node/watch/state.ts';
import type { WatchView } from '../../../src/node/watch/view.ts';
import { covers, type Watcher } from '../../../src/node/watch/watcher.ts';

export function checkWatch({ watch, routes }: WatchView): void {
  const { watchers, trackers, history } = watch;
  assert(watchers.position <= history.end, 'watch', 'woken for changes beyond the history');
  let [bytes, count, started] = [0, watchers.all.size, 0];
  for (const watcher of watchers.all) {
    checkPlace(watch, watcher);
    if (watcher.interest !== null) checkCursor(watch, watcher);
    bytes += watcher.bytes;
    started += Number(watcher.interest !== null);
  }
  assert(bytes === watchers.bytes, 'memory-bound', 'miscounted bytes of watchers');
  for (const { id } of routes) {
    count -= watchers.countOf[id]!;
    started -= watchers.startedOf[id]!;
  }
  assert(routes.length === 0 || count === 0, 'watch', 'miscounted watchers of a group');
  assert(started === 0, 'watch', 'miscounted started watchers of a group');
  for (const tracker of trackers.byConnection.values()) {
    const isOwed = tracker.hasPending && !trackers.due.has(tracker);
    assert(!isOwed, 'watch', 'an invalidation that no turn will send');
  }
}

/** A watcher that is nowhere gets nothing more. One that is in two places gets events twice. */
function checkPlace({ watchers }: WatchState, watcher: Watcher): void {
  const { outlet, interest, request } = watcher;
  const isIdle = interest?.idle.has(watcher) === true;
  const isStalled = outlet.stalled.has(watcher);
  const queued = Number(watchers.due.has(watcher)) + Number(watchers.behind.has(watcher));
  const places = queued + Number(watchers.search.has(watcher)) + Number(isIdle) + Number(isStalled);
  assert(places === Number(interest !== null), 'watch', 'a watcher is not in exactly one place');
  const isOwed = watcher.syncs > 0 || watcher.wantsProgress;
  assert(!(isIdle && isOwed), 'watch', 'an idle watcher waits for a push');
  assert(!isStalled || watchers.outlets.full.has(outlet), 'watch', 'a stall that cannot end');
  assert(watchers.find(outlet.observer, request.id) === watcher, 'watch', 'an id has no watcher');
  assert(outlet.pieces.length === 0, 'watch', 'a push was left behind by its turn');
}

function checkCursor({ history, ending }: WatchState, watcher: Watcher): void {
  const { latest, floors, end } = history;
  assert(watcher.position <= end, 'watch', 'a watcher is beyond the history');
  // A history that has started over may be at a lower revision.
  if (ending !== null) return;
  const isAhead = watcher.revisions.some(
    (revision, group) =>
      covers(watcher.group, group, latest.length) &&
      revision > Math.max(latest[group]!, floors[group]!),
  );
  assert(!isAhead, 'watch', 'a cursor covers changes that this node has not had');
}
