/**
 * A node loads this file before its own code. It measures the CPU time that the main thread spends
 * between two passes through the event loop's timers. That is at least the longest turn in between,
 * and it does not grow while other processes have the cores.
 *
 * Each long pass becomes one line of milliseconds in the file `turns-PID`, in the working directory.
 */
import { appendFileSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

const PROBE_EVERY_MS = 10;
const RECORDED_MS_MIN = 20;

function threadMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

if (isMainThread) {
  let before = threadMs();
  setInterval(() => {
    const now = threadMs();
    const spentMs = Math.round(now - before);
    if (spentMs >= RECORDED_MS_MIN) appendFileSync(`turns-${process.pid}`, `${spentMs}\n`);
    before = now;
  }, PROBE_EVERY_MS).unref();
}
