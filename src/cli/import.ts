/**
 * `kv import`: copies the keys of a running Redis into a cluster, with their expiry.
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
import { RedisImport } from './import/from-redis.ts';
import { Source } from './import/source.ts';
import { Target } from './import/target.ts';
import { addTlsFlags, type TlsFlags, tlsOptionsOf } from './import/tls.ts';
import { parseRedisUrl, URL_FORM } from './import/url.ts';
import { exitOnClosedStdout } from './output.ts';
import { TransferFailure } from './transfer/failure.ts';
import { keysText, ProgressLine } from './transfer/progress.ts';

const TIMEOUT_MS = 30_000;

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
    .description('copy the keys of a running Redis, with their expiry')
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
    const progress = new ProgressLine();
    try {
      process.exitCode = await fromRedis(url, flags, progress);
    } catch (error) {
      progress.erase();
      if (!(error instanceof TransferFailure)) throw error;
      progress.say(`error: ${error.message}`);
      process.exitCode = error.exit;
    }
  });
}

async function fromRedis(text: string, flags: ImportFlags, progress: ProgressLine) {
  const url = parseRedisUrl(text);
  // The message leaves out the text, which may hold a password.
  if (url === null) throw new TransferFailure(EXIT.USAGE, `the source must be ${URL_FORM}.`);
  const access = await accessOf({ ...flags, tls: flags.toTls });
  const source = new Source(url, tlsOptionsOf(flags, url.usesTls), flags.timeout);
  let target: Target | null = null;
  let copy: RedisImport | null = null;
  try {
    const { REDISCLI_AUTH = '' } = process.env;
    const survey = await source.open(REDISCLI_AUTH);
    target = await Target.open(flags.to, flags.timeout, access);
    copy = new RedisImport(source, target, progress);
    await copy.run(survey, { source: url.database, target: flags.db ?? null }, flags.match);
    progress.say(`copied ${keysText(copy.copied)}, skipped ${copy.skipped}`);
    return copy.skipped === 0 ? EXIT.OK : EXIT.ERROR;
  } catch (error) {
    if (copy?.copied) progress.say(`copied ${keysText(copy.copied)}; it is safe to import again`);
    throw error;
  } finally {
    source.close();
    await target?.close();
  }
}
