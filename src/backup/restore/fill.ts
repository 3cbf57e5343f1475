/** Writes a replica's keys and scripts to a closed cluster, by the ring of that cluster. */

import { ApexError } from '../../../clients/js/apex_kv.mjs';
import { assert } from '../../base/assert.ts';
import { TTL_SECONDS_MAX } from '../../core/etcd/checks.ts';
import type { EtcdLease } from '../../core/features/etcd/copied.ts';
import type { Declared } from '../../core/features/ranges/declared.ts';
import type { Ring } from '../../core/router/ring.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { Batcher } from '../../transfer/batcher.ts';
import { CollectionCommands } from '../../transfer/commands.ts';
import { bytesOfWords, type Declaration, groupOfIndex } from '../../transfer/search-indexes.ts';
import type { EtcdItem, Item, LoadedScript } from '../contents.ts';
import { BackupError } from '../failure.ts';
import { fitsRequest } from '../large-pairs.ts';
import { partsOf } from './parts.ts';
import { type GroupStatus, ringIn, type Target, type Words } from './target.ts';

/** For each group, because a restore often fills only one at a time. */
const BATCHES_AT_ONCE = 6;

/** What a group of the target should hold. */
interface Expected {
  lasting: number;
  /** These keys lack an element, which may have been their only one, or their last to expire. */
  unsure: number;
  readonly expiresAt: number[];
}

export class Filler {
  readonly ring: Ring;
  readonly #target: Target;
  readonly #attempt: string;
  readonly #onIncomplete: (item: Item) => void;
  /** By group. */
  readonly #batchers: Batcher[];
  readonly #expected: Expected[];
  readonly #etcd: Batcher;
  /** Commands on etcd's leases cannot follow a write of another key in a request. */
  readonly #etcdLeases: Batcher;

  /** `onIncomplete` hears of each key of which an element is left out. */
  constructor(
    target: Target,
    status: GroupStatus,
    attempt: string,
    onIncomplete: (item: Item) => void,
  ) {
    this.#onIncomplete = onIncomplete;
    this.ring = ringIn(status);
    this.#target = target;
    this.#attempt = attempt;
    const send = (payload: Uint8Array) => target.send(payload);
    const sender = { send, batchesAtOnce: BATCHES_AT_ONCE };
    this.#batchers = Array.from(
      { length: status.groups },
      (_, group) => new Batcher({ ...sender, head: () => [this.#guard(group)] }),
    );
    this.#expected = this.#batchers.map(() => ({ lasting: 0, unsure: 0, expiresAt: [] }));
    const head = () => [['BACKUP', 'ETCDFILL', CATALOG_GROUP, attempt]];
    this.#etcd = new Batcher({ ...sender, head, joinsWords: true });
    this.#etcdLeases = new Batcher({ ...sender, head: () => [this.#guard(CATALOG_GROUP)] });
  }

  /** Null if the item only joined a batch. Most do, and a promise for each would cost much. */
  add(item: Item): Promise<void> | null {
    const { key, database } = item;
    const group = this.ring.ownerOf(key, 0, key.length);
    if (!(item.value instanceof Uint8Array)) {
      return this.#addAll(group, database, this.#fittingCommands(group, item));
    }
    const batcher = this.#batchers[group]!;
    for (const words of commandsOf(item)) batcher.write(words, database, false);
    this.#expect(group, item);
    return batcher.isFull ? batcher.room() : null;
  }

  *#fittingCommands(group: number, item: Item): Generator<Words> {
    let isWhole = true;
    for (const words of commandsOf(item)) {
      if (fitsRequest(words)) yield words;
      else isWhole = false;
    }
    if (isWhole) return this.#expect(group, item);
    this.#expected[group]!.unsure++;
    this.#onIncomplete(item);
  }

  #expect(group: number, { endsAt }: Item): void {
    if (endsAt === null) this.#expected[group]!.lasting++;
    else this.#expected[group]!.expiresAt.push(endsAt);
  }

  /** Every group gets every script, as with SCRIPT LOAD. */
  async addScripts(scripts: readonly LoadedScript[]): Promise<void> {
    for (const group of this.#batchers.keys()) {
      const commands = scripts.map(({ source, place }) =>
        place === 0 ? ['SCRIPT', 'LOAD', source] : ['BACKUP', 'SCRIPT', group, source],
      );
      await this.#addAll(group, 0, commands);
    }
  }

