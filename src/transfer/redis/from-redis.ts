/** Copies the keys of a running Redis into a cluster. */

import { encodeUtf8 } from '../../base/text.ts';
import { typeName } from '../../core/apply/data-types.ts';
import { countText, type Progress } from '../../terminal/progress.ts';
import { printable } from '../../terminal/quoting.ts';
import { KeyChanged } from '../pages.ts';
import { hasExpiringFields, type Part, whyTooLarge } from '../parts.ts';
import {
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
import { declareAll, noteUndeclared, ONLY_DATABASE_0, sendingTo } from '../search-indexes.ts';
import { aheadMs, clockByTime, differenceText } from './clocks.ts';
import { planOf, type Survey, type Wish } from './databases.ts';
import { indexesOfRedis } from './index-definitions.ts';
import { CLUSTER_NODES, demandNoOpenSlot } from './slots.ts';
import type { Source } from './source.ts';
import type { Target } from './target.ts';

const NAME_BYTES_SHOWN = 40;

export class RedisImport {
  copied = 0;
  skipped = 0;
  /** The number of search indexes and aliases that the cluster could not take. */
  undeclared = 0;
  readonly #source: Source;
  readonly #target: Target;
  readonly #progress: Progress;
  readonly #reader: KeyReader;
  #total = 0;
  /** Redis' database that is being copied, or null during the first one. */
  #database: number | null = null;
  #knowsClocks = false;
  #hasNotedClocks = false;
  /** The shift of the fields' expiry times, or null until the clocks have been compared for fields. */
  #fieldShiftMs: number | null = null;

  /** The source and the target must already be open. */
  constructor(source: Source, target: Target, progress: Progress) {
    this.#source = source;
    this.#target = target;
    this.#progress = progress;
    this.#reader = source.reader({
      note: (text) => progress.say(`note: ${text}`),
    });
  }

  async run(survey: Survey, wish: Wish, pattern: string): Promise<void> {
    const { connection } = this.#target;
    await this.#demandNoOpenSlot();
    const { copies, notes } = planOf(survey, wish);
    for (const note of [...notes, ...survey.notes]) this.#progress.say(`note: ${note}`);
    this.#total = copies.reduce((total, { keys }) => total + keys, 0);
    this.#progress.say(`Redis has ${countText(this.#total, 'key')}`);
    for (const [at, { index, keys, target }] of copies.entries()) {
      if (copies.length > 1) this.#progress.say(`database ${index}: ${countText(keys, 'key')}`);
      await this.#source.select(index);
      connection.database = target;
      this.#database = at === 0 ? null : index;
      if (index === 0 && pattern === '*') await this.#copySearchIndexes(target);
      const shortfall = await findShortfall(
        () => this.#reader.count(encodeUtf8(pattern), this.#progress),
        () => this.#copyDatabase(pattern),
      );
      const place = `database ${index} of ${this.#source.name}`;
      this.skipped += reportShortfall(shortfall, place, this.#progress);
    }
    await this.#demandNoOpenSlot();
    await this.#target.written.demandPresent(connection, this.#progress);
  }

  async #copySearchIndexes(database: number): Promise<void> {
    const { declarations, gap } = await indexesOfRedis(sendingTo(this.#source));
    if (gap !== null) this.#progress.say(`note: ${gap}`);
    if (database !== 0) return noteUndeclared(declarations, ONLY_DATABASE_0, this.#progress);
    this.undeclared = await declareAll(
      sendingTo(this.#target.connection),
      declarations,
      this.#progress,
    );
  }

  /** A server that is in no Redis Cluster answers with an error, which names no slot. */
  async #demandNoOpenSlot(): Promise<void> {
    demandNoOpenSlot(this.#source.name, (await this.#source.send([CLUSTER_NODES]))[0]!);
  }

  /** Copies the selected database, and returns the number of keys read. */
  async #copyDatabase(pattern: string): Promise<number> {
    const before = this.copied + this.skipped;
    for await (const { items, large, skipped } of this.#reader.batches(encodeUtf8(pattern))) {
      await this.#copySmall(await this.#adapted(items));
      for (const each of skipped) this.#skip(each);
      for (const each of large) await this.#copyLarge(each);
      this.#progress.show(this.#counts, 0, 0);
    }
    return this.copied + this.skipped - before;
  }

  #noteWritten(key: Uint8Array, expiry: Expiry | null, fieldsEndAt: number | null): Promise<void> {
    const { written, connection } = this.#target;
    const endsAt = expiry && Date.now() - performance.now() + expiry.readAt + Number(expiry.leftMs);
    return written.add(connection.database, key, earlierOf(endsAt, fieldsEndAt));
  }

  get #counts(): string {
    return `copied ${this.copied} of about ${countText(this.#total, 'key')}, skipped ${this.skipped}`;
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
    if (ahead !== 0 && !this.#hasNotedClocks) this.#progress.say(`note: ${differenceText(ahead)}`);
    this.#hasNotedClocks ||= ahead !== 0;
  }

  async #copySmall(items: readonly Item[]): Promise<void> {
    const leftMs = ({ expiry }: Item): bigint => expiry?.leftMs ?? 0n;
    const expiring = this.#knowsClocks ? [] : items.filter(({ expiry }) => expiry !== null);
    let longest: Item | null = null;
    if (expiring.length > 0) {
      longest = expiring.reduce((best, item) => (leftMs(item) > leftMs(best) ? item : best));
      await this.#target.write([longest], () => this.copied++);
      await this.#compareClocks(longest.key);
    }
    await this.#target.write(items, (item) => {
      if (item !== longest) this.copied++;
    });
    for (const { key, parts, expiry } of items) {
      await this.#noteWritten(key, expiry, earliestEnd(null, parts[0]!));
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
        reason = whyTooLarge(key, part);
        if (reason !== null || 'value' in part) break;
        await upload.add(part);
        fieldsEndAt = earliestEnd(fieldsEndAt, part);
        if (part.type === 'stream') count += part.entries.length;
        else if ('elements' in part)
          count += part.elements.length / (type === 'hash' || type === 'zset' ? 2 : 1);
        this.#progress.show(`${this.#counts}; ${name}: ${count} of ${length}`, 0, 0);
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
    this.copied++;
    await this.#noteWritten(key, expiry, fieldsEndAt);
    await this.#correctExpiry(key, expiry);
    if (type === 'list' && count !== length) {
      this.#progress.say(`note: the list ${name} ${CHANGED}; elements may be missing or repeated`);
    }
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
    this.#target.clocksAgree = ahead === 0;
    this.#noteClocks(ahead);
  }

  #skip({ key, type, reason }: Skipped): void {
    this.skipped++;
    const cells = [printable(key), printable(Buffer.from(typeName(type))), reason];
    if (this.#database !== null) cells.push(`database ${this.#database}`);
    this.#progress.print(cells.join('\t'));
  }
}
