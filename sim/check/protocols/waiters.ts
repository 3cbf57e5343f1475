/** Invariants of one node's waiters. They hold between the turns of a serving node. */
import { assert } from '../../../src/base/assert.ts';
import { TYPE } from '../../../src/core/commands/collection.ts';
import type { Queue } from '../../../src/node/waiters/queues.ts';
import type { Waiters } from '../../../src/node/waiters/state.ts';
import type { WaitersView } from '../../../src/node/waiters/view.ts';
import type { Waiter } from '../../../src/node/waiters/waiter.ts';

export function checkWaiters({ waiters, storeOut, now }: WaitersView): void {
  let [bytes, blocked] = [0, 0];
  for (const waiter of waiters.all) {
    checkWaiter(waiters, waiter, now);
    bytes += waiter.bytes;
    blocked += Number(waiter.isBlocked);
  }
  assert(bytes === waiters.bytes, 'memory-bound', 'miscounted bytes of waiters');
  assert(blocked === waiters.blocked, 'internal', 'miscounted blocked waiters');
  for (const planned of [waiters.arrived, waiters.due, waiters.laterWaiters]) {
    for (const { isOver } of planned) assert(!isOver, 'memory-bound', 'work for an ended waiter');
  }
  for (const queue of waiters.queues.byName.values()) checkQueue(waiters, queue);
  const isListening = waiters.queues.size === 0 || storeOut.changes === waiters.lane;
  assert(isListening, 'liveness', 'the stores report no changes to the waiters');
  const isPaused = waiters.laterWaiters.size + waiters.laterQueues.size > 0;
  assert(!isPaused || Number.isFinite(waiters.laterAt), 'liveness', 'a pause without an end');
}

function checkWaiter(waiters: Waiters, waiter: Waiter, now: number): void {
  const { queues, wanted, timeoutAt } = waiter;
  const isQueued = queues.length > 0 && queues.every((queue) => queue.waiters.has(waiter));
  assert(isQueued !== waiters.arrived.has(waiter), 'liveness', 'a waiter is not in its queues');
  assert(wanted === null || queues.includes(wanted), 'delivery', 'a waiter wants a foreign key');
  const isTimed = !waiter.isBlocked || timeoutAt <= now || waiters.nextTimeoutAt <= timeoutAt;
  assert(isTimed, 'liveness', 'no timer for the timeout of a waiter');
  const mayAssume = waiter.isBlocked && !waiter.isProbed;
  assert(waiter.assumption === null || mayAssume, 'internal', 'a needless assumption was kept');
  assert(!waiter.isEarly || wanted !== null, 'delivery', 'an early waiter wants no key');
  if (!waiter.isAttempting) return;
  assert(wanted !== null, 'delivery', 'a waiter gave up its share during its attempt');
  assert(waiters.requests.hasUnansweredWrites, 'liveness', 'an attempt without a write');
}

function checkQueue({ all, requests }: Waiters, { waiters, readers, unapplied }: Queue): void {
  assert(waiters.size + unapplied.size > 0, 'memory-bound', 'an unused queue was kept');
  const isHiding = unapplied.size > 0 && !requests.hasWrites;
  assert(!isHiding, 'liveness', 'elements count as taken, but every attempt is applied');
  let [streams, startedAt] = [0, 0];
  for (const waiter of waiters) {
    assert(all.has(waiter), 'delivery', 'an ended waiter is still in a queue');
    assert(waiter.startedAt >= startedAt, 'delivery', 'a waiter has overtaken an older one');
    startedAt = waiter.startedAt;
    streams += Number(waiter.wait.type === TYPE.STREAM);
  }
  assert(streams === readers, 'internal', 'miscounted readers of a stream');
}
