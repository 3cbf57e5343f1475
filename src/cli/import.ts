/**
 * `kv import`: copies keys into a cluster, from a running Redis or etcd, or from a file.
 *
 * It replaces keys and deletes none, so it can be repeated. The keys of Redis that it cannot take
 * go to stdout, one a line. Progress and errors go to stderr. The run's account decides the exit status.
 */

import type { FileHandle } from 'node:fs/promises';
import { type Command, Option } from 'commander';
import { attempt } from '../base/attempt.ts';
import { EXIT } from '../base/exit.ts';
import { countText } from '../terminal/progress.ts';
import type { Account } from '../transfer/account.ts';
import { startsWithCommand } from '../transfer/aof/aof-file.ts';
import { manifestAt } from '../transfer/aof/manifest.ts';
import { ETCD_URL_FORM, isEtcdUrl } from '../transfer/etcd/url.ts';
import { notesOn, runTransfer, TransferFailure, unsureText, usage } from '../transfer/failure.ts';
import {
  FileImport,
  formatOfName,
  type RecordSource,
  textRecords,
} from '../transfer/files/from-file.ts';
import { openInput, refusing } from '../transfer/files/input-file.ts';
import { FileFault } from '../transfer/files/records.ts';
import { demandSpare } from '../transfer/files/saved-writes.ts';
import { TextFile } from '../transfer/files/text-file.ts';
import { Fence } from '../transfer/follow/fence.ts';
import { WIDEST } from '../transfer/limits.ts';
import { QUEUE_TYPES } from '../transfer/parts.ts';
import { RdbRecords } from '../transfer/rdb/from-rdb.ts';
import { CommandsFollow, RdbFile } from '../transfer/rdb/rdb-file.ts';
import { RedisImport } from '../transfer/redis/from-redis.ts';
import { Inventory } from '../transfer/redis/inventory.ts';
import { guardImport } from '../transfer/redis/overwriting.ts';
import { Target } from '../transfer/redis/target.ts';
import { parseRedisUrl, URL_FORM } from '../transfer/redis/url.ts';
import { redisDoor, watchOf } from '../transfer/safety/secured-sources.ts';
import { declareAll, sendingTo } from '../transfer/search-indexes.ts';
import { type FileJob, fromAof, fromManifest } from './import/aof.ts';
import { CLUSTER_URL_FORM, fromCluster } from './import/cluster.ts';
import { fromEtcd } from './import/etcd.ts';
import { fromEtcdFile, isEtcdFile, refuseSnapshotFlags } from './import/etcd-file.ts';
import {
  addLiveFlags,
  guardOf,
  type ImportFlags,
  isClusterUrl,
  originOf,
  runStep,
  stepOf,
} from './import/live.ts';
import { addTlsFlags, handshakesOf, NEED_TLS, tlsOptionsOf } from './import/tls.ts';
import { accessOf, nodesOption, withAccess } from './options/access-flags.ts';
import { addresses, databaseNumber, timeoutOption, valueParser } from './options/arguments.ts';
import { ACCESS_HEADING } from './options/given-target.ts';
import { missingOption } from './options/missing-flag.ts';

const TIMEOUT_MS = 30_000;

export function register(program: Command): void {
  const command = program
    .command('import')
    .argument(
      '<source>',
      `a file, etcd's snapshot, Redis' append-only folder, - for standard input, or ${URL_FORM}`,
    )
    .addOption(nodesOption('--to <addresses>'))
    .option('--nodes <addresses>', 'the same as --to', addresses)
    .option(
      '--db <number>',
      "the database to import into; from Redis it gets the URL's database, or database 0",
      databaseNumber,
    )
    .option('--match <pattern>', 'copy only the keys that match this Redis pattern', '*')
    .option(
      '--encoding <name>',
      'the text encoding of the file, such as windows-1252 (default: UTF-8 or UTF-16)',
      encoding,
    )
    .option('--dry-run', 'check the file, and write nothing')
    .option('--skip-cut-tail', 'leave out an incomplete command at the end of an append-only file')
    .option('--skip-hash-check', "accept etcd's member/snap/db, which has no SHA-256")
    .option(
      '--keep-revision',
      "go on from the revision of etcd's snapshot file, if no client has seen a later one",
    )
    .option(
      '--http <addresses>',
      'the HTTP addresses of a source cluster (default: its client ports + 2000)',
      addresses,
    )
    .addOption(missingOption())
    .addOption(timeoutOption(TIMEOUT_MS))
    .addHelpText(
      'after',
      `\nREDISCLI_AUTH may hold Redis' password, and APEX_SENTINEL_PASSWORD that of a Sentinel.\nAnother cluster is ${CLUSTER_URL_FORM}. APEX_SOURCE_PASSWORD holds its password.\nAn etcd is ${ETCD_URL_FORM}. ETCDCTL_USER and ETCDCTL_PASSWORD may hold its login.`,
    );
  // With a URL, --tls is redis-cli's flag, for the source.
  const toTls = new Option('--to-tls', 'connect to the cluster with TLS (env: APEX_TLS)');
  addTlsFlags(addLiveFlags(command)).addOption(toTls.helpGroup(ACCESS_HEADING));
  withAccess(command, ['tls']).action((source: string, flags: ImportFlags) => {
    const from = importerOf(source);
    return runTransfer((account) => {
      const { allowMissing = [], skipModuleData } = flags;
      account.allow(skipModuleData ? [...allowMissing, 'module data'] : allowMissing);
      if (flags.http && from !== fromCluster) throw usage('--http is only for an apex:// URL.');
      if (from !== fromFile) refuseSnapshotFlags(flags);
      const isTargetNamed = ['to', 'nodes'].some((name) =>
        ['cli', 'env'].includes(command.getOptionValueSource(name) ?? ''),
      );
      const to = command.getOptionValue('nodes') ?? flags.to;
      return from(source, { ...flags, to, isTargetNamed }, account);
    });
  });
}

