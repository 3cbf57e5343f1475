/** Restores the keys that match a pattern into a cluster that serves. It deletes none of Redis' keys. */

import { concatBytes } from '../../base/bytes.ts';
import { EXIT } from '../../base/exit.ts';
import { Glob } from '../../base/glob.ts';
import { escapePattern } from '../../core/access/rights.ts';
import { HOLDINGS } from '../../core/apply/features.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import { PAIR_BYTES_MAX } from '../../core/commands/pairs.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { ETCD_KEYS } from '../../core/features/etcd/holding.ts';
import type { Gap } from '../../core/features/gap.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { countText } from '../../terminal/progress.ts';
import { printable } from '../../terminal/quoting.ts';
import { unsureText } from '../../transfer/failure.ts';
import { differenceOf, digestsOf } from '../../transfer/follow/digests.ts';
import { type Part, QUEUE_TYPES, whyTooLarge } from '../../transfer/parts.ts';
import type { WrittenKeys } from '../../transfer/safety/written-keys.ts';
import { askingBy, converse, voiceOf, waitingOn } from '../../transfer/talk.ts';
import { TooLarge } from '../../transfer/writer.ts';
import { replicaBefore, replicaBeforeEtcd } from '../before.ts';
import { type Item, itemsOf, type KeyFilter } from '../contents.ts';
import { BackupError, expecting } from '../failure.ts';
import { admitState } from '../incomplete.ts';
import { hasLargePair, largePairText } from '../large-pairs.ts';
import { isTooLong, longKeyText } from '../long-keys.ts';
import { leaveOutLost, nameLost } from '../lost-values.ts';
import { replicaAt } from '../replica.ts';
import type { GroupPlan } from '../timeline.ts';
import {
  countEtcdLacking,
  countEtcdMatches,
  type EtcdChoices,
  EtcdRestore,
  literalStartOf,
  WORDS,
} from './etcd-match.ts';
import { commandsOf } from './fill.ts';
import { digestOfItem, heldBytesOf, partsOf } from './parts.ts';
import { ChangedQueues, isQueue, mayHoldJobs, typeOf } from './queues.ts';
import { settled } from './settling.ts';
import { type Job, type Target, Window } from './target.ts';

/** Each key counts at least KEY_WEIGHT of these, so that a running cluster is not flooded. */
const BYTES_AT_ONCE = 4 * 1024 * 1024;
const KEY_WEIGHT = 16 * 1024;

export type Verdict =
  'restored' | 'overwritten' | 'equal' | 'conflict' | 'expired' | 'leased' | 'tooLong';
export type MatchReport = Record<Verdict, number>;

export interface MatchJob extends Job {
  readonly pattern: Uint8Array;
  /** Null: all. */
  readonly database: number | null;
  readonly overwrites: boolean;
  /** Null: each key keeps its name and its database. */
  readonly move: Move | null;
  /** Without it, nothing is written if queues may have new jobs, and no queue is ever replaced. */
  readonly allowsJobLoss?: boolean;
  /** Asks whether to go on after the warning of such queues. Even then no queue is replaced. */
  readonly confirm?: () => Promise<boolean>;
  /** It collects the restored keys, for the caller's check. */
  readonly written?: WrittenKeys;
  /** Without it, etcd's keys are left out. */
  readonly etcd?: EtcdChoices;
}

export interface Move {
  /** It replaces the first `cutBytes` of each name. */
  readonly prefix: Uint8Array;
  readonly cutBytes: number;
  /** Null: each key's own. */
  readonly database: number | null;
}

export async function restoreMatching(job: MatchJob): Promise<MatchReport> {
  const report = {
    restored: 0,
    overwritten: 0,
    equal: 0,
    conflict: 0,
    expired: 0,
    leased: 0,
    tooLong: 0,
  };
  const restoring = job.etcd?.isAlone ? restoreEtcdAlone : restoreAll;
  await restoring(job, report).catch((error) => {
    const written = report.restored + report.overwritten;
    if (written > 0 && !job.isDryRun) {
      const count = `${countText(written, 'key')}${unsureText(error)}`;
      job.account.progress.say(`wrote ${count}; it is safe to restore again`);
    }
    throw error;
  });
  return report;
}

