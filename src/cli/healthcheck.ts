/**
 * `kv healthcheck HOST:PORT`: checks that a node is ready, for containers and scripts. Prints
 * nothing on success and exits with 9 on failure.
 */
import type { Command } from 'commander';
import { EXIT } from '../base/errors.ts';
import { type Address, addressText } from '../client/address.ts';
import { addresses, timeoutOption } from './arguments.ts';
import { httpAddressOf, readinessOf } from './http-client.ts';

const TIMEOUT_MS = 2000;

interface HealthFlags {
  readonly http?: true;
  readonly timeout: number;
}

export function register(program: Command): void {
  program
    .command('healthcheck')
    .description('exit with 0 if the node is ready, with 9 if not')
    .argument('<address>', "the node's client address, HOST:PORT", addresses)
    .option('--http', 'the address is the HTTP address (default: client port + 2000)')
    .addOption(timeoutOption(TIMEOUT_MS))
    .action(async (nodes: readonly Address[], { http, timeout }: HealthFlags, command: Command) => {
      const endpoints = http === true ? nodes : nodes.map((node) => endpointOf(node, command));
      const complaints = await Promise.all(
        endpoints.map((endpoint) => problemOf(endpoint, timeout)),
      );
      const failures = complaints.filter((problem) => problem !== null);
      for (const problem of failures) process.stderr.write(`CLUSTER_UNHEALTHY ${problem}\n`);
      process.exitCode = failures.length === 0 ? EXIT.OK : EXIT.CLUSTER_UNHEALTHY;
    });
}

function endpointOf(node: Address, command: Command): Address {
  const endpoint = httpAddressOf(node);
  if (endpoint !== null) return endpoint;
  return command.error(
    `error: ${addressText(node)} is not a valid client port: port + 2000 is out of range. ` +
      'Use --http to give the HTTP address.',
  );
}

/** Null: the node is ready. */
async function problemOf(address: Address, timeoutMs: number): Promise<string | null> {
  const readiness = await readinessOf(address, timeoutMs);
  if (typeof readiness === 'string') return `${addressText(address)}: ${readiness}`;
  if (readiness.isReady) return null;
  return `${addressText(address)}: ${readiness.notes.join('; ') || 'not ready'}`;
}