function importerOf(source: string) {
  if (isClusterUrl(source)) return fromCluster;
  if (isEtcdUrl(source)) return fromEtcd;
  return source.includes('://') ? fromRedis : fromFile;
}

const encoding = valueParser('a name such as windows-1252 or shift_jis', (name) =>
  attempt(() => new TextDecoder(name).encoding),
);

async function fromRedis(text: string, flags: ImportFlags, account: Account): Promise<number> {
  const url = parseRedisUrl(text);
  // The message leaves out the text, which may hold a password.
  if (url === null) throw usage(`the source must be ${URL_FORM}. An etcd is ${ETCD_URL_FORM}.`);
  if (flags.dryRun || flags.encoding) throw usage('--dry-run and --encoding are only for a file.');
  if (flags.skipCutTail) throw usage('--skip-cut-tail is only for an append-only file.');
  const access = await accessOf({ ...flags, tls: flags.toTls });
  const tls = tlsOptionsOf(flags, url.usesTls);
  const { REDISCLI_AUTH = '', APEX_SENTINEL_PASSWORD: sentinelPassword = '' } = process.env;
  const step = stepOf(flags, text);
  const redis = { url, tls, timeoutMs: flags.timeout, password: REDISCLI_AUTH, sentinelPassword };
  const { to } = flags;
  const handshakes = handshakesOf(flags, tls);
  if (step !== null) {
    const skipsModuleData = account.allows('module data');
    const move = { redis: { ...redis, skipsModuleData }, flags, access, handshakes };
    return await runStep(step, move, account);
  }
  const origin = originOf(redis, account);
  const inventory = new Inventory(origin, account);
  const guard = guardOf(flags, access, account.progress);
  const tally = { total: 0, copied: 0, skipped: 0 };
  let target: Target | null = null;
  try {
    await inventory.take({ source: url.database, target: flags.db ?? null }, flags.match);
    target = await Target.open(to, flags.timeout, access);
    const { connection: cluster } = target;
    for (const { source, plan } of inventory.servers) {
      for (const { keys } of plan.copies) tally.total += keys;
      if (flags.match !== '*' || flags.db !== undefined || flags.force) continue;
      await guardImport({ source, cluster, copies: plan.copies, progress: account.progress }, () =>
        Fence.openFor('redis', to, flags.timeout, access),
      );
    }
    await watchOf(guard, () => redisDoor(origin, handshakes)).admit();
    const masters = inventory.servers.length;
    const where = masters > 1 ? ` on ${masters} masters` : '';
    account.progress.say(`Redis has ${countText(tally.total, 'key')}${where}`);
    const imports = inventory.servers.map(({ source, plan }) => ({
      copy: new RedisImport(source, target!, tally, account),
      plan,
    }));
    for (const { copy, plan } of imports) await copy.run(plan, flags.match);
    for (const type of QUEUE_TYPES)
      for (const { copy, plan } of imports) await copy.copyQueues(plan, flags.match, type);
    await inventory.review();
    cluster.database = 0;
    await declareAll(sendingTo(cluster), inventory.declarations, account, flags.db);
    await target.written.demandPresent(cluster, account);
    account.progress.say(`copied ${countText(tally.copied, 'key')}, skipped ${tally.skipped}`);
    return EXIT.OK;
  } catch (error) {
    if (tally.copied)
      account.progress.say(`copied ${countText(tally.copied, 'key')}${repeatable(error)}`);
    throw error;
  } finally {
    inventory.close();
    origin.close();
    guard.close();
    await target?.close();
  }
}

