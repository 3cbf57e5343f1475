/** Work that cannot be done now is tried again after a pause. */

import type { Queue } from './queues.ts';
import type { WaitersView } from './view.ts';
import { Waiter } from './waiter.ts';

const PAUSES_PER_HEARTBEAT = 4;

export const pauseEnd = ({ now, config }: WaitersView): number =>
  now + Math.ceil(config.heartbeatMs / PAUSES_PER_HEARTBEAT);

export function later(node: WaitersView, what: Waiter | Queue): void {
  const { waiters } = node;
  if (!(what instanceof Waiter)) waiters.laterQueues.add(what);
  else if (!what.isOver) waiters.laterWaiters.add(what);
  waiters.laterAt = Math.min(waiters.laterAt, pauseEnd(node));
}
