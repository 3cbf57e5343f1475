/** Writes a replica's keys and holdings to a closed cluster, by the ring of that cluster. */
import { ApexError } from '../../../clients/js/apex_kv.mjs';
import { assert } from '../../base/assert.ts';
import type { Collection } from '../../core/commands/collection.ts';
import type { Lane, LaneKey } from '../../core/features/holding.ts';
import { grantOf } from '../../core/features/leases/public.ts';
import type { Question } from '../../core/features/talk.ts';
import type { RespReply } from '../../core/protocol/resp/client.ts';
import type { Ring } from '../../core/router/ring.ts';
import { Batcher } from '../../transfer/batcher.ts';
import { CollectionCommands } from '../../transfer/commands.ts';
import { type Item, wordsToBlock } from '../contents.ts';
import { BackupError } from '../failure.ts';
import { fitsRequest } from '../large-pairs.ts';
import { partsOf } from './parts.ts';
import { type GroupStatus, ringIn, type Target, type Words } from './target.ts';

/** For each group, because a restore often fills only one at a time. */
const BATCHES_AT_ONCE = 6;

/** An MSET is sent once it has this many words or bytes. A larger value gets a SET of its own. */
const MSET_MAX = { words: 1000, bytes: 64 * 1024 };

/** Strings without an expiry that wait for one MSET, which costs both sides far less than a SET for each. */
interface Strings {
  words: Words[number][];
  bytes: number;
  database: number;
}

/** What a group of the target should hold. */
interface Expected {
  lasting: number;
  /** These keys are leases, or lack an element, which may have been their only one, or their last to expire. */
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
  readonly #strings: Strings[];
  readonly #lanes = new Map<Lane, Batcher>();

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
    this.#batchers = Array.from({ length: status.groups }, (_, group) =>
      this.#newBatcher({ group, head: null }),
    );
    this.#expected = this.#batchers.map(() => ({ lasting: 0, unsure: 0, expiresAt: [] }));
    this.#strings = this.#batchers.map(() => ({ words: ['MSET'], bytes: 0, database: 0 }));
  }

  /** Null if the item only joined a batch. Most do, and a promise for each would cost much. */
  add(item: Item): Promise<void> | null {
    const { key, database } = item;
    const group = this.ring.ownerOf(key, 0, key.length);
    if (!(item.value instanceof Uint8Array)) {
      return this.#addAll(group, database, this.#fittingCommands(group, item));
    }
    const batcher = this.#batchers[group]!;
    if (item.expiresAt === null && item.value.length < MSET_MAX.bytes) {
      const strings = this.#strings[group]!;
      const isFull = strings.words.length > MSET_MAX.words || strings.bytes > MSET_MAX.bytes;
      if (isFull || strings.database !== database) this.#writeStrings(group);
      strings.words.push(key, item.value);
      strings.bytes += key.length + item.value.length;
      strings.database = database;
    } else for (const words of commandsOf(item)) batcher.write(words, database, false);
    this.#expect(group, item);
    return batcher.isFull ? batcher.room() : null;
  }

  #writeStrings(group: number): void {
    const strings = this.#strings[group]!;
    if (strings.words.length > 1)
      this.#batchers[group]!.write(strings.words, strings.database, false);
    [strings.words, strings.bytes] = [['MSET'], 0];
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

  /** Writes one command and waits for it. Without a `group`, it must name the attempt itself. */
  async write(group: number | null, words: Words): Promise<void> {
    await this.#target.write(0, group === null ? [words] : [this.#guard(group), words]);
  }

  /** Returns why the cluster has refused the command, or null. */
  async offer(group: number, database: number, words: Words): Promise<string | null> {
    const [, reply] = (await this.#target.ask(database, [this.#guard(group), words]))!;
    return reply instanceof ApexError ? reply.detail : null;
  }

  async ask(group: number, words: Question): Promise<RespReply> {
    return (await this.#target.replies(0, [this.#guard(group), words]))[1]!;
  }

  async writeAll(to: number | Lane, commands: Iterable<Words>): Promise<void> {
    if (typeof to === 'number') return await this.#addAll(to, 0, commands);
    for (const words of commands) await this.#addToLane(to, words);
  }

  /** Takes a lease for nobody. `leftMs` counts from now, so it may have ended by the final check. */
  block({ key, database, value }: Item, leftMs: number): Promise<void> {
    const group = this.ring.ownerOf(key, 0, key.length);
    this.#expected[group]!.unsure++;
    const words = wordsToBlock(key, leftMs, grantOf(value as Collection).value);
    return this.#addAll(group, database, [words]);
  }

  /** Like `add`, for a key of a holding. */
  addInLane({ lane, words }: LaneKey): Promise<void> | null {
    this.#expected[lane.group]!.lasting++;
    return this.#addToLane(lane, words);
  }

  #addToLane(lane: Lane, words: Words): Promise<void> | null {
    if (!this.#lanes.has(lane)) this.#lanes.set(lane, this.#newBatcher(lane));
    const batcher = this.#lanes.get(lane)!;
    batcher.write(words, 0, false);
    return batcher.isFull ? batcher.room() : null;
  }

  #newBatcher({ group, head }: Lane): Batcher {
    return new Batcher({
      send: (payload, _, long) => this.#target.send(payload, long),
      batchesAtOnce: BATCHES_AT_ONCE,
      head: () => [head ?? this.#guard(group)],
      ...(head === null ? {} : { joinsWords: true }),
    });
  }

  async flush(): Promise<void> {
    for (const group of this.#strings.keys()) this.#writeStrings(group);
    await Promise.all([...this.#batchers, ...this.#lanes.values()].map((it) => it.drain()));
  }

  /** The final check: a group has exactly the written keys that have not expired since. */
  check(group: number, { keys, time }: GroupStatus): void {
    const isIdle = [this.#batchers[group]!, ...this.#lanes.values()].every((it) => it.isIdle);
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

  #guard(group: number): Question {
    return ['BACKUP', 'FILL', `${group}`, this.#attempt];
  }
}

export function* commandsOf(
  { key, value, expiresAt }: Pick<Item, 'key' | 'value' | 'expiresAt'>,
  skipsLost = false,
): Generator<Words> {
  if (value instanceof Uint8Array) {
    yield expiresAt === null ? ['SET', key, value] : ['SET', key, value, 'PXAT', expiresAt];
    return;
  }
  const commands = new CollectionCommands();
  for (const part of partsOf(value, undefined, skipsLost)) {
    for (const words of commands.of(part)) yield words.map((word) => word ?? key);
  }
  for (const words of commands.last()) yield words.map((word) => word ?? key);
  if (expiresAt !== null) yield ['PEXPIREAT', key, expiresAt];
}
