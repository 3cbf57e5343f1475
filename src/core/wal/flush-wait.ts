/**
 * Lets a small flush wait for one more append. A flush takes whole blocks, so a fast disk under a
 * steady stream of small writes would mostly write padding.
 *
 * 1. Only a flush of entries that fills less than half a block waits, and only with `durable`
 *    durability. The previous flush must have started within the last WAIT_MS.
 * 2. The next append ends the wait. So the wait costs the time between two writes, and is tried only
 *    while that is short. At lower rates the padding is no burden to a disk.
 * 3. A wait that lasts WAIT_MS is a miss. The log cannot know whether a writer will come: a client
 *    that sends one write at a time looks like a steady stream. So it tries, and pays for misses
 *    with credit. Every such flush earns one credit, and one that got its append earns HIT_CREDIT.
 *    The lone client is then delayed once in `missCredit` writes.
 *
 * Rejected: a fixed delay, which every write of a lone client would pay
 * (docs/internals/adr/0021-fewer-bytes-and-paced-snapshots.md).
 */
import { type Millis, millis, NEVER } from '../../base/units.ts';
import { BLOCK_BYTES } from './flush.ts';
import type { WalState } from './state.ts';

/** The clock has whole milliseconds, so this is between one and two. */
const WAIT_MS = 2;
const HIT_CREDIT = 8;
/** Credit accumulates for at most this many misses. */
const MISSES_MAX = 4;

/** Whether the next flush must wait. Call it only when the flush could start. */
export function mustFlushWait(state: WalState, now: Millis): boolean {
  const { flushWait: wait, lastTicket } = state;
  const { missCredit } = state.config;
  if (now !== wait.countedAt) {
    wait.appends = now === wait.countedAt + 1 ? lastTicket - wait.countedFrom : 0;
    wait.countedAt = now;
    wait.countedFrom = lastTicket;
  }
  if (wait.until !== NEVER) {
    const isHit = lastTicket > wait.afterTicket;
    if (!isHit && now < wait.until) return true;
    wait.credit += isHit ? HIT_CREDIT : -missCredit;
    wait.until = NEVER;
  } else if (now - wait.flushedAt < WAIT_MS && isWorthWaiting(state)) {
    wait.credit = Math.min(wait.credit + 1, MISSES_MAX * missCredit);
    if (wait.credit >= missCredit) {
      wait.until = millis(now + WAIT_MS);
      wait.afterTicket = lastTicket;
      return true;
    }
  }
  wait.flushedAt = now;
  return false;
}

function isWorthWaiting({ queue, durability, flushWait, config }: WalState): boolean {
  if (flushWait.appends < config.waitAppendsMin) return false;
  if (durability !== 'durable' || queue.length === 0) return false;
  let bytes = 0;
  for (const logged of queue) {
    bytes += logged.bytes;
    if (logged.record.kind !== 'entry' || bytes * 2 >= BLOCK_BYTES) return false;
  }
  return true;
}
