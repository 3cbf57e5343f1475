/**
 * The steps of a move from a live Redis: check, follow, compare and cut over
 * (docs/migrate/from-redis.md). Other sources share their flags and their reports.
 */

import { type Command, Option } from 'commander';
import { EXIT } from '../../base/exit.ts';
import type { Access } from '../../client/access.ts';
import type { Address } from '../../client/address.ts';
import { countText, type Progress } from '../../terminal/progress.ts';
import type { Account } from '../../transfer/account.ts';
import { ClusterConnection } from '../../transfer/connection.ts';
import { EtcdWriter } from '../../transfer/etcd/target.ts';
import {
  demandWhole,
  isPassing,
  isRefused,
  TransferFailure,
  usage,
} from '../../transfer/failure.ts';
import { Comparison } from '../../transfer/follow/compare.ts';
import { cutOver, demandNoStandby } from '../../transfer/follow/cut-over.ts';
import { Fence } from '../../transfer/follow/fence.ts';
import { SKIP_FLAG } from '../../transfer/follow/module-data.ts';
import type { Unsealed } from '../../transfer/follow/origin.ts';
import { CommandSink } from '../../transfer/follow/sink.ts';
import { quotaAt } from '../../transfer/quota-advice.ts';
import { RedisCheck } from '../../transfer/redis/check.ts';
import { followRedis } from '../../transfer/redis/importer.ts';
import { mayHaveWritten } from '../../transfer/redis/later-writes.ts';
import { isOfRedis, type RedisAccess, RedisOrigin } from '../../transfer/redis/origin.ts';
import { demandMovable } from '../../transfer/redis/prerequisites.ts';
import {
  CopyExposed,
  CopyGuard,
  OPEN_COPY_FLAG,
  OPEN_COPY_HELP,
} from '../../transfer/safety/open-copy.ts';
import {
  type Handshakes,
  redisDoor,
  type SourceWatch,
  watchOf,
} from '../../transfer/safety/secured-sources.ts';
import { reportStalled } from '../../transfer/search-indexes.ts';
import type { AccessFlags } from '../options/access-flags.ts';
import type { MissingFlags } from '../options/missing-flag.ts';
import type { TlsFlags } from './tls.ts';

const STEPS = {
  check: ['--check', 'report what a move would copy, leave behind or refuse, and write nothing'],
  follow: [
    '--follow',
    'copy the source into an empty cluster, and then its changes until the cut-over',
  ],
  compare: [
    '--compare',
    'list the keys that differ between the source and the cluster; clients may keep writing',
  ],
  cutOver: [
    '--cut-over',
    "wait until the cluster has all of the source's writes, and open the cluster to writers",
  ],
  reopen: ['--reopen', 'let a source cluster take writes again, after a cut-over that failed'],
  promote: ['--promote', 'open a standby to writers, because its source cluster is gone'],
} as const;

export type Step = keyof typeof STEPS;

export type LiveFlags = {
  readonly [Name in Step | 'force' | 'acceptSettings' | 'skipModuleData' | 'allowOpenCopy']?: true;
};

/** The flags of a move from another cluster, which `kv standby` has too. */
export interface ClusterFlags extends TlsFlags, LiveFlags, Omit<AccessFlags, 'tls'> {
  readonly to: readonly Address[];
  readonly http?: readonly Address[];
  readonly toTls?: true;
  readonly timeout: number;
  /** `kv standby` sets it, because a service may start its importer at any time. */
  readonly sparesSuccessor?: boolean;
}

export interface ImportFlags extends ClusterFlags, MissingFlags {
  readonly db?: number;
  readonly match: string;
  readonly encoding?: string;
  readonly dryRun?: true;
  readonly skipHashCheck?: true;
  readonly keepRevision?: true;
  readonly skipCutTail?: true;
  /** False: the target has its default address, which a check does not ask. */
  readonly isTargetNamed: boolean;
}

export function guardOf(flags: ClusterFlags, access: Access, progress: Progress): CopyGuard {
  const target = { nodes: flags.to, access, timeoutMs: flags.timeout };
  return new CopyGuard(target, flags.allowOpenCopy === true, progress);
}

export const openedText = (source: string, target: string): string =>
  `cut over: ${target} takes writes, and the clients of ${source} may change to it now`;

export const ACCEPT_SETTINGS_HELP =
  "open the target even if its settings protect data less than the source's";

