/**
 * liveness: a node that has nothing left to do leaves no waiter beside an element of its replica,
 * and none beyond its timeout.
 */
import { spanOf, TYPE } from '../../../src/core/commands/collection.ts';
import { peekCollection } from '../../../src/core/engine/collections/peek.ts';
import { reportingReplica } from '../../../src/node/feeds/progress.ts';
import { servingReplica } from '../../../src/node/route.ts';
import type { NodeState } from '../../../src/node/state.ts';
import type { Queue } from '../../../src/node/waiters/queues.ts';
import type { Waiter } from '../../../src/node/waiters/waiter.ts';
import { violate } from '../online/violate.ts';

function isIgnored({ route, database, key, waiters, unapplied }: Queue, type: number): boolean {
  const group = servingReplica(route) && reportingReplica(route);
  if (type === TYPE.STREAM || group?.rebuild !== null || unapplied.size > 0) return false;
  if ([...waiters].some(({ wanted }) => wanted !== null)) return false;
  return peekCollection(group.store, database, spanOf(key))?.type === type;
}

export function checkWaitersServed({ waiters, config, now, phase, pausedJob }: NodeState): void {
  if (phase !== 'serving' || pausedJob !== null) return;
  const isPlanned = (waiter: Waiter): boolean =>
    [waiters.arrived, waiters.due, waiters.laterWaiters].some((set) => set.has(waiter));
  for (const waiter of waiters.all) {
    if (isPlanned(waiter) || waiter.isAttempting || waiter.reads > 0) continue;
    const who = `node ${config.id} leaves a ${waiter.wait.command.name}`;
    if (!waiter.isBlocked || waiter.wanted !== null) violate('liveness', `${who} untried`);
    if (!waiter.isProbed) violate('liveness', `${who} with an unconfirmed assumption`);
    if (now > waiter.timeoutAt) violate('liveness', `${who} beyond its timeout`);
    const settled = waiter.queues.filter(
      (queue) =>
        !waiters.queues.changed.has(queue) &&
        !waiters.laterQueues.has(queue) &&
        queue.look === 'none',
    );
    if (settled.some((queue) => isIgnored(queue, waiter.wait.type))) {
      violate('liveness', `${who} beside an element`);
    }
  }
}
