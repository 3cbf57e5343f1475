/**
 * Restores those of etcd's keys that match a pattern into a cluster that serves (ADR 0073).
 *
 * 1. A batch of keys is read, and then written in one Txn on the condition that none has changed. So
 *    the restore never overwrites a value that it has not seen, and a repeated Txn changes nothing.
 * 2. A key with a lease comes back only on request, because it may be a lock that its holder has released.
 * 3. A key that was created since is deleted only on request, and never while it has a lease.
 */

import { compareBytes, concatBytes } from '../../base/bytes.ts';
import { Glob } from '../../base/glob.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { ETCD_KEYS, type EtcdItem, etcdItemsOf } from '../../core/features/etcd/holding.ts';
import {
  type EtcdLease,
  etcdOf,
  type KeyValue,
  leasesOf,
} from '../../core/features/etcd/public.ts';
import { incompletenessOf } from '../../core/features/follow/public.ts';
import { boundsOf } from '../../core/features/ranges/public.ts';
import { countText } from '../../terminal/progress.ts';
import { printable } from '../../terminal/quoting.ts';
import { keyText } from '../../transfer/etcd/target.ts';
import { BackupError, expecting } from '../failure.ts';
import { admitState } from '../incomplete.ts';
import type { EtcdTarget, EtcdWrite } from './etcd-target.ts';
import type { MatchJob, MatchReport } from './match.ts';

/** A batch fits etcd's default limits of a Txn. It is halved if the cluster has lower ones. */
const BATCH_KEYS_MAX = 128;
const BATCH_BYTES_MAX = 1024 * 1024;
/** A key that a client changes this often between the read and the write is a conflict. */
const TRIES_MAX = 5;
/** What a dry run prints for each outcome. */
export const WORDS = { restored: 'restore', overwritten: 'overwrite', deleted: 'delete' } as const;

export interface EtcdChoices {
  readonly target: EtcdTarget;
  /** The keys of the databases are left out. */
  readonly isAlone: boolean;
  /** The revision of etcd's keys to stop before, in place of the plan's time. */
  readonly before: number | null;
  readonly keepsLeases: boolean;
  readonly deletesNewer: boolean;
}

type Wish = Omit<EtcdWrite, 'seen'>;
type Outcome = keyof typeof WORDS | 'equal' | 'conflict' | 'leased' | 'tooLong' | 'spared';

const isWrite = (outcome: Outcome): outcome is keyof typeof WORDS => outcome in WORDS;

