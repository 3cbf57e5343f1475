/**
 * Takes WATCH and SYNC from their arrival to a place in the log.
 *
 *   pass the barrier in the watcher's groups → start, or note the `synced` that is due
 *
 * So a cursor that is still ahead of this node then is ahead of the cluster.
 */

import { type Budget, WORK } from '../../core/budget/budget.ts';
import { allowsScope, type Cursor } from '../../core/protocol/resp/watching.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { Barrier } from '../feeds/barrier.ts';
import { isInHistory, isLeaderless } from '../feeds/progress.ts';
import { isCutOff } from '../metrics/leader-contact.ts';
import { lostQuorumOf } from '../requests/queues.ts';
import type { Route } from '../route.ts';
import { endCompacted, endWatcher, pushCursor } from './pushes.ts';
import { faultOfRoute, routesOf } from './scopes.ts';
import type { EndCode } from './state.ts';
import type { WatchView } from './view.ts';
import { ALL_GROUPS, covers, ownRevisions, type Watcher } from './watcher.ts';

/** Finding the chunk of a cursor. */
const START_WORK = 16 * WORK.KEY;
/** One connection may use this part of the node's memory for watchers. */
const CONNECTIONS_AT_LIMIT = 4;

/** The requests of one turn for one group, or for all: each watcher with its number of SYNCs. */
interface Round {
  readonly barrier: Barrier;
  readonly asked: Map<Watcher, number>;
}

export class Rounds {
  /** The last step has stopped at its budget. */
  isUnfinished = false;
  #arrived = new Map<Watcher, number>();
  /** By the watchers' group, oldest first. */
  readonly #waiting = new Map<number, Round[]>();

  get isEmpty(): boolean {
    return this.#arrived.size + this.#waiting.size === 0;
  }

  get hasArrivals(): boolean {
    return this.#arrived.size > 0;
  }

  add(watcher: Watcher, syncs: number): void {
    this.#arrived.set(watcher, (this.#arrived.get(watcher) ?? 0) + syncs);
  }

  /** `isCurrent`: the node may serve watchers, and has woken them for its whole history. */
  step(node: WatchView, isCurrent: boolean, budget: Budget): void {
    if (this.hasArrivals) this.#newRounds(node);
    for (const [group, waiting] of this.#waiting) {
      advance(node, { routes: routesOf(node, group), waiting }, isCurrent, budget);
      if (waiting.length === 0) this.#waiting.delete(group);
    }
    this.isUnfinished = budget.isSpent;
  }

  #newRounds(node: WatchView): void {
    const arrived = this.#arrived;
    this.#arrived = new Map();
    for (const watcher of [...arrived.keys()].reverse()) {
      if (watcher.hasEnded || hasStarted(watcher)) continue;
      if (node.watch.history.bytesMax === 0) endWatcher(node, watcher, 'WATCH_DISABLED');
      else if (!hasRoom(node, watcher)) {
        const connection = node.connections.find(watcher.outlet.observer.connection);
        node.ports.access.limited('watches', connection?.address ?? '');
        endWatcher(node, watcher, 'OVERLOADED', 'too many watches on this connection or node');
      }
    }
    const barrier = new Barrier(node);
    for (const [watcher, syncs] of arrived) {
      const waiting = this.#waiting.get(watcher.group) ?? [];
      this.#waiting.set(watcher.group, waiting);
      if (waiting.at(-1)?.barrier !== barrier) waiting.push({ barrier, asked: new Map() });
      waiting.at(-1)!.asked.set(watcher, syncs);
    }
  }
}

const hasStarted = ({ interest, isBackfilled }: Watcher): boolean =>
  interest !== null || isBackfilled;

function advance(
  node: WatchView,
  { routes, waiting }: { readonly routes: readonly Route[]; readonly waiting: Round[] },
  isCurrent: boolean,
  budget: Budget,
): void {
  for (const { barrier } of waiting) if (!barrier.ask(node, routes)) break;
  const lost = routes.map((route) => lostQuorumOf(node, route)).find((why) => why !== null);
  const isSound = routes.every((route) => faultOfRoute(node, route) === null);
  const mayStart = isCurrent && isSound && routes.every((route) => isInHistory(node, route));
  for (let round = waiting[0]; round !== undefined && !budget.isSpent; round = waiting[0]) {
    const { barrier } = round;
    const isReady = mayStart && routes.every((route) => barrier.isPassed(route));
    const refusal = isReady
      ? null
      : lost === undefined
        ? refusalOf(node, barrier, routes)
        : 'NO_LEADER';
    if (!isReady && refusal === null) break;
    for (const [watcher, syncs] of round.asked) {
      if (budget.isSpent) break;
      round.asked.delete(watcher);
      if (watcher.hasEnded) continue;
      budget.spent +=
        refusal === null ? admit(node, watcher, syncs) : endWatcher(node, watcher, refusal, lost);
    }
    if (round.asked.size === 0) waiting.shift();
  }
}

