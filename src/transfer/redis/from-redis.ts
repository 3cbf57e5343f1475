/** Copies the keys of one running Redis into a cluster. */

import { encodeUtf8 } from '../../base/text.ts';
import { countText } from '../../terminal/progress.ts';
import { printable } from '../../terminal/quoting.ts';
import type { Account } from '../account.ts';
import { listKey } from '../listed-gaps.ts';
import { KeyChanged } from '../pages.ts';
import { hasExpiringFields, type Part, QUEUE_TYPES, whyAltered, whyTooLarge } from '../parts.ts';
import {
  type Batch,
  CHANGED,
  type Expiry,
  type Item,
  type KeyReader,
  type LargeKey,
  type Skipped,
} from '../reader.ts';
import { findShortfall } from '../safety/counts.ts';
import { reportShortfall } from '../safety/second-check.ts';
import { earlierOf, earliestEnd } from '../safety/written-keys.ts';
import { aheadMs, clockByTime, differenceText } from './clocks.ts';
import type { Plan } from './databases.ts';
import type { Source } from './source.ts';
import type { Target } from './target.ts';

const NAME_BYTES_SHOWN = 40;

/** The numbers of keys of all masters together. */
export interface Tally {
  total: number;
  copied: number;
  skipped: number;
}

/** The name of a database in messages and in the inventory. */
export const placeOf = ({ name }: Source, index: number): string => `database ${index} of ${name}`;

export class RedisImport {
  readonly #source: Source;
  readonly #target: Target;
  readonly #tally: Tally;
  readonly #account: Account;
  readonly #reader: KeyReader;
  /** Redis' database that is being copied, or 0 during the first one. */
  #database = 0;
  /** By Redis' database: the types of the queues that `run` has left for `copyQueues`. */
  readonly #postponed = new Map<number, Set<string>>();
  #knowsClocks = false;
  #clocksAgree = false;
  #hasNotedClocks = false;
  /** The shift of the fields' expiry times, or null until the clocks have been compared for fields. */
  #fieldShiftMs: number | null = null;

  /** The source and the target must already be open. */
  constructor(source: Source, target: Target, tally: Tally, account: Account) {
    this.#source = source;
    this.#target = target;
    this.#tally = tally;
    this.#account = account;
    this.#reader = source.reader(
      { limits: target.limits, note: (text) => account.miss({ part: 'keys', text, count: null }) },
      (key, what) =>
        listKey(account, { key, type: 'stream', reason: `lacks ${what}` }, this.#database),
    );
  }

  /** Copies all keys but queues. */
  async run({ copies }: Plan, pattern: string): Promise<void> {
    for (const [at, { index, keys }] of copies.entries()) {
      if (copies.length > 1)
        this.#account.progress.say(`database ${index}: ${countText(keys, 'key')}`);
      await this.#select(copies, at);
      const shortfall = await findShortfall(
        () => this.#reader.count(encodeUtf8(pattern), this.#account.progress),
        () => this.#copyDatabase(pattern, index),
      );
      reportShortfall(shortfall, placeOf(this.#source, index), this.#account);
      this.#account.bring('databases', placeOf(this.#source, index));
    }
  }

  /** Copies the keys of one of `QUEUE_TYPES`. Call it once `run` has ended for all masters. */
  async copyQueues({ copies }: Plan, pattern: string, type: string): Promise<void> {
    for (const [at, { index }] of copies.entries()) {
      if (!this.#postponed.get(index)?.has(type)) continue;
      await this.#select(copies, at);
      await this.#copy(this.#reader.batchesOfType(encodeUtf8(pattern), type));
    }
  }

  async #select(copies: Plan['copies'], at: number): Promise<void> {
    const { index, target } = copies[at]!;
    await this.#source.select(index);
    this.#target.connection.database = target;
    this.#target.clocksAgree = this.#clocksAgree;
    this.#database = at === 0 ? 0 : index;
  }

  /** Copies the selected database but for its queues, and returns the number of keys found. */
  async #copyDatabase(pattern: string, index: number): Promise<number> {
    const before = this.#tally.copied + this.#tally.skipped;
    let queues = 0;
    const postpones = (type: string): boolean => {
      if (!QUEUE_TYPES.includes(type)) return false;
      this.#postponed.getOrInsert(index, new Set()).add(type);
      queues++;
      return true;
    };
    await this.#copy(this.#reader.batches(encodeUtf8(pattern), undefined, postpones));
    return this.#tally.copied + this.#tally.skipped - before + queues;
  }

  async #copy(batches: AsyncIterable<Batch>): Promise<void> {
    for await (const { items, large, skipped } of batches) {
      await this.#copySmall(await this.#adapted(items));
      for (const each of skipped) this.#skip(each);
      for (const each of large) await this.#copyLarge(each);
      this.#account.progress.show(this.#counts, 0, 0);
    }
  }

