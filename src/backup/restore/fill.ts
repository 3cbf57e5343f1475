/** Writes a replica's keys and scripts to a closed cluster, by the ring of that cluster. */
import { ApexError, type Word } from '../../../clients/js/apex_kv.mjs';
import type { Declared } from '../../core/commands/ranges/declared.ts';
import type { Ring } from '../../core/router/ring.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { CollectionCommands } from '../../transfer/commands.ts';
import type { EtcdItem, Item, LoadedScript } from '../contents.ts';
import { BackupError } from '../failure.ts';
import { fitsRequest, sizeOf } from '../large-pairs.ts';
import { partsOf } from './parts.ts';
import { type GroupStatus, ringIn, type Target, Window, type Words } from './target.ts';

const BATCH_COMMANDS = 1000;
const BATCH_BYTES = 256 * 1024;
const BATCHES_AT_ONCE = 6;

interface Batch {
  readonly group: number;
  readonly database: number;
  commands: Words[];
  bytes: number;
}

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
  readonly #window = new Window(BATCHES_AT_ONCE);
  /** By group. */
  readonly #batches: Batch[];
  readonly #expected: Expected[];
  readonly #etcdWords: Word[] = [];
  #etcdBytes = 0;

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
    this.#batches = Array.from({ length: status.groups }, (_, group) => newBatch(group, 0));
    this.#expected = this.#batches.map(() => ({ lasting: 0, unsure: 0, expiresAt: [] }));
  }

  /** Null if the item only joined a batch. Most do, and a promise for each would cost much. */
  add(item: Item): Promise<void> | null {
    const { key, database, value } = item;
    const group = this.ring.ownerOf(key, 0, key.length);

    const batch = this.#batches[group]!;
    if (value instanceof Uint8Array && batch.database === database && fits(batch, item.bytes)) {
      batch.commands.push(...commandsOf(item));
      batch.bytes += item.bytes;
      this.#expect(group, item);
      return null;
    }
    return this.#addAll(group, database, this.#fittingCommands(group, item));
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
    for (const { group } of this.#batches) {
      const commands = scripts.map(({ source, place }) =>
        place === 0 ? ['SCRIPT', 'LOAD', source] : ['BACKUP', 'SCRIPT', group, source],
      );
      await this.#addAll(group, 0, commands);
    }
  }

  /** They replace the libraries of every group. */
  async addLibraries(sources: readonly Uint8Array[]): Promise<void> {
    const loads = sources.map((source) => ['FUNCTION', 'LOAD', 'REPLACE', source]);
    for (const { group } of this.#batches) {
      for (const words of [['FUNCTION', 'FLUSH'], ...loads]) {
        await this.#target.write(0, [this.#guard(group), words]);
      }
    }
  }

  /** Every group gets it. Returns why one has refused it, or null. */
  async addIndex({ database, prefix }: Declared): Promise<string | null> {
    for (const { group } of this.#batches) {
      const add = ['INDEX', 'ADD', prefix];
      const [, reply] = (await this.#target.ask(database, [this.#guard(group), add]))!;
      if (reply instanceof ApexError) return reply.detail;
    }
    return null;
  }

  /** Comes before `addEtcd`. It also removes what an earlier attempt has written. */
  async beginEtcd(floor: number): Promise<void> {
    await this.#target.write(0, [['BACKUP', 'ETCDBEGIN', CATALOG_GROUP, this.#attempt, floor]]);
  }

  /** Null if the item only joined a batch. */
  addEtcd({ key, value, create, mod, count, bytes }: EtcdItem): Promise<void> | null {
    this.#expected[CATALOG_GROUP]!.lasting++;
    this.#etcdWords.push(key, value, create, mod, count);
    this.#etcdBytes += bytes;
    return this.#etcdBytes < BATCH_BYTES ? null : this.#sendEtcd();
  }

  async #sendEtcd(): Promise<void> {
    const keys = this.#etcdWords.splice(0);
    this.#etcdBytes = 0;
    if (keys.length === 0) return;
    const words = ['BACKUP', 'ETCDFILL', CATALOG_GROUP, this.#attempt, ...keys];
    await this.#window.add(1, () => this.#target.write(0, [words]));
  }

  async flush(): Promise<void> {
    for (const { group, database } of this.#batches) await this.#send(group, database);
    await this.#sendEtcd();
    await this.#window.drain();
  }

  /** The final check: a group has exactly the written keys that have not expired since. */
  check(group: number, { keys, time }: GroupStatus): void {
    const { lasting, unsure, expiresAt } = this.#expected[group]!;
    let [least, most] = [lasting, lasting + unsure];
    for (const ms of expiresAt) {
      if (ms > time) least++;
      if (ms >= time) most++;
    }
    if (keys >= least && keys <= most) return;
    throw new BackupError('RESTORE_FAILED', `group ${group} holds ${keys} keys, not ${least}`);
  }

  /** A retry may overtake a later request. So commands that belong together wait for each other. */
  async #addAll(group: number, database: number, commands: Iterable<Words>): Promise<void> {
    let isBegun = false;
    for (const words of commands) {
      const size = sizeOf(words);
      if (this.#batches[group]!.database !== database || !fits(this.#batches[group]!, size)) {
        await this.#send(group, database);
        if (isBegun) await this.#window.drain();
      }
      this.#batches[group]!.commands.push(words);
      this.#batches[group]!.bytes += size;
      isBegun = true;
    }
  }

  async #send(group: number, nextDatabase: number): Promise<void> {
    const { database, commands } = this.#batches[group]!;
    this.#batches[group] = newBatch(group, nextDatabase);
    if (commands.length === 0) return;
    const guard = this.#guard(group);
    await this.#window.add(1, () => this.#target.write(database, [guard, ...commands]));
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

const newBatch = (group: number, database: number): Batch => ({
  group,
  database,
  commands: [],
  bytes: 0,
});

const fits = ({ commands, bytes }: Batch, size: number): boolean =>
  commands.length < BATCH_COMMANDS && bytes + size <= BATCH_BYTES;