const repeatable = (error: unknown): string => `${unsureText(error)}; it is safe to import again`;

async function fromFile(path: string, flags: ImportFlags, account: Account): Promise<number> {
  stepOf(flags, path);
  const stray = NEED_TLS.find((name) => flags[name] !== undefined);
  if (stray !== undefined)
    throw usage(`--${stray} is only for Redis. See --tls-ca for the cluster.`);
  const access = await accessOf({ ...flags, tls: flags.toTls ?? flags.tls });
  const job = { flags, access, account };
  const manifest = await manifestAt(path).catch(refusing(path, 'byte'));
  if (manifest !== null) refuseSnapshotFlags(flags);
  if (manifest !== null) return await fromManifest(manifest, job);
  const handle = await openInput(path).catch(refusing(path, 'byte'));
  try {
    if (await isEtcdFile(handle).catch(refusing(path, 'byte')))
      return await fromEtcdFile(path, handle, job);
    refuseSnapshotFlags(flags);
    const isAof =
      /\.aof(\.gz)?$/i.test(path) ||
      (await startsWithCommand(handle).catch(refusing(path, 'byte')));
    return (
      (isAof ? null : await fromRecords(path, handle, job)) ??
      (await fromAof([{ path, handle }], job))
    );
  } finally {
    await handle.close();
  }
}

/** Null: its end has shown that it is an append-only file. */
async function fromRecords(path: string, handle: FileHandle, job: FileJob): Promise<number | null> {
  const { flags, access, account } = job;
  let target: Target | null = null;
  let copy: FileImport | null = null;
  try {
    const source = await recordsIn(handle, path, flags, account).catch(refusing(path, 'byte'));
    const rdb = source instanceof RdbRecords ? source : null;
    const isDryRun = flags.dryRun === true;
    if (!isDryRun) target = await Target.open(flags.to, flags.timeout, access);
    const limits = target?.limits ?? WIDEST;
    if (rdb !== null) rdb.limits = limits;
    copy = new FileImport(source, { db: flags.db ?? null, pattern: flags.match, isDryRun, limits });
    try {
      await copy.check(notesOn(account.progress));
    } catch (error) {
      if (error instanceof CommandsFollow) return null;
      refusing(path, source.unit)(error);
    }
    if (flags.skipCutTail) throw usage('--skip-cut-tail is only for an append-only file.');
    if (target !== null && source.hasSavedWrites)
      await demandSpare(target.connection, copy.databases, path);
    if (target !== null) await copy.write(target.writer, target.written);
    // An index would count each key's work against the limit of its request, so the keys come first.
    const declarations = flags.match === '*' ? (source.declarations ?? []) : [];
    await declareAll(target && sendingTo(target.connection), declarations, account, flags.db);
    const loaded = target === null ? 0 : ((await rdb?.loadLibraries(target.connection)) ?? 0);
    if (loaded > 0)
      account.progress.say(`loaded ${countText(loaded, 'library', 'libraries')} of functions`);
    await target?.written.demandPresent(target.connection, account);
    const summary = target === null ? `checked ${countText(copy.keys, 'key')}` : copy.summary;
    const skipped = rdb?.skipped ?? 0;
    account.progress.say(skipped > 0 ? `${summary}; skipped ${skipped}` : summary);
    return EXIT.OK;
  } catch (error) {
    if (copy?.imported) account.progress.say(`${copy.summary}${repeatable(error)}`);
    if (!(error instanceof FileFault)) throw error;
    throw new TransferFailure(EXIT.ERROR, `${path} has changed since it was checked.`);
  } finally {
    await target?.close();
  }
}

async function recordsIn(
  handle: FileHandle,
  path: string,
  flags: ImportFlags,
  account: Account,
): Promise<RecordSource> {
  const rdb = await RdbFile.of(handle);
  if (rdb !== null && flags.encoding) throw usage('--encoding is only for a text file.');
  if (rdb !== null) return new RdbRecords(rdb, account);
  if (/\.rdb(\.gz)?$/i.test(path)) throw new FileFault('it does not start as an RDB file does', 0);
  const file = await TextFile.of(handle, flags.encoding ?? 'utf-8');
  return textRecords(file, formatOfName(path), account);
}
