/**
 * Restores a whole backup into an empty cluster (ADR 0035).
 *
 *   replay → demand a login → close the groups → settings → holdings, keys → count → search indexes → users, and open the groups
 *
 * Besides group 0, only one group of the backup is in memory at a time. Nothing is written before the
 * first is. If the cluster might not hold the data of a later group, all groups are replayed twice.
 */

import { randomBytes } from 'node:crypto';
import { assert } from '../../base/assert.ts';
import { HOLDINGS } from '../../core/apply/features.ts';
import { SINCE } from '../../core/capabilities.ts';
import type { StoreState } from '../../core/engine/state.ts';
import type {
  Holding,
  RestoreChoices,
  RestoreCounts,
  Restorer,
  RestoreTarget,
} from '../../core/features/holding.ts';
import { wordsToSet } from '../../core/features/settings/public.ts';
import { CLOCK_ERROR_MS, revisionAt } from '../../core/revisions.ts';
import { dataGroupCount, ringOf } from '../../core/router/ring.ts';
import { assignmentsIn, type SettingValues } from '../../core/setting-table.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { sizeText } from '../../terminal/progress.ts';
import { timeText } from '../../terminal/time.ts';
import { type Carriers, carriersIn } from '../../transfer/holdings.ts';
import { converse, requesting, voiceOf, waitingOn } from '../../transfer/talk.ts';
import { endOf } from '../archive.ts';
import { awaitingUsersOf, headsOf, type ItemHead, itemsOf, usersOf } from '../contents.ts';
import { BackupError } from '../failure.ts';
import { admitState } from '../incomplete.ts';
import { largePairText } from '../large-pairs.ts';
import { isTooLong, longKeyText } from '../long-keys.ts';
import { lostRules } from '../lost-rules.ts';
import { leaveOutLost, nameLost } from '../lost-values.ts';
import { shortId } from '../manifest.ts';
import { replicaAt } from '../replica.ts';
import type { GroupPlan } from '../timeline.ts';
import { Filler } from './fill.ts';
import { typeOf } from './queues.ts';
import {
  bytesBesideKeys,
  chooseQuota,
  demandKept,
  enlargeQuota,
  hasEqualRoom,
  isQuotaFree,
} from './quota.ts';
import { earlySettings, lateSettings } from './settings.ts';
import { settled } from './settling.ts';
import type { GroupStatus, Job } from './target.ts';
import { accessToRestore, addRevocations, chooseUsers } from './users.ts';

export interface WholeJob extends Job, RestoreChoices {
  readonly trustsClock: boolean;
  readonly keepsUsers: boolean;
  /** Whether the users are those of the restored moment, and not the latest. */
  readonly takesOldUsers?: boolean;
  /** Makes the cluster ask for a login if these users do. It is called before anything else is written. */
  readonly secure?: (users: readonly string[]) => Promise<void>;
  readonly changeSettings: (change: SettingValues) => Promise<void>;
}

export interface WholeReport extends RestoreCounts {
  /** They existed at the restored time, and have expired since. */
  expired: number;
  /** Keys that are left out because their names are above the limit. */
  tooLong: number;
  /** Keys of which an element is left out, because it fits no request. A dry run does not count them. */
  incomplete: number;
  users: number;
  settings: SettingValues;
  /** The settings that it sets after the keys. */
  lateSettings: SettingValues;
}

/** Null: it has only ended an earlier restore, which had passed its check. */
export async function restoreWhole(job: WholeJob): Promise<WholeReport | null> {
  const { target, isDryRun } = job;
  const first = await target.status(0);
  const statuses = [first];
  while (statuses.length < first.groups) statuses.push(await target.status(statuses.length));
  const halfEnded = statuses.find(
    ({ restore }) =>
      restore.startsWith('done ') && first.restore === restore.replace('done', 'filling'),
  );
  if (halfEnded === undefined) checkTarget(statuses, job);
  const attempt = halfEnded?.restore.slice(5) ?? randomBytes(8).toString('hex');
  const restore = new WholeRestore(job, first, attempt);
  try {
    if (halfEnded === undefined) await restore.fill();
    else await restore.readUsers();
    if (!isDryRun) await restore.end();
  } catch (error) {
    const isOvertaken = error instanceof BackupError && error.code === 'RESTORING';
    if (restore.isClosed)
      job.account.progress.say('the cluster refuses clients until a restore ends');
    throw isOvertaken ? new BackupError('RESTORE_FAILED', 'another restore has taken over') : error;
  }
  return halfEnded === undefined ? restore.report : null;
}

