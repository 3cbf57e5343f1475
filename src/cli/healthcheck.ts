/**
 * `kv healthcheck HOST:PORT`: checks that a node is ready, for containers and scripts. Prints
 * nothing on success and exits with 9 on failure. With --wait it asks until the node is ready.
 *
 * Health routes need neither TLS nor a login. In a node's container the variables of TLS are the
 * node's own, and its certificate may lack the loopback address. So only a flag turns them on.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { errorRow, type Failure, failure } from '../base/errors.ts';
import { EXIT } from '../base/exit.ts';
import { type Access, ANONYMOUS } from '../client/access.ts';
import { type Address, addressText, isWildcard, parseAddresses } from '../client/address.ts';
import { denialIn, httpGet, readinessIn, withoutAlias } from '../client/http.ts';
import { DEFAULT_PORT, ownNodeValue } from './configuration/own-node.ts';
import {
  type AccessFlags,
  accessOf,
  hasAccessFlag,
  TARGET_FLAGS,
  withAccess,
} from './options/access-flags.ts';
import { addresses, duration, timeoutOption } from './options/arguments.ts';
import { givenOnce, httpAddressOrExit } from './options/http-nodes.ts';

const TIMEOUT_MS = 2000;
const RETRY_MS = 200;

interface HealthFlags extends AccessFlags {
  readonly http?: true;
  readonly timeout: number;
  readonly wait?: number;
}

export function register(program: Command): void {
  withAccess(program.command('healthcheck'))
    .argument(
      '[address]',
      "the node's client address, HOST:PORT (default: from APEX_PORT and APEX_LISTEN, or APEX_CONFIG)",
      addresses,
    )
    .option(TARGET_FLAGS, "the node's client address, instead of the argument", addresses)
    .option(
      '--http',
      "take the address as the node's HTTP address, and do not add 2000 to its port",
    )
    .option('--wait <duration>', 'keep asking for this long, until the node is ready', duration)
    .addOption(timeoutOption(TIMEOUT_MS))
    .addHelpText(
      'after',
      '\nThe variables count only if one of the flags of TLS and login is given.',
    )
    .action(async (first: readonly Address[] | undefined, flags: HealthFlags, command: Command) => {
      const given = givenOnce(command, first);
      const nodes = given ?? ownNode(command);
      const endpoints =
        flags.http && given ? nodes : nodes.map((node) => httpAddressOrExit(node, command));
      const access = hasAccessFlag(flags) ? await accessOf(flags) : ANONYMOUS;
      const failures = await problemsOf(endpoints, flags, access);
      for (const { code, detail } of failures) process.stderr.write(`${code} ${detail}\n`);
      process.exitCode = failures.length === 0 ? EXIT.OK : errorRow(failures[0]!.code).exit;
    });
}

/** For an image without a shell, which cannot put a variable into a command. */
function ownNode(command: Command): readonly Address[] {
  const { APEX_CONFIG } = process.env;
  const port = ownNodeValue('port') ?? (APEX_CONFIG ? DEFAULT_PORT : null);
  const listen = ownNodeValue('listen');
  const host = listen === null || isWildcard(listen) ? '127.0.0.1' : listen;
  const parsed =
    port === null ? 'unset' : parseAddresses(addressText({ host, port: Number(port) }));
  if (typeof parsed !== 'string') return parsed;
  return command.error("error: missing required argument 'address', and APEX_PORT is no port");
}

/** Empty once all nodes are ready in the same round. Otherwise the problems of the last round. */
async function problemsOf(
  endpoints: readonly Address[],
  { timeout, wait = 0 }: HealthFlags,
  access: Access,
): Promise<Failure[]> {
  const deadline = performance.now() + wait;
  for (;;) {
    const answers = await Promise.all(
      endpoints.map((endpoint) => problemOf(endpoint, timeout, access)),
    );
    const problems = answers.filter((problem) => problem !== null);
    if (problems.length === 0 || performance.now() >= deadline) return problems;
    await sleep(RETRY_MS);
  }
}

/** Null: the node is ready. */
export async function problemOf(
  address: Address,
  timeoutMs: number,
  access: Access,
): Promise<Failure | null> {
  const page = await httpGet(address, '/readyz?verbose', timeoutMs, access);
  const readiness = readinessIn(page);
  if (typeof readiness !== 'string' && readiness.isReady) return null;
  const why =
    typeof readiness === 'string'
      ? readiness
      : readiness.notes.map(withoutAlias).join('; ') || 'not ready';
  const { code, detail } = denialIn(page) ?? failure('CLUSTER_UNHEALTHY', why);
  return failure(code, `${addressText(address)}: ${detail}`);
}
