/**
 * Runs one seed. A request may get any reply, and only these are findings:
 *
 * 1. The node ends, runs out of heap or hangs, or its store breaks an invariant.
 * 2. A store that loads a snapshot and applies the later entries gets another state hash.
 * 3. A key cannot be deleted, or the empty store takes no write.
 * 4. A backup does not restore, or restores other data.
 */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { itemsOf } from '../../../src/backup/contents.ts';
import { Target } from '../../../src/backup/restore/target.ts';
import { restoreWhole } from '../../../src/backup/restore/whole.ts';
import { ANONYMOUS } from '../../../src/client/access.ts';
import { checkWholeStore } from '../../../src/core/apply/check.ts';
import { SERVED_LEVEL_MIN } from '../../../src/core/capabilities.ts';
import type { StoreState } from '../../../src/core/engine/state.ts';
import { etcdOf } from '../../../src/core/features/etcd/share.ts';
import type { Word } from '../../../src/core/protocol/resp/client.ts';
import { QUOTA_BYTES_MAX, SCRIPT_BUDGET_DEFAULT } from '../../../src/core/settings.ts';
import { KEY_BYTES_MAX } from '../../../src/core/types.ts';
import { removeDirectory, temporaryDirectory } from '../../../src/runtime/testing/cluster.ts';
import { Account } from '../../../src/transfer/account.ts';
import { LongRequests } from '../../../src/transfer/long-requests.ts';
import { CheckFailed, demand } from '../harness/verdict.ts';
import { MIB } from '../heavy/data.ts';
import { contentsOf, differenceOf } from './contents.ts';
import { type Copy, catchUp, loadCopy, SILENT, takeCopy } from './copy.ts';
import type { Coverage } from './coverage.ts';
import { compactionOf, DELETE_ALL, putOf, sendEtcd } from './etcd.ts';
import type { Action, Plan } from './plan.ts';
import { PATIENCE_MS, type Subject } from './subject.ts';

const KEYS_PER_DELETION = 1000;
/** Entries free the pages and versions of deleted keys a part at a time. */
const WRITE_ATTEMPTS = 600;

export interface RunOptions {
  /** The numbers of the steps to run. Null: all. */
  readonly steps: ReadonlySet<number> | null;
  /** The name of a known fault whose fix is taken out, or null. */
  readonly without: string | null;
  /** Whether the steps with huge counts are left out. */
  readonly isShort: boolean;
  /** The highest feature level that is drawn. */
  readonly levelMax: number;
  readonly trace: (line: string) => void;
}

export interface Finding {
  readonly fault: string;
  /** The step or the final check that was running. */
  readonly during: string;
  /** The step's number. Null: a final check has found it. */
  readonly step: number | null;
  readonly stepCount: number;
}

/** After a finding, the subject is closed. */
export async function runPlan(
  plan: Plan,
  subject: Subject,
  options: RunOptions,
  coverage: Coverage,
): Promise<Finding | null> {
  const directory = await temporaryDirectory();
  const run = new Run(plan, { ...options, directory, subject, coverage });
  const outcome = run.all().then(
    () => null,
    async (error: Error) => {
      // If the node has ended, this never answers, and the node's own words tell more.
      await subject.order({ kind: 'settle' });
      return error instanceof CheckFailed ? error.message : `${error.stack}`;
    },
  );
  const fault = await Promise.race([outcome, subject.ended, run.hang.promise]);
  const finding = fault === null ? null : { fault, ...run.position };
  clearTimeout(run.watchdog);
  if (finding !== null) await subject.close();
  await removeDirectory(directory);
  return finding;
}

interface Setting extends RunOptions {
  readonly directory: string;
  readonly subject: Subject;
  readonly coverage: Coverage;
}

const statesOf = ({ replicas }: Copy): StoreState[] => replicas.map(({ state }) => state);

