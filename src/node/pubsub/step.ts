/**
 * Pub/sub's part of a turn (ADR 0037).
 *
 *   stores → fan-out.ts → outgoing.ts → connections             changes.ts: SUBSCRIBE and UNSUBSCRIBE
 *   subscribers.ts → count-sender.ts → a peer's remotes.ts      server.ts: what commands ask
 */

import { clearList } from '../../base/lists.ts';
import { Budget } from '../../core/budget/budget.ts';
import { NOTIFICATIONS_LOST } from '../../core/engine/notifier.ts';
import type { PeerFrameView } from '../../core/protocol/peer-frame.ts';
import { CATALOG_GROUP, type Member } from '../../core/types.ts';
import { askForCommits } from '../feeds/barrier.ts';
import { notificationClasses } from '../feeds/entries.ts';
import { faultOf, wantReports } from '../feeds/progress.ts';
import { KIND } from '../group-state/feed.ts';
import { hasPubSub } from './changes.ts';
import { PUBSUB_TYPE, readCounts, readHead } from './codec.ts';
import type { PubSubState } from './state.ts';
import type { CloseReason, Subscriber } from './subscribers.ts';
import type { PubsubView } from './view.ts';

const isIdle = ({ subscribers, changes, fanOut, countSender }: PubSubState): boolean =>
  !changes.isWaiting &&
  subscribers.byConnection.size + subscribers.leaving.size === 0 &&
  fanOut.isEmpty &&
  countSender.deadline === Number.POSITIVE_INFINITY;

/** Whether neither this node nor a peer has subscribers, and the stores collect no messages. */
export const isPubSubUnused = (pubsub: PubSubState): boolean =>
  isIdle(pubsub) && !pubsub.isListening && pubsub.remotes.byNode.size === 0;

const hasEnded = ({ phase }: PubsubView): boolean => phase === 'failed' || phase === 'stopped';

/** It runs after the replies, because Redis answers a PUBLISH before it pushes the message. */
export function servePubSub(node: PubsubView): void {
  const { pubsub, connections } = node;
  if (pubsub.remotes.byNode.size > 0 && !hasEnded(node)) pubsub.remotes.step(node);
  if (isIdle(pubsub) || hasEnded(node)) {
    if (pubsub.published.length > 0) clearList(pubsub.published);
    // A paused entry that began while somebody listened goes on collecting messages.
    node.usesPubSub = node.pausedJob !== null || !isPubSubUnused(pubsub);
    return;
  }
  const { subscribers, changes, fanOut, outgoing, countSender } = pubsub;
  const { turnWorkMax, heartbeatMs } = node.config;
  if (subscribers.byConnection.size > 0) {
    for (const route of node.routes) wantReports(node, route, KIND.MESSAGES);
  }
  if (pubsub.keyspace.size > 0 && notificationClasses(node) > 0) askForCommits(node);
  takeMessages(node);
  subscribers.removeLeavers(new Budget(turnWorkMax), (it) => disconnect(node, it));
  changes.beforeFanOut(node);
  fanOut.run(new Budget(turnWorkMax));
  changes.afterFanOut(node);
  outgoing.send(connections, subscribers, new Budget(turnWorkMax), pubsub.room.addedBytes);
  connections.flush(node.now);
  const isListening = subscribers.byConnection.size > 0;
  pubsub.isListening = isListening;
  const idleMs = isListening ? node.givenConfig.electionTimeoutMs : null;
  if (hasPubSub(node)) countSender.send(node, changes.isWaiting ? heartbeatMs : idleMs);
  else countSender.deadline = Number.POSITIVE_INFINITY;
}

function disconnect({ connections }: PubsubView, { listener, closedFor }: Subscriber): void {
  const login = connections.find(listener.connection)?.protocol.login;
  if (closedFor === 'rights' && login !== undefined) {
    connections.logins.accessControl.report(login, 'forbidden', 'subscribe');
    connections.logins.flush();
  }
  const cause = closedFor === 'slow' ? 'slow-reader' : 'missed-messages';
  connections.kill(listener.connection, closedFor === 'rights' ? 'rights' : cause);
}

function takeMessages(node: PubsubView): void {
  const { published, fanOut, keyspace, subscribers } = node.pubsub;
  const fault = faultOfNode(node);
  if (fault !== null) node.pubsub.closeAll(fault);
  for (const message of published) {
    if (message !== NOTIFICATIONS_LOST) fanOut.addMessage(message);
    else for (const topic of keyspace) subscribers.closeTopic(topic, 'lagging');
  }
  clearList(published);
}

/** Why this node cannot serve subscribers now, or null. A group without a leader publishes nothing. */
function faultOfNode(node: PubsubView): CloseReason | null {
  for (const route of node.routes) {
    const fault = faultOf(node, route);
    if (fault !== null && (fault !== 'no-leader' || route.id === CATALOG_GROUP)) return fault;
  }
  return node.routes.length === 0 ? 'no-leader' : null;
}

export function pubSubDeadline(node: PubsubView): number {
  const { pubsub, now, config } = node;
  if (isIdle(pubsub) || hasEnded(node)) return Number.POSITIVE_INFINITY;
  const { subscribers, changes, fanOut, outgoing, countSender } = pubsub;
  const hasWork = fanOut.hasWork || outgoing.hasReady || changes.hasArrivals;
  if (hasWork || subscribers.leaving.size > 0) return now;
  return Math.min(countSender.deadline, now + config.heartbeatMs);
}

export function receivePubSub(node: PubsubView, view: PeerFrameView, from: Member): void {
  const { countSender, remotes } = node.pubsub;
  node.usesPubSub = true;
  const body = view.bytes.subarray(view.bodyAt, view.bodyAt + view.bodyBytes);
  const head = readHead(body);
  const counts = head !== null && view.type === PUBSUB_TYPE.COUNTS ? readCounts(body) : null;
  const isReceipt = view.type === PUBSUB_TYPE.RECEIPT;
  const isAnswer = isReceipt || view.type === PUBSUB_TYPE.RESTART;
  if (counts !== null) remotes.receive(node, from, head!, counts);
  else if (head !== null && isAnswer) countSender.receive(from, head, isReceipt);
  else node.counters.badFrames++;
}
