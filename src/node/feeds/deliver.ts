/** Hands a report from another node to this one's subscribers, history and waiters. */

import { KIND, type Report } from '../group-state/feed.ts';
import type { Route } from '../route.ts';
import { readMessages } from './report.ts';
import type { FeedsView } from './view.ts';

/**
 * The next entries come with these kinds. Whoever relies on a kind that ends or begins here has
 * missed something. The history finds that by its revisions.
 */
export function noteKinds(
  { feeds }: FeedsView,
  route: Route,
  kinds: number,
  isNext: boolean,
): void {
  const { subscribers, waiters } = feeds;
  const { feed } = route.routing;
  const broken = isNext ? feed.kinds ^ kinds : feed.kinds | kinds;
  feed.kinds = kinds;
  if (feed.isLeftOut) subscribers.closeAll('no-leader');
  feed.isLeftOut = false;
  if (!feed.isRemote) return;
  if ((broken & KIND.MESSAGES) !== 0) subscribers.closeAll('gap');
  if ((broken & KIND.CHANGES) !== 0) waiters.noteGap(route);
}

/** No entry is half applied. */
export function deliver(node: FeedsView, route: Route, report: Report): void {
  const { history, subscribers, waiters } = node.feeds;
  const { feed } = route.routing;
  const { previous, index, kinds } = report;
  // The replica may have come first.
  if (index < feed.index || (index === feed.index && previous < index)) return;
  noteKinds(node, route, kinds, previous <= feed.index);
  const isWhole = previous >= feed.index;
  feed.index = index;
  if (subscribers.isListening) readMessages(report.messages, subscribers.published);
  if ((kinds & KIND.CHANGES) === 0) return;
  if (history.bytesMax > 0) {
    const known = history.latest[route.id];
    history.follow(route.id, isWhole ? report.previousRevision : (known ?? 0));
    history.append(report.changes, report.revision);
  }
  waiters.takeReport(node, route, report);
}
