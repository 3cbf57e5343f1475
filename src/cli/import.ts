/**
 * `kv import`: copies the strings of a running Redis into a cluster, with their expiry.
 *
 * It overwrites keys and deletes none, so it can be repeated. The keys that it cannot take go to
 * stdout, one a line. Progress and errors go to stderr.
 */
import { type Command, Option } from 'commander';
import { EXIT } from '../base/errors.ts';
import type { Address } from '../client/address.ts';
import {
  ACCESS_HEADING,
  type AccessFlags,
  accessOf,
  nodesOption,
  withAccess,
} from './access-flags.ts';
import { databaseNumber, timeoutOption } from './arguments.ts';
import { escapeControls, printable } from './client/quoting.ts';
import { aheadMs, differenceText } from './import/clocks.ts';
import { planOf } from './import/databases.ts';
import { ImportFailure } from './import/failure.ts';
import { type Item, type Skipped, Source } from './import/source.ts';
import { Target } from './import/target.ts';
import { addTlsFlags, type TlsFlags, tlsOptionsOf } from './import/tls.ts';
import { parseRedisUrl, URL_FORM } from './import/url.ts';
import { exitOnClosedStdout } from './output.ts';

const TIMEOUT_MS = 30_000;

const PROGRESS_MS = { terminal: 100, log: 2000 };

interface ImportFlags extends TlsFlags, Omit<AccessFlags, 'tls'> {
  readonly toTls?: true;
  readonly to: readonly Address[];
  readonly db?: number;
  readonly match: string;
  readonly timeout: number;
}

export function register(program: Command): void {
  const command = program
    .command('import')
    .description('copy the strings of a running Redis, with their expiry')
    .argument('<url>', `${URL_FORM}; REDISCLI_AUTH may hold the password`)
    .addOption(nodesOption('--to <addresses>'))
    .option('--db <number>', "copy only the URL's database, or 0, into this one", databaseNumber)
    .option('--match <pattern>', 'copy only the keys that match this Redis pattern', '*')
    .addOption(timeoutOption(TIMEOUT_MS));
  // Here --tls is redis-cli's flag, for the source.
  const toTls = new Option('--to-tls', 'connect to the cluster with TLS (env: APEX_TLS)');
  addTlsFlags(command).addOption(toTls.helpGroup(ACCESS_HEADING));
  withAccess(command, ['tls']).action(async (url: string, flags: ImportFlags) => {
    exitOnClosedStdout(EXIT.ERROR);
    const progress = new Progress();
    try {
      await copy(url, flags, progress);
      progress.finish();
      process.exitCode = progress.skipped === 0 ? EXIT.OK : EXIT.ERROR;
    } catch (error) {
      progress.erase();
      if (!(error instanceof ImportFailure)) throw error;
      progress.fail(error.message);
      process.exitCode = error.exit;
    }
  });
}

async function copy(text: string, flags: ImportFlags, progress: Progress): Promise<void> {
  const url = parseRedisUrl(text);
  // The message leaves out the text, which may hold a password.
  if (url === null) throw new ImportFailure(EXIT.USAGE, `the source must be ${URL_FORM}.`);
  const target = new Target(
    flags.to,
    flags.timeout,
    await accessOf({ ...flags, tls: flags.toTls }),
  );
  const source = new Source(url, tlsOptionsOf(flags, url.usesTls), flags.timeout);
  try {
    const { REDISCLI_AUTH = '' } = process.env;
    const survey = await source.open(REDISCLI_AUTH);
    await target.open();
    const wish = { source: url.database, target: flags.db ?? null };
    const { copies, notes } = await planOf(survey, wish, () => target.hasDatabases());
    for (const note of [...notes, ...survey.notes]) progress.say(`note: ${note}`);
    progress.start(copies.reduce((total, { keys }) => total + keys, 0));
    let ahead: number | null = null;
    for (const [at, { index, keys, target: into }] of copies.entries()) {
      if (copies.length > 1) progress.say(`database ${index}: ${keysText(keys)}`);
      await source.select(index);
      target.database = into;
      for await (const { items, skipped } of source.batches(flags.match)) {
        if (ahead === null) {
          ahead = await compareClocks(items, source, target);
          if (ahead !== null && ahead !== 0) progress.say(`note: ${differenceText(ahead)}`);
        }
        await target.write(items, ahead === 0);
        progress.copied += items.length;
        progress.skip(skipped, at === 0 ? null : index);
        progress.show();
      }
    }
  } finally {
    source.close();
    target.close();
  }
}

/** How many milliseconds the cluster is ahead. Null: these items do not show it. */
async function compareClocks(
  items: readonly Item[],
  source: Source,
  target: Target,
): Promise<number | null> {
  const leftMs = ({ expiry }: Item): bigint => expiry?.leftMs ?? 0n;
  const expiring = items.filter(({ expiry }) => expiry !== null);
  if (expiring.length === 0) return null;
  const longest = expiring.reduce((best, item) => (leftMs(item) > leftMs(best) ? item : best));
  const redis = await source.readClock(longest.key);
  if (redis === null) return null;
  const cluster = await target.readClock(longest);
  return cluster === null ? null : aheadMs({ cluster, redis });
}

const keysText = (count: number): string => `${count} ${count === 1 ? 'key' : 'keys'}`;

/** One line that is rewritten on a terminal, and a line now and then elsewhere. */
class Progress {
  copied = 0;
  skipped = 0;
  #total = 0;
  #shownAt = performance.now();
  readonly #isTerminal = process.stderr.isTTY === true;

  start(total: number): void {
    this.#total = total;
    this.say(`Redis has ${keysText(total)}`);
  }

  /** `database` is null for the first one that is copied. */
  skip(keys: readonly Skipped[], database: number | null): void {
    this.skipped += keys.length;
    if (keys.length > 0) this.erase();
    for (const { key, type, reason } of keys) {
      const cells = [printable(key), printable(Buffer.from(type)), reason];
      if (database !== null) cells.push(`database ${database}`);
      process.stdout.write(`${cells.join('\t')}\n`);
    }
  }

  show(): void {
    const now = performance.now();
    if (now - this.#shownAt < PROGRESS_MS[this.#isTerminal ? 'terminal' : 'log']) return;
    this.#shownAt = now;
    this.erase();
    const line = `copied ${this.copied} of about ${keysText(this.#total)}, skipped ${this.skipped}`;
    process.stderr.write(this.#isTerminal ? line : `${line}\n`);
  }

  erase(): void {
    if (this.#isTerminal) process.stderr.write('\r\x1b[K');
  }

  say(line: string): void {
    this.erase();
    process.stderr.write(`${escapeControls(line)}\n`);
  }

  finish(): void {
    this.say(`copied ${keysText(this.copied)}, skipped ${this.skipped}`);
  }

  fail(message: string): void {
    this.say(`error: ${message}`);
    if (this.copied > 0) this.say(`copied ${keysText(this.copied)}; it is safe to import again`);
  }
}