  #noteWritten(key: Uint8Array, expiry: Expiry | null, fieldsEndAt: number | null): Promise<void> {
    const { written, connection } = this.#target;
    const endsAt = expiry && Date.now() - performance.now() + expiry.readAt + Number(expiry.leftMs);
    return written.add(connection.database, key, earlierOf(endsAt, fieldsEndAt));
  }

  get #counts(): string {
    const { total, copied, skipped } = this.#tally;
    return `copied ${copied} of about ${countText(total, 'key')}, skipped ${skipped}`;
  }

  /** Gives the hashes whose fields expire the times of the cluster's clock. */
  async #adapted(items: readonly Item[]): Promise<Item[]> {
    const adapted = items.filter(({ parts }) => !hasExpiringFields(parts[0]!));
    for (const item of items.filter(({ parts }) => hasExpiringFields(parts[0]!))) {
      adapted.push({ ...item, parts: [await this.#byClusterClock(item.key, item.parts[0]!)] });
    }
    return adapted;
  }

  /** Fields keep their time, or their remaining time if the clocks differ. */
  async #byClusterClock(key: Uint8Array, part: Part): Promise<Part> {
    if (!hasExpiringFields(part)) return part;
    const { connection } = this.#target;
    if (this.#fieldShiftMs === null) {
      const field = part.elements[2 * part.expiresAt.findIndex((ms) => ms !== null)]!;
      const redis = await this.#source.readFieldClock(key, field);
      const cluster = redis && (await clockByTime((commands) => connection.send(commands)));
      if (redis === null || cluster === null) return part;
      this.#fieldShiftMs = Math.round(aheadMs({ cluster, redis }));
      this.#noteClocks(this.#fieldShiftMs);
    }
    const shiftMs = this.#fieldShiftMs;
    const shifted = (ms: number): number =>
      Math.max(0, Math.min(ms + shiftMs, Number.MAX_SAFE_INTEGER));
    return { ...part, expiresAt: part.expiresAt.map((ms) => (ms === null ? ms : shifted(ms))) };
  }

  #noteClocks(ahead: number): void {
    if (ahead !== 0 && !this.#hasNotedClocks)
      this.#account.progress.say(`note: ${differenceText(ahead)}`);
    this.#hasNotedClocks ||= ahead !== 0;
  }

  async #copySmall(items: readonly Item[]): Promise<void> {
    const leftMs = ({ expiry }: Item): bigint => expiry?.leftMs ?? 0n;
    const expiring = this.#knowsClocks ? [] : items.filter(({ expiry }) => expiry !== null);
    let longest: Item | null = null;
    if (expiring.length > 0) {
      longest = expiring.reduce((best, item) => (leftMs(item) > leftMs(best) ? item : best));
      await this.#target.write([longest], () => this.#tally.copied++);
      await this.#compareClocks(longest.key);
    }
    await this.#target.write(items, (item) => {
      if (item !== longest) this.#tally.copied++;
    });
    for (const { key, parts, expiry } of items) {
      await this.#noteWritten(key, expiry, earliestEnd(null, parts[0]!));
      const reason = whyAltered(parts[0]!);
      if (reason !== null)
        listKey(this.#account, { key, type: parts[0]!.type, reason }, this.#database);
    }
  }

  async #copyLarge({ key, type, length, parts }: LargeKey): Promise<void> {
    const upload = this.#target.begin(key);
    const name = printable(key.subarray(0, NAME_BYTES_SHOWN));
    let reason: string | null = null;
    let count = 0;
    let fieldsEndAt: number | null = null;
    try {
      for await (const read of parts) {
        const part = await this.#byClusterClock(key, read);
        reason = whyTooLarge(key, part, this.#target.limits);
        if (reason !== null) break;
        await upload.add(part);
        fieldsEndAt = earliestEnd(fieldsEndAt, part);
        if (part.type === 'stream') count += part.entries.length;
        else if ('elements' in part)
          count += part.elements.length / (type === 'hash' || type === 'zset' ? 2 : 1);
        this.#account.progress.show(`${this.#counts}; ${name}: ${count} of ${length}`, 0, 0);
      }
    } catch (error) {
      if (!(error instanceof KeyChanged)) throw error;
      reason = CHANGED;
    }
    const expiry = await this.#reader.expiryOf(key);
    if (expiry === 'gone' || reason !== null) {
      if (expiry !== 'gone') this.#skip({ key, type, reason: reason! });
      return await upload.abandon();
    }
    await upload.finish(this.#target.expiryOf(expiry));
    this.#tally.copied++;
    await this.#noteWritten(key, expiry, fieldsEndAt);
    await this.#correctExpiry(key, expiry);
  }

  /** If this is the first key with an expiry, it was written before the clocks were known. */
  async #correctExpiry(key: Uint8Array, expiry: Expiry | null): Promise<void> {
    if (this.#knowsClocks || expiry === null) return;
    await this.#compareClocks(key);
    if (!this.#target.clocksAgree || expiry.at === null) return;
    await this.#target.connection.send([['PEXPIREAT', key, `${expiry.at}`]]);
  }

  /** Compares the two sides' clocks by `key`, which must have an expiry on both. */
  async #compareClocks(key: Uint8Array): Promise<void> {
    const redis = await this.#source.readClock(key);
    const cluster = redis && (await this.#target.readClock(key));
    if (redis === null || cluster === null) return;
    const ahead = aheadMs({ cluster, redis });
    this.#knowsClocks = true;
    this.#clocksAgree = ahead === 0;
    this.#target.clocksAgree = this.#clocksAgree;
    this.#noteClocks(ahead);
  }

  #skip(skipped: Skipped): void {
    this.#tally.skipped++;
    listKey(this.#account, skipped, this.#database);
  }
}
