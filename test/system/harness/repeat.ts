/** Repeats work: until it succeeds, or beside a test. */
import { setTimeout as sleep } from 'node:timers/promises';

/** Only catches hangs. */
const SUCCEED_WITHIN_MS = 180_000;
const RETRY_EVERY_MS = 200;

/** Retries `attempt` until it no longer throws. After the deadline, it throws the last error. */
export async function eventually<Result>(
  attempt: () => Promise<Result>,
  withinMs = SUCCEED_WITHIN_MS,
): Promise<Result> {
  const deadline = performance.now() + withinMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
    await sleep(RETRY_EVERY_MS);
  }
}

/**
 * Calls `step` with 0, 1, 2… The returned function stops that. It gives the number of steps, or
 * throws what a step has thrown.
 */
export function repeat(
  step: (turn: number) => Promise<unknown>,
  pauseMs = 0,
): () => Promise<number> {
  let isStopped = false;
  const running = (async () => {
    let turn = 0;
    while (!isStopped) {
      await step(turn++);
      if (pauseMs > 0) await sleep(pauseMs);
    }
    return turn;
  })();
  running.catch(() => {});
  return () => {
    isStopped = true;
    return running;
  };
}
