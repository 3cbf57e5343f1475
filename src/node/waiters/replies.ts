/** The ways in which a wait ends. */

import type { ErrorCode } from '../../base/errors.ts';
import type { Reply } from '../../core/commands/replies.ts';
import { watchRoomForWorkers } from '../requests/after-pop.ts';
import type { Result } from './requests.ts';
import type { WaitersView } from './view.ts';
import type { Waiter } from './waiter.ts';

const isOpen = ({ connections }: WaitersView, { connection, slot }: Waiter): boolean =>
  connections.find(connection.id) === connection && connection.slots.isOpen(slot);

/** A client that has closed its socket looks like one that has half-closed it. */
export const hasClient = (node: WaitersView, waiter: Waiter): boolean =>
  !waiter.isOver && isOpen(node, waiter) && !waiter.connection.isHalfClosed;

/** As in Redis, the time spent waiting does not count as the command's. */
export function deliver(node: WaitersView, waiter: Waiter, { lane, row }: Result): void {
  const { connection, slot, sentAt } = waiter;
  const { slots } = connection;
  const at = slots.at(slot);
  const trace = slots.trace[at] ?? null;
  slots.since[at] = sentAt;
  if (trace !== null) trace.arrivedAt = trace.sentAt = sentAt;
  node.connections.complete(connection.id, slot, lane, row);
  watchRoomForWorkers(node);
  node.waiters.remove(waiter);
}

export function answer(node: WaitersView, waiter: Waiter, reply: Reply): void {
  const { connection, slot } = waiter;
  connection.slots.reply[connection.slots.at(slot)] = reply;
  node.connections.answerLocally(connection, slot);
  node.waiters.remove(waiter);
}

export function fail(
  node: WaitersView,
  waiter: Waiter,
  code: ErrorCode,
  detail: string | null = null,
): void {
  waiter.connection.requester.refuse(waiter.slot, code, detail);
  node.waiters.remove(waiter);
}

/** Closes the connection without a reply. Client libraries then connect again, and repeat the command. */
export function hangUp(node: WaitersView, waiter: Waiter): void {
  if (isOpen(node, waiter)) {
    answer(node, waiter, () => {});
    node.connections.close(waiter.connection.id, 'wait-ended');
  } else node.waiters.remove(waiter);
}