  /** They replace the libraries of every group. */
  async addLibraries(sources: readonly Uint8Array[]): Promise<void> {
    const loads = sources.map((source) => ['FUNCTION', 'LOAD', 'REPLACE', source]);
    for (const group of this.#batchers.keys()) {
      for (const words of [['FUNCTION', 'FLUSH'], ...loads]) {
        await this.#target.write(0, [this.#guard(group), words]);
      }
    }
  }

  /** Every group gets it. Returns why one has refused it, or null. */
  async addIndex({ database, prefix }: Declared): Promise<string | null> {
    for (const group of this.#batchers.keys()) {
      const add = ['INDEX', 'ADD', prefix];
      const [, reply] = (await this.#target.ask(database, [this.#guard(group), add]))!;
      if (reply instanceof ApexError) return reply.detail;
    }
    return null;
  }

  /** Returns why the cluster has refused it, or null. It must fit the ring. */
  async declare(declaration: Declaration): Promise<string | null> {
    const guard = this.#guard(groupOfIndex(this.ring, declaration[1]!)!);
    const [, reply] = (await this.#target.ask(0, [guard, bytesOfWords(declaration)]))!;
    return reply instanceof ApexError ? reply.detail : null;
  }

  /** Comes before `addEtcd`. It also removes what an earlier attempt has written. */
  async beginEtcd(floor: number): Promise<void> {
    await this.#target.write(0, [['BACKUP', 'ETCDBEGIN', CATALOG_GROUP, this.#attempt, floor]]);
  }

  /** Null if the item only joined a batch. */
  addEtcd({ key, value, create, mod, count, lease }: EtcdItem): Promise<void> | null {
    this.#expected[CATALOG_GROUP]!.lasting++;
    const words = [key, value, create, mod, count];
    // However long the restore takes, the lease must last until `startEtcdLeases`.
    if (lease !== 0n) return this.#addEtcdLease([`${lease}`, TTL_SECONDS_MAX, ...words]);
    this.#etcd.write(words, 0, false);
    return this.#etcd.isFull ? this.#etcd.room() : null;
  }

  /** Gives each lease its whole TTL from now on, as etcd does when it starts. */
  async startEtcdLeases(leases: readonly EtcdLease[]): Promise<void> {
    for (const { id, ttlSeconds } of leases) await this.#addEtcdLease([`${id}`, ttlSeconds]);
    await this.flush();
  }

  #addEtcdLease(words: readonly (Uint8Array | string | number)[]): Promise<void> | null {
    const batcher = this.#etcdLeases;
    batcher.write(['BACKUP', 'ETCDLEASE', CATALOG_GROUP, this.#attempt, ...words], 0, false);
    return batcher.isFull ? batcher.room() : null;
  }

  async flush(): Promise<void> {
    await Promise.all(
      [...this.#batchers, this.#etcd, this.#etcdLeases].map((batcher) => batcher.drain()),
    );
  }

  /** The final check: a group has exactly the written keys that have not expired since. */
  check(group: number, { keys, time }: GroupStatus): void {
    const isIdle = this.#batchers[group]!.isIdle && this.#etcd.isIdle && this.#etcdLeases.isIdle;
    assert(isIdle, 'internal', 'a restore counts keys that are still on their way');
    const { lasting, unsure, expiresAt } = this.#expected[group]!;
    let [least, most] = [lasting, lasting + unsure];
    for (const ms of expiresAt) {
      if (ms > time) least++;
      if (ms >= time) most++;
    }
    if (keys >= least && keys <= most) return;
    throw new BackupError('RESTORE_FAILED', `group ${group} holds ${keys} keys, not ${least}`);
  }

  /** The commands keep their order. */
  async #addAll(group: number, database: number, commands: Iterable<Words>): Promise<void> {
    const batcher = this.#batchers[group]!;
    let isSequel = false;
    for (const words of commands) {
      batcher.write(words, database, isSequel);
      if (batcher.isFull) await batcher.room();
      isSequel = true;
    }
  }

  #guard(group: number): Words {
    return ['BACKUP', 'FILL', group, this.#attempt];
  }
}

export function* commandsOf({
  key,
  value,
  expiresAt,
}: Pick<Item, 'key' | 'value' | 'expiresAt'>): Generator<Words> {
  if (value instanceof Uint8Array) {
    yield expiresAt === null ? ['SET', key, value] : ['SET', key, value, 'PXAT', expiresAt];
    return;
  }
  const commands = new CollectionCommands();
  for (const part of partsOf(value)) {
    for (const words of commands.of(part)) yield words.map((word) => word ?? key);
  }
  for (const words of commands.last()) yield words.map((word) => word ?? key);
  if (expiresAt !== null) yield ['PEXPIREAT', key, expiresAt];
}
