/** `kv lock NAME -- COMMAND`: runs a program while it holds a lock (docs/develop/locks.md). */

import { once } from 'node:events';
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Command, Option } from 'commander';
import { ApexClient, ApexError, type Lease } from '../../clients/js/apex_kv.mjs';
import { failure, isErrorCode } from '../base/errors.ts';
import { EXIT } from '../base/exit.ts';
import { clientOptionsOf } from '../client/access.ts';
import { note, printFailure } from '../terminal/output.ts';
import { runGuarded, STOP_SIGNALS, untilLost } from './lock/program.ts';
import { accessOf, type ClusterFlags, nodesOption, withAccess } from './options/access-flags.ts';
import { databaseNumber, duration, timeoutOption } from './options/arguments.ts';
import { statusAfter } from './serve/signals.ts';

const TTL_MS = 15_000;
const TIMEOUT_MS = 15_000;
const CLOSE_WITHIN_MS = 1000;
/** The library reports a loss a fifth of the time to live before the lock can expire. */
const KILL_AFTER_SHARE_MAX = 1 / 5;
const KILL_AFTER_SHARE = KILL_AFTER_SHARE_MAX / 2;

interface Flags extends ClusterFlags {
  readonly db: number;
  readonly ttl: number;
  readonly value?: string;
  /** True: for ever. */
  readonly wait?: number | boolean;
  readonly killAfter?: number;
  readonly pauseFor?: number;
}

export function register(program: Command): void {
  const command = program
    .command('lock')
    .usage('[options] <name> [-- command ...]')
    .argument('<name>', "the lock's key")
    .argument(
      '[command...]',
      'the program to run, which gets APEX_LOCK_NAME and APEX_LOCK_TOKEN; without one, print the token and hold the lock until a signal',
    )
    .addOption(nodesOption())
    .option('--db <number>', "the lock's database", databaseNumber, 0)
    .addOption(
      new Option('--ttl <duration>', 'how long the lock outlives its last renewal')
        .argParser(duration)
        .default(TTL_MS, `${TTL_MS / 1000}s`),
    )
    .option(
      '--value <text>',
      'the text that tells other clients who holds the lock (default: the host and process id)',
    )
    .option(
      '--wait <duration>',
      'stop waiting for the lock after this long (default: never)',
      duration,
    )
    .option('--no-wait', 'give up at once if another client holds the lock')
    .option(
      '--kill-after <duration>',
      'how long the program has between SIGTERM and SIGKILL when the lock is lost; at most a fifth of --ttl (default: a tenth)',
      duration,
    )
    .option(
      '--pause-for <duration>',
      'if the lock cannot be renewed, pause the program for up to this long, and go on if the lock is still alive',
      duration,
    )
    .addOption(timeoutOption(TIMEOUT_MS));
  withAccess(command).action(async (name: string, words: string[], flags: Flags) => {
    const access = clientOptionsOf(await accessOf(flags));
    const client = new ApexClient(flags.nodes, {
      ...access,
      db: flags.db,
      timeoutMs: flags.timeout,
    });
    try {
      process.exitCode = await run(client, name, words, flags);
    } catch (error) {
      if (!(error instanceof ApexError)) throw error;
      const { code, detail } = error;
      if (!isErrorCode(code)) note(`${code} ${detail}`);
      process.exitCode = isErrorCode(code) ? printFailure({ code, detail }) : EXIT.ERROR;
    }
    // A renewal may still be in flight to a silent node.
    await Promise.race([client.close(), sleep(CLOSE_WITHIN_MS)]);
    process.exit();
  });
}

async function run(
  client: ApexClient,
  name: string,
  words: string[],
  flags: Flags,
): Promise<number> {
  if (words.length > 0 && process.platform === 'win32') {
    const detail =
      'on Windows, kv lock could not stop a program that loses its lock. Use WSL or a library';
    return printFailure(failure('BAD_FLAG', detail));
  }
  const stopping = new AbortController();
  const stop = (signal: NodeJS.Signals) => stopping.abort(signal);
  for (const signal of STOP_SIGNALS) process.on(signal, stop);
  const lease = await acquire(client, name, flags, stopping.signal).catch((error) => {
    if (stopping.signal.aborted) return null;
    throw error;
  });
  if (stopping.signal.aborted) {
    if (lease !== null) await release(lease);
    return statusAfter(stopping.signal.reason);
  }
  if (lease === null) return printFailure(failure('LOCK_HELD', await holderText(client, name)));
  const { killAfter = KILL_AFTER_SHARE * flags.ttl, pauseFor: pauseForMs = 0 } = flags;
  const killAfterMs = Math.min(killAfter, KILL_AFTER_SHARE_MAX * flags.ttl);
  if (killAfterMs < killAfter)
    note('--kill-after counts as a fifth of --ttl, so that the program cannot outlive its lock');
  const status = await (words.length === 0
    ? hold(lease, pauseForMs, stopping.signal)
    : runGuarded(words, lease, { killAfterMs, pauseForMs }));
  const loss = typeof status === 'number' ? lease.signal.reason : status;
  if (typeof status !== 'number' || loss !== undefined) {
    await release(lease);
    return printFailure(failure('LOCK_LOST', loss.detail));
  }
  if (await release(lease)) return status;
  return printFailure(failure('LOCK_LOST', `${name} was removed while the program ran`));
}

/** False if the cluster no longer had it. */
function release(lease: Lease): Promise<boolean> {
  return lease.release().catch((error: Error) => {
    note(`the lock could not be released, and expires by itself: ${error.message}`);
    return true;
  });
}

async function acquire(
  client: ApexClient,
  name: string,
  flags: Flags,
  signal: AbortSignal,
): Promise<Lease | null> {
  const { ttl: ttlMs, wait = true, value = `${hostname()} ${process.pid}` } = flags;
  const lease = await client.tryLock(name, { ttlMs, value, signal });
  if (lease !== null || wait === false) return lease;
  if (process.stderr.isTTY) note(`waiting: ${await holderText(client, name)}`);
  const waitMs = wait === true ? Number.POSITIVE_INFINITY : wait;
  return await client.tryLock(name, { ttlMs, value, signal, waitMs });
}

async function hold(
  lease: Lease,
  pauseForMs: number,
  stop: AbortSignal,
): Promise<number | ApexError> {
  process.stdout.write(`${lease.token}\n`);
  const stopped = once(stop, 'abort').then(() => statusAfter(stop.reason));
  return await Promise.race([stopped, untilLost(lease, pauseForMs, () => {})]);
}

async function holderText(client: ApexClient, name: string): Promise<string> {
  const holder = await client.holder(name).catch(() => null);
  return `${name} is held${holder === null ? '' : ` by "${holder.value}", with the token ${holder.token}`}`;
}