/** The matching keys of one group. */
interface Matches {
  readonly state: StoreState;
  /** The keys of the databases. They can be walked several times. */
  items(): Iterable<Item>;
}

async function matchesIn(job: MatchJob, group: GroupPlan): Promise<Matches> {
  const { plan, account, database } = job;
  const glob = new Glob(job.pattern);
  const wants: KeyFilter = (own, ...key) => (database ?? own) === own && glob.matches(...key);
  const isByTime = group.before === undefined;
  const load = isByTime ? replicaAt : replicaBefore;
  const replica = await load(plan.archive, group, account.progress);
  nameLost(replica.state, account, wants);
  const state = settled(leaveOutLost(replica));
  admitState(state, job, 'redis');
  return { state, items: () => itemsOf(state, isByTime ? group.time : state.logTime, wants) };
}

/** Looks at all groups before the first write. It stops at queues with new jobs, and returns the groups that have queues. */
async function checkAll(job: MatchJob, only: Matches | null): Promise<Set<GroupPlan>> {
  const { plan, target, account, move } = job;
  const [changed, used, withQueues] = [
    new ChangedQueues(),
    new Set<number>(),
    new Set<GroupPlan>(),
  ];
  const window = new Window(BYTES_AT_ONCE);
  const looking = { ...job, isDryRun: true, overwrites: false };
  let seen = 0;
  for (const group of plan.groups) {
    const { items } = only ?? (await matchesIn(job, group));
    for (const stored of items()) {
      used.add(stored.database);
      if (isQueue(stored)) withQueues.add(group);
      const item = move === null ? stored : moved(stored, move);
      if (!mayHoldJobs(item) || isTooLong(item.key) || holdsLargePair(item)) continue;
      await window.add(Math.max(KEY_WEIGHT, heldBytesOf(item)), async () => {
        const differs = !item.isLeased && (await restoreItem(looking, item)) === 'conflict';
        changed.note(item, stored.database, differs);
        account.progress.show(`looking for queues with new jobs: ${++seen} keys read`, 0, 0);
      });
    }
    await window.drain();
  }
  await changed.findNew(target, patternInCluster(job));
  if (changed.count === 0) return withQueues;
  for (const line of await changed.warning(target, used, job.overwrites))
    account.progress.say(line);
  if (job.allowsJobLoss) return withQueues;
  if (job.isDryRun) account.progress.say('Without --allow-job-loss, the restore stops here.');
  else if (!(await job.confirm?.()))
    throw new BackupError('RESTORE_QUEUES_IN_USE', 'nothing was written');
  return withQueues;
}

/** A pattern that matches all names which the restore writes. */
function patternInCluster({ pattern, move }: MatchJob): Uint8Array {
  if (move === null || move.prefix.length + move.cutBytes === 0) return pattern;
  return Buffer.from(`${escapePattern(latin1(move.prefix))}*`, 'latin1');
}

/** Queues come last, in the order of `QUEUE_TYPES`. */
async function restoreAll(job: MatchJob, report: MatchReport): Promise<void> {
  const { plan } = job;
  // Only one group is in memory at a time, so several are replayed for each pass.
  const only = plan.groups.length === 1 ? await matchesIn(job, plan.groups[0]!) : null;
  const withQueues = await checkAll(job, only);
  const missed = new Set<string | null>();
  for (const group of plan.groups) {
    const matches = only ?? (await matchesIn(job, group));
    await restoreKeys(job, matches, (item) => !isQueue(item), report);
    if (job.move === null) await restoreHoldings(job, matches, missed);
  }
  // Group 0 comes last, so that a refusal of etcd's API does not keep the other keys from coming back.
  for (const group of plan.groups.toReversed()) {
    if (group.group !== CATALOG_GROUP && !withQueues.has(group)) continue;
    const matches = only ?? (await matchesIn(job, group));
    for (const type of withQueues.has(group) ? QUEUE_TYPES : [])
      await restoreKeys(job, matches, (item) => typeOf(item) === type, report);
    if (group.group === CATALOG_GROUP) await restoreEtcd(job, matches.state, report);
  }
}

