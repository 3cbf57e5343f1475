/**
 * Takes SUBSCRIBE and UNSUBSCRIBE from their arrival to their confirmation.
 *
 *   pass the barrier → change the subscriptions → tell the peers → confirm
 *
 * 1. The barrier puts the change behind every message that was published before it.
 * 2. The peers learn of a subscription only once it is in effect. So anyone who counts it reaches it.
 * 3. The confirmation waits for the peers, so that they count it from then on. Messages wait behind
 *    the confirmation.
 */

import { failureText, loadingText } from '../../core/commands/failures.ts';
import { RespWriter } from '../../core/commands/writer.ts';
import { type Change, commandOf } from '../../core/protocol/resp/pubsub.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { saysLoadingTo } from '../clients/retry-words.ts';
import { Barrier } from '../feeds/barrier.ts';
import { isFollowed, isLeaderless, wantReports } from '../feeds/progress.ts';
import { type Feed, KIND } from '../group-state/feed.ts';
import { isCutOff } from '../metrics/leader-contact.ts';
import { knownLevel } from '../replication/feature-level.ts';
import type { Route } from '../route.ts';
import type { Job } from './fan-out.ts';
import type { Subscriber } from './subscribers.ts';
import type { PubsubView } from './view.ts';

const NO_ROOM = 'OOM too many subscriptions on this connection or node. End some first.';

/** The changes of one turn share a barrier, and later a round of counts to the peers. */
interface Reading {
  readonly barrier: Barrier;
  readonly subscribers: readonly Subscriber[];
}

interface Telling {
  readonly round: number;
  readonly since: number;
  readonly subscribers: readonly Subscriber[];
}

export class Changes {
  readonly #arrived: Subscriber[] = [];
  readonly #reading: Reading[] = [];
  readonly #made: Subscriber[] = [];
  readonly #telling: Telling[] = [];
  /** Their EXEC has made a change, and its reply may wait until this slot is the oldest. */
  readonly #inExec = new Map<Subscriber, number>();

  get isWaiting(): boolean {
    return this.#reading.length + this.#telling.length + this.#inExec.size > 0;
  }

  get hasArrivals(): boolean {
    return this.#arrived.length > 0;
  }

  add(subscriber: Subscriber, change: Change): void {
    subscriber.change = change;
    this.#arrived.push(subscriber);
  }

  /** EXEC cannot wait, so this skips the three rules. */
  makeNow(node: PubsubView, subscriber: Subscriber, change: Change, out: RespWriter): void {
    const { subscribers, outgoing } = node.pubsub;
    outgoing.hold(subscriber);
    this.#inExec.set(subscriber, slotsOf(node, subscriber)!.tail);
    const fault = change.isAdding ? immediateFault(node) : null;
    if (fault !== null) out.error(fault);
    else if (!subscribers.hasRoom(subscriber, change)) out.error(NO_ROOM);
    else Array.from(subscribers.apply(subscriber, change, out));
  }

