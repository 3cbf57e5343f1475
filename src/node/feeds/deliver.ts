/** Hands a report from another node to this one's subscribers, history and waiters. */
import { forEachChange } from '../../core/store/history.ts';
import { closeSubscribers } from '../pubsub/gaps.ts';
import type { Route } from '../route.ts';
import type { NodeState } from '../state.ts';
import { noteGap } from '../waiters/step.ts';
import { KIND, type Report, readMessages, readResults } from './report.ts';

/**
 * The next entries come with these kinds. Whoever relies on a kind that ends or begins here has
 * missed something. The history finds that by its revisions.
 */
export function noteKinds(node: NodeState, route: Route, kinds: number, isNext: boolean): void {
  const { feed } = route.routing;
  const broken = isNext ? feed.kinds ^ kinds : feed.kinds | kinds;
  feed.kinds = kinds;
  if (feed.isLeftOut) closeSubscribers(node, 'no-leader');
  feed.isLeftOut = false;
  if (!feed.isRemote) return;
  if ((broken & KIND.MESSAGES) !== 0) closeSubscribers(node, 'gap');
  if ((broken & KIND.CHANGES) !== 0) noteGap(node, route);
}

/** No entry is half applied. */
export function deliver(node: NodeState, route: Route, report: Report): void {
  const { watch, pubsub, waiters, forwarded } = node;
  const { feed } = route.routing;
  const { previous, index, kinds } = report;
  // The replica may have come first.
  if (index < feed.index || (index === feed.index && previous < index)) return;
  noteKinds(node, route, kinds, previous <= feed.index);
  const isWhole = previous >= feed.index;
  feed.index = index;
  if (pubsub.isListening) readMessages(report.messages, pubsub.published);
  if ((kinds & KIND.CHANGES) === 0) return;
  if (watch.history.bytesMax > 0) {
    const known = watch.history.latest[route.id];
    watch.history.follow(route.id, isWhole ? report.previousRevision : (known ?? 0));
    watch.history.append(report.changes, report.revision);
  }
  if (waiters.queues.countIn(route.id) > 0)
    forEachChange(report.changes, waiters.queues.takeChange);
  for (const result of waiters.requests.hasWrites ? readResults(report.results) : []) {
    if (result.node !== node.config.id || result.nonce !== node.nonce) continue;
    forwarded.push(result.status, result.revision, result.value, 0, result.value.length);
    const row = forwarded.count - 1;
    waiters.requests.noteResult(
      route,
      result.number,
      result.isShort ? null : { lane: forwarded, row },
    );
  }
}