const NAMES = Object.keys(STEPS) as Step[];
/** A move takes all keys as they are. */
const OF_COPIES = ['db', 'match', 'encoding', 'dryRun'];

export function addLiveFlags(command: Command): Command {
  for (const name of NAMES) {
    const others = NAMES.filter((other) => other !== name);
    const [flag, text] = STEPS[name];
    command.addOption(new Option(flag, text).conflicts([...others, ...OF_COPIES]));
  }
  command.option('--accept-settings', `with --cut-over from a cluster: ${ACCEPT_SETTINGS_HELP}`);
  command.option(OPEN_COPY_FLAG, OPEN_COPY_HELP);
  command.option(
    SKIP_FLAG,
    'with --follow, --compare and --cut-over from Redis: leave out Bloom filters and the data of other modules',
  );
  return command.option(
    '--force',
    "with --cut-over from Redis or etcd, --promote or --reopen: do not ask the other side; with --follow: copy a source that has lost its keys, and follow Redis' FLUSHALL and FLUSHDB; with a plain import: overwrite values that were written after a cut-over",
  );
}

export const isClusterUrl = (text: string): boolean => /^apexs?:\/\//.test(text);

/** Null: the flags ask for a plain copy. */
export function stepOf(flags: LiveFlags, source: string): Step | null {
  const step = NAMES.find((name) => flags[name]) ?? null;
  const isOfCluster = step === 'reopen' || step === 'promote';
  if (isOfCluster && !isClusterUrl(source)) throw usage(`--${step} needs an apex:// URL.`);
  if (flags.force && isClusterUrl(source) && !isOfCluster && step !== 'follow') {
    throw usage(
      'with a cluster as the source, --force is only for --follow, --promote and --reopen.',
    );
  }
  if (flags.force && (step === 'check' || step === 'compare' || !source.includes('://')))
    throw usage('--force is only for --cut-over, --follow and a plain import from Redis.');
  if (flags.acceptSettings && (step !== 'cutOver' || !isClusterUrl(source)))
    throw usage('--accept-settings is only for --cut-over with an apex:// URL.');
  const isOfMove = step !== null && step !== 'check' && /^rediss?:/i.test(source);
  if (flags.skipModuleData && !isOfMove)
    throw usage(`${SKIP_FLAG} is only for --follow, --compare and --cut-over with a redis:// URL.`);
  if (step !== null && !source.includes('://'))
    throw usage(`${STEPS[step][0]} needs a URL, not a file.`);
  return step;
}

/** A Redis Cluster that hides its moving slots may lack keys at every master. */
export const originOf = (redis: RedisAccess, account: Account): RedisOrigin =>
  new RedisOrigin(redis, (text) => account.miss({ part: 'masters', text, count: null }));

export interface Move {
  readonly redis: RedisAccess;
  readonly flags: ClusterFlags & Pick<ImportFlags, 'isTargetNamed'>;
  readonly access: Access;
  readonly handshakes: Handshakes;
}

export async function runStep(step: Step, move: Move, account: Account): Promise<number> {
  const { redis, flags, access } = move;
  const { to, force: isForced = false } = flags;
  if (redis.url.database !== null && redis.url.database !== 0) {
    throw usage(`${STEPS[step][0]} takes all databases. Remove the number from the URL.`);
  }
  const origin = originOf({ ...redis, url: { ...redis.url, database: null } }, account);
  const connection = new ClusterConnection(to, redis.timeoutMs, access);
  const { timeoutMs } = redis;
  const guard = guardOf(flags, access, account.progress);
  const logins = watchOf(guard, () => redisDoor(origin, move.handshakes));
  let fence: Fence | null = null;
  try {
    if (step === 'check') {
      const target = flags.isTargetNamed ? await quotaAt(to, redis.timeoutMs, access) : null;
      const check = new RedisCheck(origin, target, account);
      await check.run();
      return await reportCheck(check.obstacles, target === null ? null : logins, account);
    }
    await connection.open('--to');
    if (step !== 'compare') connection.close();
    fence = await Fence.openFor('redis', to, redis.timeoutMs, access);
    if (step === 'follow') {
      const following = { origin, fence, isForced, logins };
      await demandNoStandby(following);
      return await untilCutOver(() => followRedis(following, account), following, account.progress);
    }
    const comparison = new Comparison({ origin, fence, connection }, account, timeoutMs);
    if (step !== 'cutOver') return await compare(comparison, account.progress);
    await demandNoStandby({ origin, fence });
    if (!isForced) await logins.review(false);
    if (!isForced) reportStalled(await fence.awaitIndexes(account.progress), account);
    if (!isForced) await demandMovable(origin, fence, account, 'There was no cut-over.');
    const options = { timeoutMs, contents: comparison, isOwnKind: isOfRedis };
    if (origin.skipsModuleData)
      account.progress.say(
        'note: the cluster lacks the data of modules. --compare lists those keys',
      );
    await cutOver(fence, isForced ? null : unsealed(origin), account, options);
    return reportOpened(isForced ? 'Redis' : origin.name, fence, isForced, account.progress);
  } finally {
    origin.close();
    guard.close();
    connection.close();
    await fence?.close();
  }
}

