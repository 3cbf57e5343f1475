/** Waits for a condition that no event announces. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';

const POLL_EVERY_MS = 25;

export async function untilWithin(
  what: string,
  withinMs: number,
  holds: () => Promise<boolean>,
): Promise<void> {
  const deadline = performance.now() + withinMs;
  while (!(await holds())) {
    assert(performance.now() < deadline, `timed out after ${withinMs / 1000} s: ${what}`);
    await sleep(POLL_EVERY_MS);
  }
}