async function restoreKeys(
  job: MatchJob,
  { items }: Matches,
  isDue: (item: Item) => boolean,
  report: MatchReport,
): Promise<void> {
  const { account, isDryRun } = job;
  const window = new Window(BYTES_AT_ONCE);
  let [done, total] = [0, 0];
  for (const stored of items()) total += Number(isDue(stored));
  for (const stored of total === 0 ? [] : items()) {
    if (!isDue(stored)) continue;
    const item = job.move === null ? stored : moved(stored, job.move);
    await window.add(Math.max(KEY_WEIGHT, heldBytesOf(item)), async () => {
      const verdict = await restoreItem(job, item);
      const isChange = verdict === 'restored' || verdict === 'overwritten';
      report[verdict]++;
      if (isChange && !isDryRun) await job.written?.add(item.database, item.key, item.endsAt);
      if (verdict === 'conflict' || (isDryRun && isChange)) {
        const word = verdict === 'conflict' ? verdict : WORDS[verdict];
        account.progress.print(`${word}\t${item.database}\t${printable(item.key)}`);
      }
      account.progress.show('restoring the keys', ++done, total);
    });
  }
  await window.drain();
}

/** Lets each holding bring back what the restored keys need, or report it as a gap. `missed` has the gaps of earlier groups. */
async function restoreHoldings(
  job: MatchJob,
  { state, items }: Matches,
  missed: Set<string | null>,
) {
  const serving = {
    ...voiceOf(job.account),
    miss(gap: Gap): void {
      if (!missed.has(gap.text)) job.account.miss(gap);
      missed.add(gap.text);
    },
    takesAll: (job.database ?? 0) === 0 && /^\*+$/.test(latin1(job.pattern)),
    isDryRun: job.isDryRun,
    ask: askingBy(async (words) => (await job.target.server(0).send([words]))[0]!),
    wait: waitingOn(job.account.progress),
  };
  for (const { restore } of HOLDINGS) {
    if (restore.afterSomeKeys) await converse(restore.afterSomeKeys(state, items, serving));
  }
}

async function restoreEtcdAlone(job: MatchJob, report: MatchReport): Promise<void> {
  const { plan, account } = job;
  const { before } = job.etcd!;
  const { state } = await (before === null
    ? replicaAt(plan.archive, plan.groups[CATALOG_GROUP]!, account.progress)
    : replicaBeforeEtcd(plan.archive, before, account.progress));
  await restoreEtcd(job, state, report);
}

/**
 * Without --etcd, etcd's keys come back only if the pattern starts with a prefix and the moment is a time.
 * Otherwise the undo of a FLUSHALL would bring back what Kubernetes has deleted since.
 */
async function restoreEtcd(job: MatchJob, state: StoreState, report: MatchReport): Promise<void> {
  const { etcd, pattern, database, plan, account } = job;
  const count = countEtcdMatches(state, pattern);
  if (count === 0) return;
  const isByTime = plan.groups.every(({ before }) => before === undefined);
  const isMeant = isByTime && database === null && literalStartOf(pattern).length > 0;
  if (etcd !== undefined && (etcd.isAlone || isMeant)) {
    return await new EtcdRestore(job, etcd, state, report).run(count);
  }
  const keys = `${count} of etcd's keys, which only a restore with --etcd brings back`;
  if (Object.values(report).every((it) => it === 0)) {
    throw new BackupError('BACKUP_NOT_FOUND', `no Redis key matched the pattern, but ${keys}`);
  }
  if (database !== null) return;
  // A revision of Redis' keys names a mistake that has not touched etcd's.
  if (!isByTime) return account.progress.say(`note: the pattern also matched ${keys}`);
  const lacking = etcd ? await countEtcdLacking(state, pattern, etcd.target) : null;
  const text = `the pattern also matched ${keys}`;
  account.miss({ part: ETCD_KEYS, text, count: lacking });
}

