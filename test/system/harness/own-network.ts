/** Gives a check a network namespace of its own, in which it may add addresses and take any port. */
import { execFileSync } from 'node:child_process';
import { demand } from './verdict.ts';

/** A process keeps its id when it starts again. Its children inherit the variable, but not the id. */
const { APEX_TEST_NETWORK_OF } = process.env;
const hasOwnNetwork = APEX_TEST_NETWORK_OF === `${process.pid}`;

/**
 * Starts this process again in a network that has only a loopback. A check calls it before its first
 * test. `prepare` runs before that, with the system's network. Without root, nothing happens.
 */
export async function enterOwnNetwork(prepare?: () => Promise<unknown>): Promise<void> {
  if (hasOwnNetwork) execFileSync('ip', ['link', 'set', 'lo', 'up']);
  if (hasOwnNetwork || process.getuid?.() !== 0) return;
  await prepare?.();
  const command = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const env = { ...process.env, APEX_TEST_NETWORK_OF: `${process.pid}` };
  process.execve!('/usr/bin/env', ['env', 'unshare', '--net', ...command], env);
}

export function demandOwnNetwork(): void {
  demand(hasOwnNetwork, 'This test needs a network of its own, so it must run as root.');
}
