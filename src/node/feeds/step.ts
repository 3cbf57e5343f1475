/** The feeds' part of a turn. state.ts says how they work. */

import { Budget } from '../../core/budget/budget.ts';
import type { PeerFrameView } from '../../core/protocol/peer-frame.ts';
import { CATALOG_GROUP, type Member } from '../../core/types.ts';
import { askToRecord, chooseSource, pull, receiveReports, takeAnswer } from './pull.ts';
import { FEED_TYPE } from './report.ts';
import { answerPulls, receivePull, receiveWant } from './source.ts';
import type { FeedsView } from './view.ts';

const isIdle = ({ feeds, phase }: FeedsView): boolean =>
  feeds.busyUntil === 0 || phase !== 'serving';

/** Call it after the stores have run. */
export function serveFeeds(node: FeedsView): void {
  const { feeds, routes } = node;
  feeds.hasWork = false;
  if (!feeds.listeners.isEmpty && node.phase === 'serving') feeds.listeners.tell(node);
  if (isIdle(node)) return;
  for (const route of routes) if (route.id !== CATALOG_GROUP) chooseSource(node, route);
  if (node.pausedJob !== null) return;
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

export function feedsDeadline(node: FeedsView): number {
  if (node.feeds.hasWork) return node.now;
  return isIdle(node) ? Number.POSITIVE_INFINITY : node.now + node.config.heartbeatMs;
}

export function receiveFeed(node: FeedsView, view: PeerFrameView, from: Member): void {
  const route = node.routes[view.group];
  const body = view.bytes.subarray(view.bodyAt, view.bodyAt + view.bodyBytes);
  if (route === undefined) return;
  if (view.type === FEED_TYPE.WANT) receiveWant(node, body);
  else if (view.type === FEED_TYPE.PULL) receivePull(node, route, from, body);
  else if (view.type === FEED_TYPE.REPORTS) receiveReports(node, route, body);
  else node.counters.badFrames++;
}