  /** Queues the changes that have passed rule 1. */
  beforeFanOut(node: PubsubView): void {
    const reading = this.#reading;
    if (this.#arrived.length > 0) {
      reading.push({ barrier: new Barrier(node), subscribers: this.#arrived.splice(0) });
    }
    if (reading.length === 0) return;
    const routes = node.routes.filter((route) => !isLeftOut(node, route));
    for (const { barrier } of reading) if (!barrier.ask(node, routes)) break;
    while (reading.length > 0 && this.#tryQueue(node, reading[0]!, routes)) reading.shift();
  }

  /** Returns false if the subscribers' changes must go on waiting. */
  #tryQueue(
    node: PubsubView,
    { barrier, subscribers }: Reading,
    routes: readonly Route[],
  ): boolean {
    const { pubsub } = node;
    const isReady = mayChange(node) && routes.every((route) => hasApplied(barrier, route));
    if (!isReady && !barrier.isOverdue(node)) return false;
    const leftOut = node.routes.filter((it) => isLeftOut(node, it)).map((it) => it.routing.feed);
    for (const subscriber of subscribers) {
      if (subscriber.hasLeft) continue;
      if (!subscriber.change!.isAdding) {
        // A confirmation would hide that the subscriber may lack messages.
        if (!isReady && subscriber.bytes > 0) turnAway(node, subscriber);
        else pubsub.fanOut.addJob(this.#make(node, subscriber, []));
      } else if (isReady) {
        for (const feed of leftOut) feed.isLeftOut = true;
        pubsub.fanOut.addJob(this.#make(node, subscriber, leftOut));
      } else turnAway(node, subscriber);
    }
    return true;
  }

  *#make(node: PubsubView, subscriber: Subscriber, leftOut: readonly Feed[]): Job {
    const { subscribers, outgoing } = node.pubsub;
    if (subscriber.hasLeft) return;
    const change = subscriber.change!;
    if (leftOut.some((feed) => !feed.isLeftOut)) {
      turnAway(node, subscriber);
      return;
    }
    if (!subscribers.hasRoom(subscriber, change)) {
      refuse(node, subscriber, NO_ROOM);
      return;
    }
    const out = new RespWriter();
    out.isResp3 = subscriber.listener.isResp3;
    outgoing.hold(subscriber);
    yield* subscribers.apply(subscriber, change, out);
    if (subscriber.hasLeft) return;
    countCall(node, change, null);
    outgoing.add(subscriber, out.arena.take());
    subscriber.isAnswered = true;
    this.#made.push(subscriber);
  }

  /** Lets the confirmations go that have passed rule 3. */
  afterFanOut(node: PubsubView): void {
    const { countSender, outgoing } = node.pubsub;
    const telling = this.#telling;
    if (this.#made.length > 0) {
      telling.push({
        round: countSender.newRound(),
        since: node.now,
        subscribers: this.#made.splice(0),
      });
    }
    const overdueAt = node.now - node.config.requestTimeoutMs;
    for (let batch = telling[0]; batch !== undefined; batch = telling[0]) {
      if (!countSender.isSynced(batch.round) && batch.since > overdueAt) break;
      for (const subscriber of telling.shift()!.subscribers) outgoing.release(subscriber);
    }
    for (const [subscriber, slot] of this.#inExec) {
      if ((slotsOf(node, subscriber)?.head ?? slot) < slot) continue;
      this.#inExec.delete(subscriber);
      // A later change holds the messages until its own reply.
      if (subscriber.change === null) outgoing.release(subscriber);
    }
  }
}

const slotsOf = ({ connections }: PubsubView, { listener }: Subscriber) =>
  connections.find(listener.connection)?.slots;

export const hasPubSub = (node: PubsubView): boolean =>
  node.phase === 'serving' && knownLevel(node) > 0;

const knowsUsers = ({ connections }: PubsubView): boolean => connections.logins.users.isKnown;

/** If such a group comes back, its feed begins with a break. */
const isLeftOut = (node: PubsubView, route: Route): boolean =>
  route.id !== CATALOG_GROUP && isLeaderless(node, route);

/** A paused entry has published only some of its messages. */
const mayChange = (node: PubsubView): boolean =>
  hasPubSub(node) && knowsUsers(node) && node.ring !== null && node.pausedJob === null;

const hasApplied = (barrier: Barrier, route: Route): boolean =>
  isFollowed(route, KIND.MESSAGES) && barrier.isPassed(route);

function isUpToDate(node: PubsubView, route: Route): boolean {
  const { replica, routing } = route;
  if (!isFollowed(route, KIND.MESSAGES)) return isLeftOut(node, route);
  if (routing.feed.isRemote) return routing.feed.currentAt !== null;
  return replica!.store.appliedTerm === replica!.raft.currentTerm;
}

/**
 * A node that replays old entries must not get a subscriber. The error is part of the reply to an EXEC
 * that has run, so it never starts with LOADING.
 */
function immediateFault(node: PubsubView): string | null {
  for (const route of node.routes) wantReports(node, route, KIND.MESSAGES);
  const isCurrent = node.routes.every((route) => isUpToDate(node, route));
  if (!isCurrent || isCutOff(node) || !knowsUsers(node)) return failureText('UNAVAILABLE');
  return hasPubSub(node) ? null : failureText('UNAVAILABLE');
}

/** Client libraries subscribe again after a lost connection, but not after an error. */
function turnAway(node: PubsubView, subscriber: Subscriber): void {
  subscriber.isLastReply = true;
  const code = isCutOff(node) ? 'NO_LEADER' : 'UNAVAILABLE';
  const connection = node.connections.find(subscriber.listener.connection);
  const isLoading = connection !== null && saysLoadingTo(connection, node.connections.outage);
  refuse(node, subscriber, isLoading ? loadingText(code) : failureText(code));
}

function refuse(node: PubsubView, subscriber: Subscriber, text: string): void {
  const out = new RespWriter();
  out.error(text);
  countCall(node, subscriber.change!, text.slice(0, text.indexOf(' ')));
  node.pubsub.outgoing.add(subscriber, out.arena.take());
  node.pubsub.outgoing.release(subscriber);
  subscriber.isAnswered = true;
}

function countCall({ connections }: PubsubView, change: Change, error: string | null): void {
  const { counts } = connections.out.call.activity;
  const number = counts.numberOf(commandOf(change));
  if (error === null) counts.commands[number]!.calls++;
  else counts.noteError(number, error, true);
}