function checkTarget(statuses: readonly GroupStatus[], { plan, trustsClock }: WholeJob): void {
  const open = statuses.filter(({ restore }) => !restore.startsWith('filling '));
  const keys = open.reduce((sum, status) => sum + status.keys, 0);
  if (keys > 0) {
    const cause = open.some(({ restore }) => restore !== '')
      ? '; an earlier restore has ended'
      : '';
    throw new BackupError('CLUSTER_NOT_EMPTY', `the cluster holds ${keys} keys${cause}`);
  }
  const [now, end] = [statuses[0]!.time, endOf(plan.archive)];
  if (trustsClock || now + CLOCK_ERROR_MS >= end) return;
  const detail = `the cluster's clock shows ${timeText(now)}, and the backup ends at ${timeText(end)}`;
  throw new BackupError('CLOCK_BEHIND', detail);
}

/** One group of the backup. */
interface Loaded {
  readonly state: StoreState;
  /** The restored log time, and the present time by the target's clocks. */
  readonly time: number;
  readonly now: number;
}

/** Counts a part, and may refuse it. It returns what writes the part, which a dry run does not call. */
type Carrier = (group: Loaded) => Promise<(() => Promise<void>) | null>;

/** The other groups have at most copies of these parts. */
const inCatalog =
  (carrier: Carrier): Carrier =>
  async (group) =>
    group.state.config.group === CATALOG_GROUP ? await carrier(group) : null;

/** Returns the figure of the report that counts the key. Only `keys` are restored. */
function fateOf({ key, endsAt, isLeased }: ItemHead, now: number) {
  if (isLeased) return 'leased';
  if (endsAt !== null && endsAt <= now) return 'expired';
  return isTooLong(key) ? 'tooLong' : 'keys';
}