/** Ends a check that has found so many obstacles. `logins` is null if the user has named no cluster. */
export async function reportCheck(found: number, logins: SourceWatch | null, account: Account) {
  const unknown = (error: unknown): null => {
    if (!isPassing(error) && !isRefused(error)) throw error;
    account.progress.print(
      `${'unknown'.padEnd(10)}whether the copy would be more open than its source`,
    );
    return null;
  };
  const openCopy = (await logins?.obstacle().catch(unknown)) ?? null;
  if (openCopy !== null) account.progress.print(`${'refused'.padEnd(10)}${openCopy}`);
  const obstacles = found + Number(openCopy !== null);
  if (obstacles > 0) account.progress.say(`${countText(obstacles, 'thing')} cannot move`);
  demandWhole(account, 'Nothing was copied.');
  if (obstacles === 0) account.progress.say('all keys can move');
  return obstacles === 0 ? EXIT.OK : EXIT.ERROR;
}

export async function untilCutOver(
  importer: () => Promise<void>,
  { fence, logins }: { readonly fence: Fence; readonly logins: SourceWatch },
  progress: Progress,
): Promise<number> {
  try {
    // The source may have been secured while no importer ran, and may refuse this one.
    await logins.review(false);
    await importer();
  } catch (error) {
    if (error instanceof CopyExposed) await removeCopy(fence, progress);
    const isFailure = error instanceof TransferFailure && error.exit !== EXIT.UNAVAILABLE;
    const status = isFailure ? await fence.status(0).catch(() => null) : null;
    if (status?.phase === 'following') {
      progress.say(
        'the cluster stays closed to writers; go on with --follow, or give up with --cut-over --force',
      );
    }
    throw error;
  }
  progress.say('the cluster was cut over');
  return EXIT.OK;
}

/** The source has just answered, so it still has all keys. */
async function removeCopy(fence: Fence, progress: Progress): Promise<void> {
  const sink = await CommandSink.begin(fence);
  await sink.forgetMarks();
  if (fence.api === 'etcd') await new EtcdWriter(fence, sink.attempt).clear();
  else await sink.reset({ kind: 'forced' });
  progress.say(`removed the copy from ${fence.name}, where everybody could read it`);
}

export async function compare(
  comparison: Pick<Comparison, 'run' | 'keys' | 'differing' | 'undecided'> & { skipped?: number },
  progress: Progress,
): Promise<number> {
  await comparison.run();
  const { keys, differing, undecided, skipped = 0 } = comparison;
  const left = skipped === 0 ? '' : `; left out ${countText(skipped, 'key')} of modules`;
  const busy = undecided === 0 ? '' : `; ${undecided} kept changing, and could not be compared`;
  progress.say(
    `compared ${countText(keys, 'key')}; ${differing} differ${differing === 1 ? 's' : ''}${busy}${left}`,
  );
  return differing === 0 ? EXIT.OK : EXIT.ERROR;
}

const unsealed = (origin: RedisOrigin): Unsealed => ({
  name: origin.name,
  tips: () => origin.tips(),
  counts: () => origin.counts(),
  mayHaveWritten: (since) => mayHaveWritten(origin, since),
});

export function reportOpened(
  source: string,
  fence: Fence,
  isForced: boolean,
  progress: Progress,
): number {
  if (isForced)
    progress.say('note: the cluster may lack changes of the source, or a part of its keys');
  progress.say(openedText(source, fence.name));
  return EXIT.OK;
}
