/**
 * Lists the keys and leases in which a cluster differs from an etcd, while clients write.
 *
 * A page of the target names its revision, and the source is read at that revision. The target may be
 * within a large revision just then, so a difference counts only if a second look finds it unchanged.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { stampOf } from '../../core/features/etcd/public.ts';
import { isFollowing } from '../../core/switch-over/status.ts';
import type { Progress } from '../../terminal/progress.ts';
import { printable } from '../../terminal/quoting.ts';
import { catchUp } from '../follow/cut-over.ts';
import type { Fence } from '../follow/fence.ts';
import type { EtcdClient } from './client.ts';
import { ALL_NAMES, atOrNear, type Interval, PRESENT, pagesOf } from './keys.ts';
import { leaseIdsOf, listingPauseMs } from './leases.ts';
import { demandSameEtcd, originOf, statusesOf } from './origin.ts';
import { type HeldPage, heldKeysIn, heldLeases } from './target.ts';

const LEASE_ROUNDS = 10;
/** A look ends early once it has so many differences. */
const DIFFERENCES_MAX = 10_000;
const ONLY = { source: 'only in etcd', target: 'only in the cluster' };
const STAMP_PARTS = ['create revision', 'revision', 'version', 'lease', 'value'];

/** The stamps of a key. An empty one means that this side lacks the key. */
type Pair = readonly [source: string, target: string];

interface Look extends Interval {
  readonly keys: number;
  readonly heldKeys: number;
  readonly differences: ReadonlyMap<string, Pair>;
}

export class EtcdComparison {
  keys = 0;
  /** The number of keys that the cluster had at the latest look. */
  heldKeys = 0;
  differing = 0;
  /** The keys that differed in two ways at two looks. */
  undecided = 0;
  readonly #client: EtcdClient;
  readonly #fence: Fence;
  readonly #progress: Progress;
  /** After the cut-over, equal revisions no longer mean equal states. */
  #isFollowing = false;

  constructor(client: EtcdClient, fence: Fence, progress: Progress) {
    this.#client = client;
    this.#fence = fence;
    this.#progress = progress;
  }

  async run(): Promise<void> {
    await this.runOnContents();
    await this.#compareLeases();
  }

  /** A cut-over copies the leases, so this leaves them out. */
  async runOnContents(): Promise<void> {
    await demandSameEtcd(this.#client, this.#fence, await statusesOf(this.#fence));
    await this.#catchUp();
    for await (const look of this.#looksAt(ALL_NAMES)) {
      if (look.differences.size > 0) await this.#confirm(look);
      this.keys += look.keys;
      this.heldKeys = look.heldKeys;
      this.#progress.show("comparing etcd's keys", this.keys, look.heldKeys);
    }
  }

  async #catchUp(): Promise<void> {
    const sides = { origin: originOf(this.#client), fence: this.#fence };
    const statuses = await catchUp(sides, this.#client.timeoutMs, 'no comparison');
    this.#isFollowing = statuses.every(isFollowing);
  }

  async *#looksAt({ from, until }: Interval): AsyncGenerator<Look> {
    for (let start = from; ;) {
      const held = await heldKeysIn(this.#fence, { from: start, until });
      const interval = { from: start, until: held.next ?? until };
      const revision = this.#isFollowing ? held.revision : PRESENT;
      const look = await atOrNear(revision, (at) => this.#look(held, interval, at));
      yield look;
      if (look.until === until) return;
      start = look.until!;
    }
  }

  async #look(held: HeldPage, interval: Interval, revision: number): Promise<Look> {
    const [unmatched, differences] = [new Map(held.stamps), new Map<string, Pair>()];
    let [keys, until] = [0, interval.until];
    for await (const page of pagesOf(this.#client, interval, revision)) {
      for (const fields of page.keys) {
        const name = latin1(fields.key);
        const pair = [stampOf(fields), unmatched.get(name) ?? ''] as const;
        if (pair[0] !== pair[1]) differences.set(name, pair);
        unmatched.delete(name);
      }
      keys += page.keys.length;
      until = page.until;
      if (differences.size >= DIFFERENCES_MAX) break;
    }
    for (const [name, stamp] of unmatched) {
      if (until === null || name < until) differences.set(name, ['', stamp]);
    }
    return { from: interval.from, until, keys, heldKeys: held.total, differences };
  }

  async #confirm(first: Look): Promise<void> {
    await this.#catchUp();
    for await (const { differences } of this.#looksAt(first)) {
      for (const [name, pair] of differences) {
        const before = first.differences.get(name);
        if (before === undefined) continue;
        // The target has had the time to change, so it is wrong even if the source has changed again.
        const isStuck = before[1] === pair[1] && (pair[1] !== '' || before[0] === pair[0]);
        if (isStuck || !this.#isFollowing) this.#report(printable(latin1Bytes(name)), textOf(pair));
        else this.undecided++;
      }
    }
  }

  /** The importer lists the leases only now and then, so a difference must outlast several listings. */
  async #compareLeases(): Promise<void> {
    let suspects: bigint[] | null = null;
    for (let round = 1; ; round++) {
      const [held, ids] = [await heldLeases(this.#fence), await leaseIdsOf(this.#client)];
      suspects ??= [...held.keys(), ...ids];
      suspects = suspects.filter((id) => held.has(id) !== ids.has(id));
      if (suspects.length === 0 || round === LEASE_ROUNDS || !this.#isFollowing) {
        for (const id of suspects)
          this.#report(`lease ${id.toString(16)}`, ids.has(id) ? ONLY.source : ONLY.target);
        return;
      }
      await sleep(listingPauseMs(ids.size));
    }
  }

  #report(name: string, difference: string): void {
    this.differing++;
    this.#progress.print(`${name}\t${difference}`);
  }
}

function textOf([source, target]: Pair): string {
  if (source === '' || target === '') return target === '' ? ONLY.source : ONLY.target;
  const [wanted, held] = [source.split(' '), target.split(' ')];
  return `another ${STAMP_PARTS.filter((_, at) => wanted[at] !== held[at]).join(', ')}`;
}