class WholeRestore {
  readonly report: WholeReport = {
    keys: 0,
    expired: 0,
    leased: 0,
    tooLong: 0,
    incomplete: 0,
    indexes: 0,
    searchIndexes: 0,
    undeclared: 0,
    scripts: 0,
    libraries: 0,
    users: 0,
    settings: {},
    lateSettings: {},
  };
  isClosed = false;
  readonly #job: WholeJob;
  readonly #status: GroupStatus;
  readonly #attempt: string;
  readonly #filler: Filler;
  /** By group of the target: what the keys so far count towards the quota. */
  readonly #bytes: number[];
  #bytesBesideKeys = 0;
  /** The backup's settings. */
  #settings: StoreState['settings'] = null;
  #isQuotaFree = false;
  #hasFilledQuota = false;
  readonly #restorers = new Map<Holding, Restorer>();
  #users: string[] = [];
  /** The users of the backup's cluster, of which `#users` are set. */
  #sourceUsers: readonly string[] = [];
  readonly #carriers: Carriers<Carrier> = {
    settings: inCatalog(({ state }) => this.#takeSettings(state)),
    users: inCatalog(({ state }) => this.#takeUsers(state)),
    holding:
      (holding) =>
      ({ state }) =>
        this.#takeHolding(holding, state),
    keys: async (group) => this.#takeKeys(group),
    leases: 'left-out',
  };

  constructor(job: WholeJob, status: GroupStatus, attempt: string) {
    this.#job = job;
    this.#status = status;
    this.#attempt = attempt;
    this.#filler = new Filler(job.target, status, attempt, ({ key, database }) => {
      this.report.incomplete++;
      job.account.miss({
        part: 'keys',
        text: largePairText(key, database, 'that element'),
      });
    });
    this.#bytes = Array.from({ length: status.groups }, () => 0);
    const target = this.#forHoldings();
    for (const holding of HOLDINGS) {
      if (holding.restore.whole) this.#restorers.set(holding, holding.restore.whole(target));
    }
  }

  #forHoldings(): RestoreTarget {
    const [{ target, account }, filler] = [this.#job, this.#filler];
    return {
      ...voiceOf(account),
      ring: filler.ring,
      attempt: this.#attempt,
      choices: this.#job,
      counts: this.report,
      fail(code, detail) {
        throw new BackupError(code, detail);
      },
      keysIn: (group) => requesting(async () => (await target.status(group)).keys),
      ask: (...request) => requesting(() => filler.ask(...request)),
      wait: waitingOn(account.progress),
      write: (...request) => requesting(() => filler.write(...request)),
      offer: (...request) => requesting(() => filler.offer(...request)),
      writeAll: (...request) => requesting(() => filler.writeAll(...request)),
      writeKeys: (keys, total) =>
        requesting(() => this.#write(keys, total, (key) => filler.addInLane(key))),
    };
  }

  async fill(): Promise<void> {
    const { plan, target, isDryRun } = this.#job;
    for (const group of plan.groups) await this.#fillFrom(group);
    if (isDryRun) return;
    for (let group = 0; group < this.#status.groups; group++) {
      this.#filler.check(group, await target.status(group));
    }
    // Only now, so that subscribers do not hear of keys that they cannot read yet, and no limit
    // on clients hinders the restore.
    await this.#set(this.report.lateSettings);
    for (const { finish } of this.#restorers.values()) if (finish) await converse(finish());
    await this.#filler.flush();
    await demandKept(this.#job, this.#settings!, this.#status);
  }

  async #set(settings: SettingValues): Promise<void> {
    for (const it of assignmentsIn(settings)) await this.#job.target.write(0, [wordsToSet(it)]);
  }

  async readUsers(): Promise<void> {
    const { plan, account } = this.#job;
    await this.#takeUsers((await replicaAt(plan.archive, plan.groups[0]!, account.progress)).state);
  }

  /** The catalog's group comes last, because its users may lock this command out. */
  async end(): Promise<void> {
    for (let group = this.#status.groups - 1; group >= 0; group--) {
      const hasUsers = group === CATALOG_GROUP && this.#users.length > 0;
      const users = hasUsers ? [Buffer.from(this.#users.join('\n'), 'latin1')] : [];
      await this.#job.target.write(0, [['BACKUP', 'END', group, this.#attempt, ...users]]);
    }
    this.isClosed = false;
  }

  async #fillFrom(group: GroupPlan): Promise<void> {
    const { plan, account, isDryRun } = this.#job;
    const replica = await replicaAt(plan.archive, group, account.progress);
    nameLost(replica.state, account);
    const state = settled(leaveOutLost(replica));
    admitState(state, this.#job);
    const { time: now } = await this.#job.target.status(0);
    this.#demandFit(state);
    if (group === plan.groups[0] && !isDryRun) await this.#checkLaterGroups(state);
    const writes = [];
    for (const take of carriersIn(this.#carriers))
      writes.push(await take({ state, time: group.time, now }));
    await this.#raiseQuota(state);
    this.#demandQuota(state);
    if (isDryRun) return;
    if (!this.isClosed) await this.#begin(state, now);
    for (const write of writes) await write?.();
    await this.#filler.flush();
  }

  /** Throws if the cluster's groups cannot hold what the features have besides keys. */
  #demandFit(state: StoreState): void {
    for (const restorer of this.#restorers.values()) restorer.demandFit?.(state);
  }

  /** `first` is the backup's first group, whose settings tell what the others may have. */
  async #checkLaterGroups(first: StoreState): Promise<void> {
    const { plan, account } = this.#job;
    if (first.settings!.featureLevel < SINCE.search) return;
    const ring = ringOf(first.settings!);
    const fits = [...this.#restorers.values()].every((it) => it.alwaysFits?.(ring) ?? true);
    if (fits) return;
    for (const group of plan.groups.slice(1)) {
      const { state } = await replicaAt(plan.archive, group, account.progress);
      this.#demandFit(state);
    }
  }

  /** They are written before the groups are closed, or after the keys are counted. */
  async #takeSettings(state: StoreState): Promise<null> {
    this.#settings = state.settings;
    this.#isQuotaFree = isQuotaFree(state, this.#status);
    const quota = await chooseQuota(this.#job, state, this.#status);
    this.report.settings = this.#within(quota, earlySettings(this.#status, state, quota));
    this.report.lateSettings = await lateSettings(this.#job, state, quota);
    for (const { text, flag } of lostRules(state.settings!, this.#filler.ring)) {
      const effect = `Those keys no longer stay together. Form it with the backup's ${flag} to keep them`;
      this.#job.account.progress.say(`note: the cluster ${text}. ${effect}`);
    }
    return null;
  }

  /** The cluster would refuse a `maxmemory` above its quota. Without one, the quota is the limit. */
  #within(quota: number, change: SettingValues): SettingValues {
    const { maxmemory = 0, ...rest } = change;
    if (maxmemory <= quota * dataGroupCount(this.#status.groups)) return change;
    const text = `a maxmemory of ${sizeText(maxmemory)} is left out, because the quota is lower`;
    this.#job.account.miss({ part: 'settings', text });
    return rest;
  }

  async #takeHolding(holding: Holding, state: StoreState) {
    const restorer = this.#restorers.get(holding);
    holding.restore.reserve?.(this.#bytes, state, this.#filler.ring);
    const writing = restorer?.take(state) ?? null;
    return writing && (() => converse(writing));
  }

  #takeKeys({ state, time, now }: Loaded) {
    const { level } = this.#status;
    let total = 0;
    for (const item of headsOf(state, time, level)) {
      const { key, database, bytes } = item;
      const fate = fateOf(item, now);
      this.report[fate]++;
      if (fate === 'tooLong')
        this.#job.account.miss({ part: 'keys', text: longKeyText(key, database) });
      if (fate !== 'keys') continue;
      this.#bytes[this.#filler.ring.ownerOf(key, 0, key.length)]! += bytes;
      total += bytes;
    }
    const items = () => itemsOf(state, time, () => true, level);
    const kept = items().filter((item) => fateOf(item, now) === 'keys');
    return async () => {
      await this.#write(kept, total, (item) => this.#filler.add(item));
      for (const item of this.report.leased === 0 ? [] : items()) {
        if (typeOf(item) === 'lease' && !isTooLong(item.key))
          await this.#filler.block(item, item.endsAt! + state.clockOffset - time);
      }
    };
  }

  async #write<Key extends { readonly bytes: number }>(
    keys: Iterable<Key>,
    total: number,
    add: (key: Key) => Promise<void> | null,
  ): Promise<void> {
    let done = 0;
    for (const key of keys) {
      done += key.bytes;
      const sending = add(key);
      if (sending === null) continue;
      await sending;
      this.#job.account.progress.show('writing the keys', done, total, sizeText);
    }
    assert(done === total, 'internal', 'a restore has written other keys than it has counted');
  }

  get #quota(): number {
    return this.report.settings.quota ?? this.#status.quota;
  }

  async #raiseQuota(state: StoreState): Promise<void> {
    this.#bytesBesideKeys = Math.max(this.#bytesBesideKeys, bytesBesideKeys(state));
    const needed = Math.max(...this.#bytes) + this.#bytesBesideKeys;
    if (needed <= this.#quota || this.#hasFilledQuota) return;
    this.#hasFilledQuota = true;
    const filled = { quota: this.#quota, isFree: this.#isQuotaFree };
    const quota = await enlargeQuota(this.#job, state, this.#status, filled);
    if (quota === filled.quota) return;
    this.report.settings = { ...this.report.settings, quota };
    // A cluster that is still open gets all its settings when it is closed.
    if (this.isClosed) await this.#job.changeSettings({ quota });
  }

  #demandQuota(state: StoreState): void {
    const [needed, quota] = [Math.max(...this.#bytes), this.#quota];
    if (needed <= quota || hasEqualRoom(state, this.#status, quota)) return;
    const detail = `the keys need a quota of ${sizeText(needed)}, and the cluster's is ${sizeText(quota)}`;
    throw new BackupError('QUOTA_EXCEEDED', detail);
  }

  async #begin(state: StoreState, now: number): Promise<void> {
    const { plan, target, changeSettings } = this.#job;
    const known = plan.archive.fulls.flatMap(({ manifest }) => manifest.groups);
    const latest = Math.max(now, this.#job.trustsClock ? 0 : endOf(plan.archive));
    const floor = known.reduce(
      (most, it) => Math.max(most, it.revision),
      Math.max(revisionAt(latest), state.revision),
    );
    await this.#job.secure?.(this.#sourceUsers);
    const { settings } = this.report;
    if (Object.keys(settings).length > 0) await changeSettings(settings);
    for (let group = 0; group < this.#status.groups; group++) {
      await target.write(0, [['BACKUP', 'BEGIN', group, this.#attempt, floor]]);
      this.isClosed = true;
    }
    // The backup may exceed its quota by this reserve.
    const { etcdReserve } = this.report.lateSettings;
    if (etcdReserve !== undefined) await this.#set({ etcdReserve });
    for (const { begin } of this.#restorers.values())
      if (begin) await converse(begin(state, latest));
  }

  /** The users are written when the last group opens, and the revocations before the keys. */
  async #takeUsers(state: StoreState) {
    const { keepsUsers, takesOldUsers = false, plan, account } = this.#job;
    if (keepsUsers) return null;
    if (shortId(this.#status.cluster) === plan.archive.id && !takesOldUsers) {
      if (usersOf(state).length > 0)
        account.progress.say('note: the backup is of this cluster, whose users stay as they are');
      return null;
    }
    if (awaitingUsersOf(state).length > 0) {
      this.#job.account.progress.say(
        "note: this is a standby's backup, so its users are those after a promotion",
      );
    }
    const { lines, revocations } = await accessToRestore(this.#job, state, takesOldUsers);
    this.#sourceUsers = lines;
    this.#users = await chooseUsers(this.#job, lines);
    this.report.users = this.#users.length;
    return revocations.length === 0 ? null : () => addRevocations(this.#job, revocations);
  }
}