function hasRoom({ watch, config: { watcherBytesMax } }: WatchView, { outlet }: Watcher): boolean {
  const ownMax = watcherBytesMax / CONNECTIONS_AT_LIMIT;
  return watch.watchers.bytes <= watcherBytesMax && outlet.bytes <= ownMax;
}

/** Why the round's watchers are refused, or null if the round may go on waiting. */
function refusalOf(node: WatchView, barrier: Barrier, routes: readonly Route[]): EndCode | null {
  if (!barrier.isOverdue(node)) return null;
  return isCutOff(node) || routes.some((route) => isLeaderless(node, route))
    ? 'NO_LEADER'
    : 'UNAVAILABLE';
}

function admit(node: WatchView, watcher: Watcher, syncs: number): number {
  watcher.syncs += syncs;
  if (!hasStarted(watcher)) return START_WORK + accept(node, watcher);
  node.watch.watchers.rouse(watcher);
  return WORK.KEY;
}

function accept(node: WatchView, watcher: Watcher): number {
  const { history, backfills } = node.watch;
  const { request, outlet } = watcher;
  const { after } = request;
  const { login, isResp3 } = outlet.observer;
  if (!isResp3 || !allowsScope(login.rights, request))
    return endWatcher(node, watcher, 'FORBIDDEN');
  watcher.revisions = revisionsOf(watcher, history.latest).map((it) => Math.max(0, it));
  const fault = after === null ? null : faultOfCursor(node, watcher, after);
  if (fault !== null) return endWatcher(node, watcher, 'BAD_CURSOR', fault);
  const revisions = ownRevisions(watcher);
  if (history.holds(revisions)) start(node, watcher);
  else if (revisions.every((revision, group) => revision >= lowestFloor(node, group))) {
    backfills.add(watcher);
  } else return endCompacted(node, watcher);
  return pushCursor(node, watcher, 'start');
}

/** A cursor may name only the groups that the watcher follows, as a read or a range does. */
function revisionsOf({ request, group: scope }: Watcher, latest: readonly number[]) {
  const given = request.after?.revisions ?? latest;
  if (scope === ALL_GROUPS) {
    return given.length === latest.length - 1 ? [latest[0]!, ...given] : given;
  }
  return given.length === 1 ? latest.with(scope, given[0]!) : given;
}

/** The lower of this node's floor and the leader's. The only group gets no backfill. */
function lowestFloor({ watch, routes }: WatchView, group: number): number {
  const { round, floor } = routes[group]!.routing.feed.asker.answer;
  const own = watch.history.floors[group]!;
  return round === 0 || group === CATALOG_GROUP ? own : Math.min(own, floor);
}

/** The history has every change after the watcher's revisions. */
export function start({ watch: { history, watchers } }: WatchView, watcher: Watcher): void {
  const isNew = watcher.request.after === null;
  watcher.position = isNew ? history.end : history.seek(ownRevisions(watcher));
  watcher.startedAt = history.end;
  watchers.start(watcher);
}

function faultOfCursor(node: WatchView, watcher: Watcher, { cluster }: Cursor): string | null {
  const { latest } = node.watch.history;
  const { revisions, group: scope } = watcher;
  if (!node.cluster!.startsWith(cluster ?? '')) return 'the cursor is from another cluster';
  if (revisions.length !== latest.length) {
    return `the cursor needs one revision for each group, and there are ${latest.length}`;
  }
  const isAhead = revisions.some(
    (revision, group) => covers(scope, group, latest.length) && revision > latest[group]!,
  );
  const at = latest.map((revision) => Math.max(0, revision)).join(',');
  return isAhead ? `the cursor is ahead of the cluster, which is at ${at}` : null;
}