const moved = (item: Item, { prefix, cutBytes, database }: Move): Item => ({
  ...item,
  key: concatBytes([prefix, item.key.subarray(cutBytes)]),
  database: database ?? item.database,
});

async function restoreItem(job: MatchJob, item: Item): Promise<Verdict> {
  const { target, overwrites, isDryRun } = job;
  if (item.endsAt !== null && item.endsAt <= Date.now()) return 'expired';
  if (isTooLong(item.key) || holdsLargePair(item)) {
    const { key, database } = item;
    const text = isTooLong(key)
      ? longKeyText(key, database)
      : largePairText(key, database, 'the key');
    job.account.miss({ part: 'keys', text });
    return 'tooLong';
  }
  const found = await compare(target, item);
  if (found === 'equal') return found;
  if (item.isLeased) {
    const text = `${nameOf(item)} is left out, because its lease may have another holder by now`;
    job.account.miss({ part: 'leased keys', text });
    return 'leased';
  }
  // A producer may add a job at any time, so a missing queue is written only while it stays missing.
  const isSpared = found === 'queue' || (found === 'missing' && mayHoldJobs(item));
  const replaces = overwrites && (job.allowsJobLoss === true || isDryRun || !isSpared);
  if (found !== 'missing' && !replaces) return 'conflict';
  try {
    if (!isDryRun && !(await write(target, item, replaces))) return 'conflict';
  } catch (error) {
    // A value may exceed a limit. Also, a search index may need more work for one key than a request may do.
    if (!(error instanceof TooLarge)) throw error;
    job.account.miss({ part: 'keys', text: `${nameOf(item)}: ${error.message}` });
    return 'tooLong';
  }
  return found === 'missing' ? 'restored' : 'overwritten';
}

const nameOf = ({ key, database }: Item): string =>
  `the key ${printable(key)} in database ${database}`;

const holdsLargePair = (item: Item): boolean =>
  item.bytes > PAIR_BYTES_MAX && typeOf(item) !== 'string' && commandsOf(item).some(hasLargePair);

/** `queue`: the cluster's key differs too, and its type can hold jobs. */
type Found = 'missing' | 'equal' | 'other' | 'queue';

async function compare(target: Target, item: Item): Promise<Found> {
  const { database, key, expiresAt } = item;
  const [type, at] = (await target.write(database, [
    ['TYPE', key],
    ['PEXPIRETIME', key],
  ]))!;
  if (type === 'none') return 'missing';
  const other = QUEUE_TYPES.includes(`${type}`) ? 'queue' : 'other';
  const ownType = typeOf(item);
  // Each renewal changes a lease, so one that exists is taken for the same.
  if (type === 'lease' && ownType === type) return 'equal';
  if (type !== ownType || at !== BigInt(expiresAt ?? -1)) return other;
  const reading = digestsOf(target.reader(database), [latin1(key)]);
  // A key with a damaged value differs from the backup's, so --overwrite replaces it.
  const held = await reading.catch(expecting('TRANSACTION_TOO_LARGE', 'VALUE_DAMAGED'));
  if (held instanceof BackupError) return other;
  const difference = differenceOf(digestOfItem(item, Date.now()), held.get(latin1(key)));
  return difference === null ? 'equal' : other;
}

/** False: a client has created the key meanwhile. */
async function write(target: Target, item: Item, replaces: boolean): Promise<boolean> {
  const { database: db, key, value, expiresAt } = item;
  const upload = target.upload({ db, key, onlyIfMissing: !replaces });
  // No setting can refuse a value of up to 1 MiB.
  const limits = heldBytesOf(item) > 1024 * 1024 ? await target.limits : null;
  const parts: Iterable<Part> =
    value instanceof Uint8Array ? [{ type: 'string', value }] : partsOf(value);
  for (const part of parts) {
    const reason = limits && whyTooLarge(key, part, limits);
    if (reason !== null) {
      await upload.abandon();
      throw new TooLarge(EXIT.ERROR, reason);
    }
    await upload.add(part);
  }
  return await upload.finish(expiresAt === null ? {} : { expiresAtMs: expiresAt });
}
