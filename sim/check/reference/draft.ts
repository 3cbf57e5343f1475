/**
 * The keys as one transaction or one list of commands sees them. It changes the key space at once,
 * and can undo that. The real store works the other way round.
 */

import { SINCE } from '../../../src/core/capabilities.ts';
import type { Settings } from '../../../src/core/types.ts';
import { bytesOf } from './commands.ts';
import type { ReferenceEtcd } from './etcd/store.ts';
import { isEvicting, limitOf } from './eviction.ts';
import { matchesGlob } from './glob.ts';
import { scanned, startOf } from './indexes.ts';
import {
  CATALOG,
  DATABASES,
  endOf,
  type KeySpace,
  NEVER,
  type Place,
  SEARCH_RECORD,
  type StoredKey,
  VALUE_BYTES_MAX,
  type Value,
} from './key-space.ts';
import { Lease } from './lease.ts';
import type { Counted } from './subscribers.ts';
import type { Action } from './trail.ts';

const ABSENT_SINCE = 2n ** 52n;
const PAGE_KEYS_MAX = 65_536;
const PAGE_BYTES_MAX = 1024 * 1024;

/** The state before the commands run. */
export interface Before {
  readonly keys: KeySpace;
  readonly etcd: ReferenceEtcd;
  readonly isRestoring: boolean;
  readonly refusesWrites: boolean;
  readonly time: number;
  /** The time by which deadlines are judged. */
  readonly expiryTime: number;
  readonly revision: number;
  readonly clockOffset: number;
  readonly group: number;
  readonly settings: Settings;
  /** Null: there is only one group. */
  readonly owns: ((key: string) => boolean) | null;
}

export interface Page {
  readonly cursor: bigint;
  readonly keys: readonly string[];
}

export class Draft {
  /** The database of the running command. */
  database = 0;
  hasPublished = false;
  changedSettings: Settings | null = null;
  isInScript = false;
  /** A guard has failed. */
  skipsRest = false;
  /** An error reply undoes the request. */
  isStrict = false;
  /** The leases that have left their keys. */
  readonly ended: { readonly database: number; readonly old: StoredKey }[] = [];
  /** The revision of every changed key. */
  revision: number;
  /** For scripts: the caller's rights, and whether the request may exceed the quota a little. The quota judges `libraryBytes` too. */
  readonly request = {
    rights: '',
    hasMargin: false,
    copiesCluster: false,
    isAfterPop: false,
    recordBytesMax: 0,
    /** What the shared part of its staged words has counted. */
    stagedBytes: 0,
    subscribers: [] as Counted[],
    libraryBytes: 0,
    hasReturned: false,
  };
  /** Each key of each command of a script that cannot write. */
  readonly readKeys: string[] = [];
  /** For the audit trail. */
  readonly actions: Action[] = [];
  readonly #before: Before;
  readonly #now: number;
  #draws = 0;
  /** The databases that it has flushed while they had keys, or for one database after any change. */
  readonly #flushed = new Set<number>();
  readonly #changes: (Place & { readonly old: StoredKey | null; readonly isWrite: boolean })[] = [];

  /** `now`: the time that TTL counts from. */
  /** Also the keys that got an expiry in the past. */
  readonly #written: Place[] = [];

  constructor(before: Before, now = before.time) {
    this.#before = before;
    this.revision = before.revision + 1;
    this.#now = now;
  }

  /** From now on the store may have pages, whether or not this request commits. */
  noteCollection(): void {
    this.#before.keys.hasHadCollections = true;
  }

  get isChanged(): boolean {
    return this.#changes.length > 0 || this.hasPublished || this.changedSettings !== null;
  }

  /** Its changes act at once. */
  get etcd(): ReferenceEtcd {
    return this.#before.etcd;
  }

  /** Keys that have expired count. */
  get isEmpty(): boolean {
    return this.hasNoRedisKeys && this.#before.etcd.isEmpty;
  }

  get hasNoRedisKeys(): boolean {
    return this.#before.keys.databases.slice(0, DATABASES).every(({ size }) => size === 0);
  }

  /** The time by which deadlines are judged. */
  get time(): number {
    return this.#before.expiryTime;
  }

