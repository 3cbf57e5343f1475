/**
 * `kv healthcheck HOST:PORT`: checks that a node is ready, for containers and scripts. Prints
 * nothing on success and exits with 9 on failure. With --wait it asks until the node is ready.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { EXIT } from '../base/errors.ts';
import { type Address, addressText } from '../client/address.ts';
import { addresses, duration, timeoutOption } from './arguments.ts';
import { readinessOf } from './http-client.ts';
import { httpAddressOrExit } from './http-nodes.ts';

const TIMEOUT_MS = 2000;
const RETRY_MS = 200;

interface HealthFlags {
  readonly http?: true;
  readonly timeout: number;
  readonly wait?: number;
}

export function register(program: Command): void {
  program
    .command('healthcheck')
    .description('exit with 0 if the node is ready, with 9 if not')
    .argument('<address>', "the node's client address, HOST:PORT", addresses)
    .option('--http', 'the address is the HTTP address (default: client port + 2000)')
    .option('--wait <duration>', 'keep asking for this long, until the node is ready', duration)
    .addOption(timeoutOption(TIMEOUT_MS))
    .action(async (nodes: readonly Address[], flags: HealthFlags, command: Command) => {
      const endpoints = flags.http ? nodes : nodes.map((node) => httpAddressOrExit(node, command));
      const failures = await problemsOf(endpoints, flags);
      for (const problem of failures) process.stderr.write(`CLUSTER_UNHEALTHY ${problem}\n`);
      process.exitCode = failures.length === 0 ? EXIT.OK : EXIT.CLUSTER_UNHEALTHY;
    });
}

/** Empty once all nodes are ready in the same round. Otherwise the problems of the last round. */
async function problemsOf(
  endpoints: readonly Address[],
  { timeout, wait = 0 }: HealthFlags,
): Promise<string[]> {
  const deadline = performance.now() + wait;
  for (;;) {
    const answers = await Promise.all(endpoints.map((endpoint) => problemOf(endpoint, timeout)));
    const problems = answers.filter((problem) => problem !== null);
    if (problems.length === 0 || performance.now() >= deadline) return problems;
    await sleep(RETRY_MS);
  }
}

/** Null: the node is ready. */
async function problemOf(address: Address, timeoutMs: number): Promise<string | null> {
  const readiness = await readinessOf(address, timeoutMs);
  if (typeof readiness === 'string') return `${addressText(address)}: ${readiness}`;
  if (readiness.isReady) return null;
  return `${addressText(address)}: ${readiness.notes.join('; ') || 'not ready'}`;
}