/** The bytes that every match of the pattern starts with. */
export function literalStartOf(pattern: Uint8Array): Uint8Array {
  const [start] = /^(?:\\.|[^*?[\\])*/s.exec(latin1(pattern))!;
  return latin1Bytes(start.replace(/\\(.)/gs, '$1'));
}

function matchesIn(state: StoreState, pattern: Uint8Array): IteratorObject<EtcdItem> {
  const glob = new Glob(pattern);
  return etcdItemsOf(state).filter(({ key }) => glob.matches(key, 0, key.length));
}

export const countEtcdMatches = (state: StoreState, pattern: Uint8Array): number =>
  matchesIn(state, pattern).reduce((count) => count + 1, 0);

/** Counts the matches that the cluster lacks, or has with another value. Null: it cannot be asked. */
export async function countEtcdLacking(state: StoreState, pattern: Uint8Array, target: EtcdTarget) {
  const matches = Array.from(matchesIn(state, pattern));
  let lacking = 0;
  for (let at = 0; at < matches.length; at += BATCH_KEYS_MAX) {
    const batch = matches.slice(at, at + BATCH_KEYS_MAX);
    const held = await target.read(batch.map(({ key }) => key)).catch(() => null);
    if (held === null) return null;
    lacking += batch.filter((it, n) => !held[n] || compareBytes(held[n].value, it.value)).length;
  }
  return lacking;
}

export class EtcdRestore {
  readonly #job: MatchJob;
  readonly #choices: EtcdChoices;
  readonly #state: StoreState;
  readonly #report: MatchReport;
  readonly #leases = new Map<bigint, EtcdLease>();
  #batch: Wish[] = [];
  #batchBytes = 0;
  #deleted = 0;
  /** The first and the last revision that this restore has made. */
  #revisions: [number, number] | null = null;

  /** `state` is group 0 at the wanted moment. The restore adds its keys to `report`. */
  constructor(job: MatchJob, choices: EtcdChoices, state: StoreState, report: MatchReport) {
    this.#job = job;
    this.#choices = choices;
    this.#state = state;
    this.#report = report;
  }

  /** `total` is the number of matching keys, which is not 0. */
  async run(total: number): Promise<void> {
    const { account, move, isDryRun } = this.#job;
    this.#checkSource();
    try {
      await this.#restoreMatches(total);
      if (move === null) await this.#handleNewer();
    } finally {
      const deleted = `${countText(this.#deleted, 'key')} created since`;
      if (this.#deleted > 0)
        account.progress.say(`${isDryRun ? 'would delete' : 'deleted'} ${deleted}`);
      if (this.#revisions !== null) {
        const [first, last] = this.#revisions;
        const span = first === last ? `revision ${first}` : `revisions ${first} to ${last}`;
        account.progress.say(`wrote etcd's keys in ${span}`);
      }
    }
  }

  #checkSource(): void {
    if (incompletenessOf(this.#state, 'etcd') === null) return;
    const cause = "at that time etcd's keys were still being filled, so some may be missing";
    if (this.#choices.deletesNewer) throw new BackupError('BACKUP_NOT_FOUND', cause);
    admitState(this.#state, this.#job, 'etcd');
  }

  async #restoreMatches(total: number): Promise<void> {
    const { pattern, move, account } = this.#job;
    const { keepsLeases } = this.#choices;
    for (const lease of keepsLeases ? leasesOf(etcdOf(this.#state)!) : [])
      this.#leases.set(lease.id, lease);
    let done = 0;
    for (const { key, value, lease } of matchesIn(this.#state, pattern)) {
      const name = move === null ? key : concatBytes([move.prefix, key.subarray(move.cutBytes)]);
      await this.#add({ key: name, value, lease });
      account.progress.show("restoring etcd's keys", ++done, total);
    }
    await this.#flush();
  }

  /** Deletes the matching keys that did not exist at that moment, or says that they stay (rule 3). */
  async #handleNewer(): Promise<void> {
    const { account } = this.#job;
    if (this.#choices.deletesNewer) {
      for await (const key of this.#newerKeys()) await this.#add({ key, value: null, lease: 0n });
      return await this.#flush();
    }
    let [count, example] = [0, ''];
    const counting = async (): Promise<void> => {
      for await (const key of this.#newerKeys()) if (count++ === 0) example = keyText(key);
    };
    // A user may have the rights on each matching key, but not on their whole range.
    await counting().catch(expecting('FORBIDDEN'));
    if (count === 0) return;
    const keys = `${count} of etcd's keys ${count === 1 ? 'was' : 'were'} created since, such as ${example}`;
    account.progress.say(`note: ${keys}. Such keys stay, unless you add --etcd --delete-newer`);
  }

  async *#newerKeys(): AsyncGenerator<Uint8Array> {
    const { pattern, account } = this.#job;
    const { low, high } = boundsOf(literalStartOf(pattern));
    const [glob, { version }] = [new Glob(pattern), etcdOf(this.#state)!];
    const interval = { from: latin1(low), until: high && latin1(high) };
    let seen = 0;
    for await (const { key, lease } of this.#choices.target.keysIn(interval)) {
      if (lease === 0n && glob.matches(key, 0, key.length) && !version.find(key)) yield key;
      account.progress.show(`looking for keys that were created since: ${++seen} read`, 0, 0);
    }
  }

  async #add(wish: Wish): Promise<void> {
    const bytes = 2 * wish.key.length + (wish.value?.length ?? 0);
    const isFull =
      this.#batch.length === BATCH_KEYS_MAX || this.#batchBytes + bytes > BATCH_BYTES_MAX;
    if (isFull) await this.#flush();
    this.#batch.push(wish);
    this.#batchBytes += bytes;
  }

  async #flush(): Promise<void> {
    const batch = this.#batch;
    [this.#batch, this.#batchBytes] = [[], 0];
    if (batch.length > 0) await this.#settle(batch, 1);
  }

  /** Gives each key an outcome. A batch that is too large or contended is settled in halves. */
  async #settle(batch: readonly Wish[], tries: number): Promise<void> {
    const result = await this.#tryBatch(batch).catch(expecting('TRANSACTION_TOO_LARGE'));
    if (result === true) return;
    if (batch.length > 1) {
      await this.#settle(batch.slice(0, batch.length >> 1), 1);
      await this.#settle(batch.slice(batch.length >> 1), 1);
    } else if (result instanceof BackupError) this.#record(batch[0]!, 'tooLong');
    else if (tries < TRIES_MAX) await this.#settle(batch, tries + 1);
    else this.#record(batch[0]!, 'conflict');
  }

  /** Rule 1. Returns false if a client has changed one of the keys meanwhile. */
  async #tryBatch(batch: readonly Wish[]): Promise<boolean> {
    const { target } = this.#choices;
    const held = await target.read(batch.map(({ key }) => key));
    const outcomes = batch.map((wish, at) => this.#outcomeOf(wish, held[at]!));
    const writes = batch
      .map((wish, at) => ({ ...wish, seen: held[at]?.mod ?? 0 }))
      .filter((_, at) => isWrite(outcomes[at]!));
    if (writes.length > 0 && !this.#job.isDryRun) {
      const leases = [...new Set(writes.flatMap(({ lease }) => this.#leases.get(lease) ?? []))];
      await Promise.all(leases.map((lease) => target.ensureLease(lease)));
      const revision = await target.commit(writes);
      if (revision === null) return false;
      this.#revisions = [this.#revisions?.[0] ?? revision, revision];
    }
    for (const [at, wish] of batch.entries()) this.#record(wish, outcomes[at]!);
    return true;
  }

  #outcomeOf({ value, lease }: Wish, held: KeyValue | null): Outcome {
    if (value === null) return held?.lease === 0n ? 'deleted' : 'spared';
    if (held?.lease === lease && compareBytes(held.value, value) === 0) return 'equal';
    if (lease !== 0n && !this.#choices.keepsLeases) return 'leased';
    if (held === null) return 'restored';
    return this.#job.overwrites ? 'overwritten' : 'conflict';
  }

  #record({ key }: Wish, outcome: Outcome): void {
    const { account, isDryRun } = this.#job;
    if (outcome === 'deleted') this.#deleted++;
    else if (outcome !== 'spared') this.#report[outcome]++;
    if (outcome === 'leased') {
      const text = `etcd's key ${keyText(key)} had a lease, so only --keep-etcd-leases restores it`;
      account.miss({ part: 'leased keys', text });
    }
    if (outcome === 'tooLong') {
      const remedy = 'Raise that with `kv config set etcd-max-request SIZE`, and restore again';
      const text = `etcd's key ${keyText(key)} exceeds the limit of a request. ${remedy}`;
      account.miss({ part: ETCD_KEYS, text });
    }
    const word =
      isDryRun && isWrite(outcome) ? WORDS[outcome] : outcome === 'conflict' ? outcome : null;
    if (word !== null) account.progress.print(`${word}\tetcd\t${printable(key)}`);
  }
}