class Run {
  position: Omit<Finding, 'fault'> = { during: 'the start', step: null, stepCount: 0 };
  readonly hang = Promise.withResolvers<string>();
  readonly watchdog = setTimeout(
    this.hang.resolve,
    PATIENCE_MS,
    `it has not ended after ${PATIENCE_MS / 1000} s`,
  );
  readonly #plan: Plan;
  readonly #setting: Setting;
  #copy: Copy | null = null;

  constructor(plan: Plan, setting: Setting) {
    this.#plan = plan;
    this.#setting = setting;
  }

  async all(): Promise<void> {
    const { subject, directory, coverage, steps, isShort, trace } = this.#setting;
    trace(JSON.stringify(this.#plan.formation));
    await this.#act({ kind: 'restart' });
    let number = 0;
    for (const step of this.#plan.steps()) {
      number++;
      if ((steps?.has(number) === false && !step.isNeeded) || (isShort && step.isHuge)) continue;
      this.#begin(
        `step ${number} at level ${this.#plan.level}, ${step.label}: ${step.text}`,
        number,
      );
      const error = await this.#act(step.action);
      await this.#settle();
      coverage.noteStep(step, this.#plan.level, error);
      if (error !== null) trace(`  → ${error.slice(0, 140)}`);
    }
    this.#begin('the check of the store and its snapshot');
    await subject.order({ kind: 'check' });
    const backup = await takeCopy(subject, directory);
    statesOf(backup).forEach(checkWholeStore);
    this.#copy = backup;
    await this.#settle();
    this.#begin('the deletion of all keys');
    await this.#deleteAll();
    await this.#writeAgain();
    this.#begin('the restore of a backup');
    await this.#restore(backup);
    await subject.order({ kind: 'stop' });
  }

  #begin(during: string, step: number | null = null): void {
    this.position = { during, step, stepCount: step ?? this.position.stepCount };
    this.watchdog.refresh();
    this.#setting.trace(during);
  }

  /** Returns the first error that the node has answered, or null. */
  async #act(action: Action): Promise<string | null> {
    const { subject, directory } = this.#setting;
    switch (action.kind) {
      case 'redis':
        return await subject.send(action.commands());
      case 'native':
        return await subject.sendNative(action.commands());
      case 'etcd':
        return await sendEtcd(subject.address, action.requests);
      case 'settings':
        return await subject.changeSettings(action.change);
      case 'subscribe':
        await subject.subscribe();
        return null;
      case 'restart':
        await subject.order({ kind: 'start', directory, formation: this.#plan.formation });
        return null;
      case 'copy':
        this.#copy = await takeCopy(subject, directory);
        return null;
    }
  }

  /** Waits until the node and the copy have applied everything. */
  async #settle(): Promise<void> {
    const { subject, directory, coverage } = this.#setting;
    if (this.#copy === null) return void (await subject.order({ kind: 'settle' }));
    while (!(await catchUp(this.#copy, subject))) this.#copy = await takeCopy(subject, directory);
    coverage.hashes++;
  }

  async #deleteAll(): Promise<void> {
    const { subject, coverage } = this.#setting;
    const hasLevel5 = this.#plan.level >= 5;
    for (const state of statesOf(this.#copy!)) {
      for (const [database, keys] of batchesOf(state)) {
        const longest = Math.max(...keys.map(({ length }) => length));
        // The manual says that only this level can delete a key above the limit.
        if (longest > KEY_BYTES_MAX && this.#plan.level < 6)
          await subject.changeSettings({ featureLevel: 6 });
        const error = await subject.insist([
          ['SELECT', `${database}`],
          ['DEL', ...keys],
        ]);
        demand(error === null, `DEL of keys with up to ${longest} bytes was refused: ${error}`);
        coverage.deleted += keys.length;
      }
    }
    const error =
      (await subject.insist([
        ['SCRIPT', 'FLUSH'],
        ...(hasLevel5 ? [['FUNCTION', 'FLUSH']] : []),
      ])) ?? (hasLevel5 ? await sendEtcd(subject.address, [DELETE_ALL]) : null);
    demand(error === null, `the scripts, libraries or etcd's keys cannot be deleted: ${error}`);
    await this.#settle();
    for (const state of statesOf(this.#copy!)) {
      demand(
        batchesOf(state).next().done === true && (etcdOf(state)?.keys ?? 0) === 0,
        `group ${state.config.group} still has keys`,
      );
    }
  }

  async #writeAgain(): Promise<void> {
    const { subject } = this.#setting;
    const puts = this.#plan.level >= 5 ? [putOf({ key: Uint8Array.of(1) })] : [];
    const { settings } = this.#copy!.replicas[0]!.state;
    const etcd = etcdOf(this.#copy!.replicas[0]!.state);
    if (etcd !== null && settings!.named.maxmemory > 0) {
      // Only the quota makes the store compact by itself, and a compaction keeps what its own revision has deleted.
      await sendEtcd(subject.address, [...puts, compactionOf(etcd.revision + 1)]);
    }
    for (let attempt = 1; ; attempt++) {
      const error =
        (await subject.send([['SET', '{k}', 'v']])) ?? (await sendEtcd(subject.address, puts));
      if (error === null) break;
      demand(attempt < WRITE_ATTEMPTS, `the empty store takes no write: ${error}`);
      await sleep(100);
    }
    await subject.order({ kind: 'check' });
  }

  /** The new cluster has the largest quota, because a store may hold more than its own. */
  async #restore({ plan }: Copy): Promise<void> {
    const { subject, directory, coverage } = this.#setting;
    const { formation: old, level, restoredGroups } = this.#plan;
    const formation = {
      ...old,
      featureLevel: Math.max(level, SERVED_LEVEL_MIN),
      groupCount: restoredGroups,
      quotaBytes: QUOTA_BYTES_MAX,
      scriptBudget: SCRIPT_BUDGET_DEFAULT,
      entropy: ~old.entropy >>> 0,
    };
    await subject.order({ kind: 'start', directory: join(directory, 'restored'), formation });
    const changeSettings = async (change: object): Promise<void> => {
      // With the backup's policy, the new cluster could evict keys before they are compared.
      const error = await subject.changeSettings({ ...change, maxmemoryPolicy: 'noeviction' });
      demand(error === null, `the backup's settings were refused: ${error}`);
    };
    const choices = {
      isDryRun: false,
      trustsClock: false,
      keepsUsers: false,
      // Several groups cannot hold an index whose keys lie in all of them.
      skipsRefusedIndexes: restoredGroups > 1,
    };
    const client = subject.client(100);
    const job = {
      plan,
      target: new Target(client, new LongRequests([subject.address], PATIENCE_MS, ANONYMOUS)),
      account: new Account(SILENT),
      changeSettings,
      ...choices,
    };
    const { tooLong, incomplete } = (await restoreWhole(job).finally(() => client.close()))!;
    demand(tooLong === 0 || old.featureLevel < 5, 'a key above the limit was stored after level 4');
    demand(
      incomplete === 0 || old.featureLevel < 6 || this.#plan.hasFollowed,
      'a client has stored an element above the limit at level 6',
    );
    const restored = statesOf(await takeCopy(subject, directory));
    const time = Date.now() + 1;
    const before = contentsOf(statesOf(await loadCopy(plan)), time);
    const difference = differenceOf(before, contentsOf(restored, time));
    demand(difference === null, `after the restore, ${difference}`);
    coverage.restored += before.size;
  }
}

/** All keys of a store, in portions that fit one request. */
function* batchesOf(state: StoreState): Generator<[database: number, keys: Word[]]> {
  let [current, bytes] = [0, 0];
  const keys: Word[] = [];
  for (const { database, key } of itemsOf(state, state.logTime, () => true)) {
    const isFull = keys.length === KEYS_PER_DELETION || bytes + key.length > MIB;
    if (keys.length > 0 && (isFull || database !== current)) {
      yield [current, keys.splice(0)];
      bytes = 0;
    }
    current = database;
    bytes += key.length;
    keys.push(key);
  }
  if (keys.length > 0) yield [current, keys];
}
