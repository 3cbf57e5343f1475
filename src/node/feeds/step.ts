/**
 * Feeds (ADR 0040). Subscribers, watchers and waiters need to know what a group's entries do. A node
 * that lacks the replica gets that from the group's leader, and only while it has one of them.
 *
 *   a replica:  store → entries.ts → journal → source.ts
 *   this node:  pull.ts → deliver.ts → subscribers, history, waiters      progress.ts: what they ask
 */
import { Budget } from '../../core/budget.ts';
import type { PeerFrameView } from '../../core/protocol/peer-frame.ts';
import { CATALOG_GROUP, type Member } from '../../core/types.ts';
import type { NodeState } from '../state.ts';
import { answerForEvents } from '../watch/backfill.ts';
import { askToRecord, chooseSource, pull, receiveReports, takeAnswer } from './pull.ts';
import { FEED_TYPE } from './report.ts';
import { answerPulls, receivePull, receiveWant } from './source.ts';
import { askForReadIndex, receiveSynced, startSync } from './sync.ts';

const isIdle = ({ feeds, phase }: NodeState): boolean =>
  feeds.busyUntil === 0 || phase !== 'serving';

/** Before the turn's batches are proposed. */
export function askLeaders(node: NodeState): void {
  if (isIdle(node)) return;
  node.feeds.hasWork = false;
  for (const route of node.routes) askForReadIndex(node, route);
}

/** After the stores. */
export function serveFeeds(node: NodeState): void {
  if (isIdle(node)) return;
  for (const route of node.routes) if (route.id !== CATALOG_GROUP) chooseSource(node, route);
  if (node.pausedJob !== null) return;
  const { feeds, routes } = node;
  const budget = new Budget(node.config.turnWorkMax);
  for (let left = routes.length - 1; left > 0 && !budget.isSpent; left--) {
    feeds.first = (feeds.first % (routes.length - 1)) + 1;
    const route = routes[feeds.first]!;
    const { feed, journal } = route.routing;
    if (feed.answer !== null) budget.spent += takeAnswer(node, route);
    pull(node, route);
    if (journal.pulls.size > 0) budget.spent += answerPulls(node, route.replica!);
  }
  askToRecord(node);
  feeds.hasWork ||= budget.isSpent;
  if (node.now >= feeds.busyUntil && !feeds.hasWork) feeds.busyUntil = 0;
}

export function feedsDeadline(node: NodeState): number {
  if (isIdle(node)) return Number.POSITIVE_INFINITY;
  return node.feeds.hasWork ? node.now : node.now + node.config.heartbeatMs;
}

export function receiveFeed(node: NodeState, view: PeerFrameView, from: Member): void {
  const route = node.routes[view.group];
  const body = view.bytes.subarray(view.bodyAt, view.bodyAt + view.bodyBytes);
  if (route === undefined) return;
  if (view.type === FEED_TYPE.WANT) receiveWant(node, body);
  else if (view.type === FEED_TYPE.PULL) receivePull(node, route, from, body);
  else if (view.type === FEED_TYPE.REPORTS) receiveReports(node, route, body);
  else if (view.type === FEED_TYPE.SYNC) startSync(node, route, from, body);
  else if (view.type === FEED_TYPE.SYNCED) receiveSynced(node, route, body);
  else if (view.type === FEED_TYPE.ASK_EVENTS) answerForEvents(node, route, from, body);
  else if (view.type === FEED_TYPE.EVENTS) node.watch.backfills.receive(node, body);
  else node.counters.badFrames++;
}
