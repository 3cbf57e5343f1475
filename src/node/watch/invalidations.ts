/**
 * Sends the invalidations of client tracking.
 *
 * Whenever a connection may miss one, it is told to drop its whole cache: after a gap in the history
 * or a change of its rights, and again and again while this node cannot follow the log.
 */

import { Budget, WORK } from '../../core/budget/budget.ts';
import type { RespState } from '../../core/protocol/resp/state.ts';
import type { Connection } from '../clients/connection.ts';
import { SEND_WORK, unsentBytesMax } from './outlets.ts';
import type { Tracker } from './tracker.ts';
import type { WatchView } from './view.ts';

const CHANNEL = '__redis__:invalidate';
const VISIT_WORK = 16 * WORK.STEP;

export function serveTrackers(node: WatchView, isBlind: boolean): void {
  const { watch, config, connections, now } = node;
  const { trackers } = watch;
  noteOpenSlots(node);
  const isFollowed = trackers.follow(new Budget(config.turnWorkMax));
  // A request that is parsed and not routed has no slot yet.
  if (connections.out.requests.count === 0) trackers.asking.clear();
  if (now >= trackers.checkAt) checkTrackers(node);
  if (isBlind && now >= trackers.dropAt) {
    trackers.invalidateAll();
    trackers.dropAt = now + node.givenConfig.electionTimeoutMs;
  }
  const budget = new Budget(config.turnWorkMax);
  for (const tracker of connections.logins.users.isKnown || isBlind ? [...trackers.due] : []) {
    if (budget.isSpent) break;
    if (!trackers.due.delete(tracker)) continue;
    budget.spent += VISIT_WORK + send(node, tracker);
    if (tracker.hasPending && !tracker.hasLeft) trackers.due.add(tracker);
  }
  watch.hasWork ||= !isFollowed || budget.isSpent;
}

/** Notes which replies must be sent before the next invalidation. */
function noteOpenSlots({ watch: { trackers }, connections }: WatchView): void {
  for (const tracker of trackers.asking) {
    tracker.slot = connections.find(tracker.observer.connection)!.slots.tail;
  }
  for (const id of trackers.newTargets) {
    const target = connections.find(id);
    if (target !== null) target.protocol.resp!.redirectSlot = target.slots.tail;
    if (target === null || connections.out.requests.count === 0) trackers.newTargets.delete(id);
  }
}

function checkTrackers(node: WatchView): void {
  const { trackers } = node.watch;
  trackers.checkAt = node.now + node.config.heartbeatMs;
  for (const tracker of trackers.byConnection.values()) {
    if (checkRights(tracker) || checkMissed(node, tracker)) trackers.due.add(tracker);
  }
}

/** Drops the client's whole cache if its rights have changed. Returns whether they have. */
function checkRights(tracker: Tracker): boolean {
  const { rights } = tracker.observer.login;
  if (rights === tracker.rights) return false;
  tracker.rights = rights;
  tracker.invalidateAll();
  return true;
}

/** Drops the cache of a tracker that has missed an invalidation. True: its target can now be told. */
function checkMissed(node: WatchView, tracker: Tracker): boolean {
  const { tracking } = tracker.observer;
  if (!tracker.hasMissed || tracking === null) return false;
  const target = targetOf(node, tracker);
  if (target === null || !canReceive(target.protocol.resp!, tracking.redirect)) return false;
  tracking.isRedirectBroken = false;
  tracker.hasMissed = false;
  tracker.invalidateAll();
  return true;
}

/** The Redis connection that gets a tracker's invalidations. Null: it has closed, or has another user. */
function targetOf({ connections }: WatchView, { observer }: Tracker): Connection | null {
  const { user } = connections.find(observer.connection)!.protocol.login;
  const target = connections.find(observer.tracking?.redirect || observer.connection);
  const resp = target?.protocol.resp ?? null;
  return resp !== null && resp.login.user?.name === user?.name ? target : null;
}

/** RESP2 has no pushes. There, only a subscriber that is the target of REDIRECT gets invalidations. */
const canReceive = (target: RespState, redirect: number): boolean =>
  target.isResp3 || (redirect !== 0 && target.subscriptions !== null);

/** Returns the work. */
function send(node: WatchView, tracker: Tracker): number {
  const { connections, ports } = node;
  const own = connections.find(tracker.observer.connection)!;
  const { tracking } = tracker.observer;
  const redirect = tracking?.redirect ?? 0;
  const target = targetOf(node, tracker);
  if (ports.net.unsentBytes((target ?? own).id) >= unsentBytesMax(node)) return 0;
  if (target !== null && awaitsHandshake(node, target)) return 0;
  checkRights(tracker);
  const keys = tracker.take(answeredSlots(own));
  if (keys?.size === 0 || tracking === null) return 0;
  const resp = target?.protocol.resp ?? null;
  if (resp !== null && canReceive(resp, redirect)) return pushKeys(node, resp, keys);
  tracker.hasMissed = true;
  if (target !== null) return 0;
  tracking.isRedirectBroken = true;
  if (!tracker.observer.isResp3) return 0;
  const id = connections.out.call.activity.clients.idOffset + redirect;
  node.watch.out.raw(`>2\r\n$21\r\ntracking-redir-broken\r\n:${id}\r\n`);
  return push(node, own.id);
}

/**
 * The reply to HELLO 3 or SUBSCRIBE must come before an invalidation. So invalidations wait for the
 * commands that were open when the connection became a target. They also wait while a command holds up
 * the input of a RESP2 target that is no subscriber yet.
 */
function awaitsHandshake({ pubsub }: WatchView, connection: Connection): boolean {
  const target = connection.protocol.resp!;
  if (answeredSlots(connection) < (target.redirectSlot ?? 0)) return true;
  if (target.isResp3 || target.flow === 'open' || target.waiting !== null) return false;
  return pubsub.subscribers.byConnection.get(target.connection)?.wasAnswered !== true;
}

/** A blocking command is the connection's last, and may wait for ever. */
const answeredSlots = ({ slots, protocol }: Connection): number =>
  slots.pending === 1 && protocol.resp!.waiting !== null ? slots.tail : slots.head;

function pushKeys(node: WatchView, to: RespState, keys: Set<string> | null): number {
  const { out } = node.watch;
  if (to.isResp3) out.raw('>2\r\n$10\r\ninvalidate\r\n');
  else {
    out.array(3);
    out.string('message');
    out.string(CHANNEL);
  }
  if (keys === null) out.raw(to.isResp3 ? '_\r\n' : '$-1\r\n');
  else out.array(keys.size);
  for (const key of keys ?? []) out.string(key);
  return push(node, to.connection) + 32 * WORK.STEP * (keys?.size ?? 0);
}

function push({ watch, connections }: WatchView, id: number): number {
  const bytes = watch.out.arena.take();
  if (!connections.push(id, [bytes])) connections.kill(id, 'slow-reader');
  return SEND_WORK + WORK.STEP * bytes.length;
}