  get clockMs(): number {
    return Math.max(0, this.#now - this.#before.clockOffset);
  }

  get group(): number {
    return this.#before.group;
  }

  get groupCount(): number {
    return this.#before.settings.groupCount;
  }

  get level(): number {
    return this.#before.settings.featureLevel;
  }

  /** What is left of the quota and its margin. */
  get spareBytes(): number {
    const limit = limitOf(this.#before);
    const margin = Math.min(Math.floor(limit / 16), 16 * 1024 * 1024);
    return this.etcd.ceilingOfOthers(limit) + margin - this.#before.keys.logicalBytes;
  }

  get settings(): Settings {
    return this.changedSettings ?? this.#before.settings;
  }

  get isEvicting(): boolean {
    return isEvicting(this.#before);
  }

  get isSplit(): boolean {
    return this.#before.owns !== null;
  }

  /** The prefixes whose keys the other groups have, if this is the home group. Otherwise null. */
  get spreadElsewhere(): string[] | null {
    const { spreadPrefixes } = this.#before.settings.named;
    const isHome = this.isSplit && spreadPrefixes !== '' && this.#before.group === 1;
    return isHome ? spreadPrefixes.split(' ') : null;
  }

  owns(key: string): boolean {
    return this.#before.owns?.(key) ?? true;
  }

  wasWritten({ database, key }: Place): boolean {
    return this.#written.some((place) => place.database === database && place.key === key);
  }

  /** Whether a condition on this revision holds. It may say since when the key is absent. */
  hasRevision({ database, key }: Place, wanted: bigint): boolean {
    const stored = this.find(key, database);
    if (!this.#isAboutAbsence(stored, wanted)) return BigInt(stored?.revision ?? 0) === wanted;
    const since = wanted - ABSENT_SINCE;
    const { keys, revision } = this.#before;
    const isChanged = this.#changes.some((it) => it.database === database && it.key === key);
    const created = keys.lastCreations[database]!.get(key) ?? 0;
    if (isChanged || this.#flushed.has(database) || since > revision) return false;
    return Math.max(created, keys.skippedRevision) <= since;
  }

  /** What a condition on the revision `wanted` reports if it fails. */
  reportedRevision({ database, key }: Place, wanted: bigint): number {
    const stored = this.find(key, database);
    if (!this.#isAboutAbsence(stored, wanted)) return stored?.revision ?? 0;
    return Number(ABSENT_SINCE) + this.#before.revision;
  }

  #isAboutAbsence(stored: StoredKey | null, wanted: bigint): boolean {
    return stored === null && wanted >= ABSENT_SINCE && this.level >= SINCE.watchedAbsence;
  }

  /** Call it when the changes are final. */
  noteCreations(): void {
    if (this.level < SINCE.watchedAbsence) return;
    const { keys, revision } = this.#before;
    if (this.revision > revision + 1) keys.skippedRevision = this.revision - 1;
    const wasMissing = new Map<string, boolean>();
    for (const { database, key, old, isWrite } of this.#changes) {
      const name = `${database} ${key}`;
      if (!wasMissing.has(name)) wasMissing.set(name, old === null || endOf(old) < this.time);
      if (isWrite && wasMissing.get(name)) keys.lastCreations[database]!.set(key, this.revision);
    }
  }

  undo(): void {
    this.hasPublished = false;
    this.changedSettings = null;
    this.ended.length = 0;
    for (const { database, key, old } of this.#changes.splice(0).reverse()) {
      this.#before.keys.set(database, key, old);
    }
  }

  /** Null if the key is missing or has expired. */
  find(key: string, database = this.database): StoredKey | null {
    const stored = this.#before.keys.databases[database]!.get(key);
    return stored === undefined || endOf(stored) < this.time ? null : stored;
  }

  /** The value of a key that can only hold a string. */
  text(key: string, database: number): string | undefined {
    return this.find(key, database)?.value as string | undefined;
  }

  /** The same when the request began. */
  textBefore(key: string, database: number): string | undefined {
    const first = this.#changes.find((it) => it.database === database && it.key === key);
    return first === undefined
      ? this.text(key, database)
      : (first.old?.value as string | undefined);
  }

  /** The keys of users that the request has changed, each as it was before one change. */
  get replaced(): (Place & { readonly old: StoredKey | null })[] {
    return this.#changes.filter(({ database }) => database < DATABASES);
  }

  get clockOffset(): number {
    return this.#before.clockOffset;
  }

  hashOf(key: string): bigint {
    return this.#before.keys.hashOf(key);
  }

  /** The next random number of a write, as docs/internals/formats/apply.md defines it. */
  below(bound: number): number {
    const { revision, time } = this.#before;
    const word = (value: bigint): bigint => BigInt.asUintN(32, value);
    let mixed = word(BigInt(revision + time) + BigInt(++this.#draws) * 0x9e37_79b9n);
    mixed = word((mixed ^ (mixed >> 16n)) * 0x85eb_ca6bn);
    mixed = word((mixed ^ (mixed >> 13n)) * 0xc2b2_ae35n);
    return Number((mixed * BigInt(bound)) >> 32n);
  }

  put(key: string, value: Value, deadline: number, database = this.database): void {
    const { pieceThreshold, protoMaxBulkLen } = this.#before.settings.named;
    const isLong =
      typeof value === 'string' && value.length > Math.min(pieceThreshold, protoMaxBulkLen);
    let blockBytes = isLong && database < DATABASES && this.level >= SINCE.largeValues ? 4096 : 0;
    while (blockBytes > pieceThreshold) blockBytes /= 2;
    this.#store({ database, key }, { value, deadline, blockBytes });
  }

  /** A part of an upload lies in blocks, however short it is. */
  putPart(key: string, value: string, deadline: number): void {
    let blockBytes = this.find(key, CATALOG)?.blockBytes ?? 0;
    blockBytes ||= Math.min(4096, 1 << (31 - Math.clz32(this.settings.named.pieceThreshold)));
    this.#store({ database: CATALOG, key }, { value, deadline, blockBytes });
  }

  /** The error with which the group refuses its clients' writes, or null. */
  get fence(): 'RESTORING' | 'READ_ONLY' | null {
    return this.#before.isRestoring ? 'RESTORING' : this.#before.refusesWrites ? 'READ_ONLY' : null;
  }

  #store({ database, key }: Place, stored: Omit<StoredKey, 'revision'>): void {
    this.#written.push({ database, key });
    this.#change(database, key, { ...stored, revision: this.revision });
  }

  get stringBytesMax(): number {
    return this.level < SINCE.largeValues
      ? VALUE_BYTES_MAX
      : this.#before.settings.named.protoMaxBulkLen;
  }

  /** Like `rewrite`, for a change of some bytes. A string in blocks keeps them. */
  edit(key: string, value: string): void {
    const stored = this.find(key);
    if (stored?.blockBytes) this.#store({ database: this.database, key }, { ...stored, value });
    else this.rewrite(key, value);
  }

  /** Gives an existing key a new revision, and leaves its value as it is stored. */
  touch(key: string, deadline = this.find(key)!.deadline): void {
    this.#store({ database: this.database, key }, { ...this.find(key)!, deadline });
  }

  /** Like `touch`, but a deadline that is not in the future deletes the key. */
  expireAt(key: string, deadline: number): true {
    this.#written.push({ database: this.database, key });
    if (deadline > this.time) this.touch(key, deadline);
    else this.remove(key);
    return true;
  }

  /** Writes a later state of the key's lease, if it has one. */
  continueLease(key: string, lease: Lease, deadline: number): void {
    const isHeld = this.find(key) !== null;
    const { length } = this.ended;
    this.put(key, lease, deadline);
    if (isHeld) this.ended.length = length;
  }

  /** Gives the target the source's value and deadline. */
  copy(stored: StoredKey, target: string, database = this.database): void {
    this.remove(target, database);
    this.#store({ database, key: target }, stored);
  }

  /** Writes a value and keeps the key's deadline. */
  rewrite(key: string, value: Value): void {
    this.put(key, value, this.find(key)?.deadline ?? NEVER);
  }

  /** A deadline that is not in the future deletes the key. Returns whether anything changed. */
  putUntil(key: string, value: Value, deadline: number): boolean {
    this.#written.push({ database: this.database, key });
    const comesAndGoes = this.level >= SINCE.watchedAbsence && this.find(key) === null;
    if (deadline <= this.time && comesAndGoes) this.put(key, value, NEVER);
    if (deadline <= this.time) return this.remove(key);
    this.put(key, value, deadline);
    return true;
  }

  /** Returns whether the key existed. */
  remove(key: string, database = this.database): boolean {
    if (this.find(key, database) === null) return false;
    this.#change(database, key, null);
    return true;
  }

  /** Removing keys that have expired is a change too. */
  flush(scope: 'database' | 'all'): void {
    for (const [database, keys] of this.#before.keys.databases.entries()) {
      if (scope === 'database' ? database !== this.database : database >= DATABASES) continue;
      const { length } = this.ended;
      const wasChanged = this.#changes.some(
        (it) => scope === 'database' || it.database === database,
      );
      if (keys.size > 0 || wasChanged) this.#flushed.add(database);
      for (const key of [...keys.keys()]) this.#change(database, key, null);
      this.ended.length = length;
    }
    if (scope === 'all' || this.database === 0) this.remove(SEARCH_RECORD, CATALOG);
  }

  /** Null stands for all databases. words/redelivery.ts has the records. */
  flushHeldPops(database: number | null): void {
    if (this.level < SINCE.defaultRedelivery || this.#before.refusesWrites) return;
    for (const name of this.keysWith('!', CATALOG)) {
      const its = this.text(name, CATALOG)!.charCodeAt(12);
      if (database === null || database === its) this.remove(name, CATALOG);
    }
  }

  /** The deadline in log time, for a duration or for a time by the clocks. */
  deadline(ms: bigint, isAbsolute: boolean): number {
    const { time, clockOffset } = this.#before;
    return Math.min(Number(ms + BigInt(isAbsolute ? clockOffset : time)), Number.MAX_SAFE_INTEGER);
  }

  /** In milliseconds; -1 without a deadline. */
  timeToLive({ deadline }: Pick<StoredKey, 'deadline'>): number {
    return deadline === NEVER ? -1 : Math.max(1, deadline - this.#now);
  }

  /** By the clocks, in milliseconds; -1 without a deadline. */
  expiryTime({ deadline }: Pick<StoredKey, 'deadline'>): number {
    return deadline === NEVER ? -1 : Math.max(0, deadline - this.#before.clockOffset);
  }

  /** The remaining time, as the options GT and LT compare it. */
  remaining(deadline: number, isInSeconds: boolean): number {
    const ms = deadline - this.time;
    if (ms <= 0) return -1;
    return isInSeconds && ms !== NEVER ? Number((BigInt(ms) + 500n) / 1000n) : ms;
  }

  count(): number {
    return this.#live([...this.#before.keys.databases[this.database]!.keys()]).length;
  }

  /** In the order of their bytes. */
  keysWith(prefix: string, database = this.database): string[] {
    const all = [...this.#before.keys.databases[database]!.keys()];
    return all.filter((key) => key.startsWith(prefix) && this.find(key, database) !== null).sort();
  }

  /** The first key at or after a hash, or else the first of all. */
  keyAt(hash: bigint): string | null {
    return this.#live([...this.#from(hash), ...this.#from(0n)])[0] ?? null;
  }

  /** Visits `count` keys, expired ones included, and returns those that exist and match. */
  page(from: bigint, count: number, pattern: string, prefix = ''): Page {
    const { keys } = this.#before;
    const visited: string[] = [];
    let bytes = 0;
    let cursor = 0n;
    const all = [...keys.databases[this.database]!.keys()];
    const among = scanned(this, all, prefix || startOf(pattern), Math.min(count, PAGE_KEYS_MAX));
    for (const key of this.#from(from, among)) {
      const isFull = visited.length >= Math.min(count, PAGE_KEYS_MAX) || bytes >= PAGE_BYTES_MAX;
      if (isFull && keys.hashOf(key) !== keys.hashOf(visited.at(-1)!)) {
        cursor = keys.hashOf(key);
        break;
      }
      visited.push(key);
      bytes += key.length;
    }
    const glob = bytesOf(pattern);
    const matches = (key: string): boolean => matchesGlob(glob, bytesOf(key), 0, key.length);
    return { cursor, keys: this.#live(visited).filter(matches) };
  }

  #change(database: number, key: string, stored: StoredKey | null): void {
    const isSame = stored !== null && this.find(key, database)?.value === stored.value;
    const old = this.#before.keys.set(database, key, stored);
    this.#changes.push({ database, key, old, isWrite: stored !== null });
    if (old?.value instanceof Lease && !isSame) this.ended.push({ database, old });
  }

  #live(keys: readonly string[]): string[] {
    return keys.filter((key) => this.find(key) !== null);
  }

  /** The keys whose hash is at least `cursor`, by (hash, key). */
  #from(cursor: bigint, among?: readonly string[]): string[] {
    const { keys } = this.#before;
    const first = BigInt.asUintN(64, cursor);
    return [...(among ?? keys.databases[this.database]!.keys())]
      .filter((key) => keys.hashOf(key) >= first)
      .sort((left, right) => keys.compare(left, right));
  }
}
