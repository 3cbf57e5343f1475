/**
 * The commands that make the target's keys equal to those of a replica.
 *
 * MirroredKeys remembers what the target has of large collections and of leases. So every command
 * that it yields must reach the target, unless the target already has its effect.
 */
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { viewOf } from '../../core/commands/collection.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { recordAt } from '../../core/engine/stored-records.ts';
import { isLease, type RecordView } from '../../core/engine/table/record.ts';
import { POSITION_BYTES_MAX } from '../../core/features/follow/phases.ts';
import type { Write } from '../../core/features/holding.ts';
import { FIELD, fieldOf, revisionIn, tokenOf } from '../../core/features/leases/leases.ts';
import type { Words } from '../../core/features/talk.ts';
import type { Ring } from '../../core/router/ring.ts';
import { expiryOf, opener } from '../contents.ts';
import { fitsRequest, largePairText } from '../large-pairs.ts';
import { isTooLong, longKeyText } from '../long-keys.ts';
import { commandsOf } from '../restore/fill.ts';
import { editsOf, type Image, imageOf } from './edits.ts';

/** The longest time to live that LEASE GRANT accepts. */
const LEASE_MS_MAX = 2 ** 40;

const keyOf = ({ bytes, keyAt, keyBytes }: RecordView): Uint8Array =>
  bytes.subarray(keyAt, keyAt + keyBytes);

/** What the target has of one database, although the replica lacks it or has changed it. */
export interface Leftovers {
  /** The keys that the replica lacks. */
  readonly gone: Uint8Array[];
  /** The names of all leases that the target has in this database. */
  readonly leases: Set<string>;
}

/** Gets the keys that the target cannot hold as the source does. */
export interface KeyNotes {
  /** The target keeps this attached key in another group than its lease. */
  readonly onStray: (key: Uint8Array) => void;
  /** A key or an element is left out, because it is above a limit. The text names it. */
  readonly onTooLong: (text: string) => void;
}

/** Mirrors the keys of one database. Names have one character for each byte. */
export class MirroredKeys {
  readonly #state: StoreState;
  readonly #database: number;
  readonly #ring: Ring;
  readonly #notes: KeyNotes;
  readonly #images = new Map<string, Image>();
  /** The keys of each lease, and the lease of each such key. */
  readonly #attached = new Map<string, string[]>();
  readonly #holders = new Map<string, string>();
  #opener: { readonly clockOffset: number; readonly open: ReturnType<typeof opener> } | null = null;

  constructor(state: StoreState, database: number, ring: Ring, notes: KeyNotes) {
    this.#state = state;
    this.#database = database;
    this.#ring = ring;
    this.#notes = notes;
  }

  /** Yields the writes that create these records in a target that has none of them. */
  *copy(records: Iterable<RecordView>): Generator<Write> {
    const leases: Uint8Array[] = [];
    for (const record of records) {
      const key = keyOf(record);
      if (isLease(record)) leases.push(key);
      else yield* this.#to(key, this.#commandsOf(key, record, true));
    }
    for (const key of leases) yield* this.#grant(key);
  }

  /** Yields the writes that remove the keys and leases which only the target has. */
  *removeLeftovers({ gone, leases }: Leftovers): Generator<Write> {
    for (const name of leases) {
      const record = recordAt(this.#state, this.#database, latin1Bytes(name));
      if (record === null || !isLease(record)) yield* this.#release(name);
    }
    for (const key of gone) yield* this.#to(key, [['DEL', key]]);
  }

  /**
   * Yields the writes that update a target which has the records as of the revision `since`. They come
   * after those of `removeLeftovers`. Each lease is granted again right after its keys are detached, so
   * that few are ever without their lease.
   */
  *catchUp(records: Iterable<RecordView>, since: number, { leases }: Leftovers) {
    const granted: Uint8Array[] = [];
    for (const record of records) {
      const key = keyOf(record);
      if (isLease(record)) granted.push(key);
      else if (record.revision <= since) this.adopt([record]);
      else yield* this.#to(key, this.#commandsOf(key, record, false));
    }
    for (const key of granted) {
      yield* leases.has(latin1(key)) ? this.#release(latin1(key)) : this.#to(key, [['DEL', key]]);
      yield* this.#grant(key);
    }
  }

  /** Remembers records that the target already has, without writing them. */
  adopt(records: Iterable<RecordView>): void {
    for (const record of records) {
      if (!record.isTyped) continue;
      const key = keyOf(record);
      const image = isLease(record) ? null : imageOf(this.#open(record));
      if (image !== null) this.#images.set(latin1(key), image);
      if (isLease(record)) this.#hold(key, record);
    }
  }

  /**
   * Yields the writes for keys that have changed. A lease with a changed key is removed first and
   * granted again last. Otherwise its end would remove a key that has left it, but has the same
   * revision in the target.
   */
  *update(names: ReadonlySet<string>): Generator<Write> {
    const leases = new Set<string>();
    for (const name of this.#attached.size === 0 ? [] : names) {
      for (const lease of [name, this.#holders.get(name)]) {
        if (lease === undefined || !this.#attached.has(lease)) continue;
        leases.add(lease);
        yield* this.#release(lease);
      }
    }
    for (const name of names) {
      const key = latin1Bytes(name);
      const record = recordAt(this.#state, this.#database, key);
      if (record !== null && !isLease(record)) {
        yield* this.#to(key, this.#commandsOf(key, record, false));
        continue;
      }
      this.#images.delete(name);
      yield* this.#to(key, [['DEL', key]]);
      if (record !== null) leases.add(name);
    }
    for (const name of leases) yield* this.#grant(latin1Bytes(name));
  }

  *#commandsOf(key: Uint8Array, record: RecordView, isNew: boolean): Generator<Words> {
    const { bytes, valueAt, valueBytes, isTyped } = record;
    const ownTime = expiryOf(this.#state, record);
    // Time 0 would be past even in a group that follows.
    const expiresAt = ownTime === null ? null : Math.max(1, ownTime);
    if (!isTyped) {
      if (!isNew) this.#images.delete(latin1(key));
      const value = bytes.subarray(valueAt, valueAt + valueBytes);
      return yield* commandsOf({ key, value, expiresAt });
    }
    const [name, value] = [latin1(key), this.#open(record)];
    const [before, after] = [this.#images.get(name), imageOf(value)];
    if (after === null) this.#images.delete(name);
    else this.#images.set(name, after);
    const edits = before && after && editsOf(key, value, before, after);
    if (edits) {
      yield* edits;
      yield expiresAt === null ? ['PERSIST', key] : ['PEXPIREAT', key, expiresAt];
    } else {
      if (!isNew) yield ['DEL', key];
      yield* commandsOf({ key, value, expiresAt });
    }
  }

  *#release(name: string): Generator<Write> {
    for (const attached of this.#attached.get(name) ?? []) this.#holders.delete(attached);
    this.#attached.delete(name);
    const key = latin1Bytes(name);
    yield* this.#to(key, [
      ['FOLLOW', 'TOKEN', key, 1],
      ['DEL', key],
    ]);
  }

  /** The remaining time starts again in the target. So the lease ends no earlier, whatever the clocks. */
  *#grant(key: Uint8Array): Generator<Write> {
    const state = this.#state;
    const record = recordAt(state, this.#database, key);
    if (record === null || !isLease(record)) return;
    const lease = this.#open(record);
    const leftMs = state.leaseClock.deadlineOf(record) - state.logTime;
    const ms = Math.min(Math.max(1, leftMs), LEASE_MS_MAX);
    const owner = viewOf(fieldOf(lease, FIELD.OWNER));
    const value = viewOf(fieldOf(lease, FIELD.VALUE));
    const [token, group] = [tokenOf(lease), this.#groupOf(key)];
    const keys = this.#hold(key, record).filter((attached) => !isTooLong(attached));
    const near = keys.filter((attached) => this.#groupOf(attached) === group);
    yield* this.#to(key, [
      ['LEASE', 'GRANT', key, ms, 'VALUE', value, ...(owner.length > 0 ? ['OWNER', owner] : [])],
      ['FOLLOW', 'TOKEN', key, token],
      ...(near.length > 0 ? [['LEASE', 'ATTACH', key, token, near.length, ...near]] : []),
    ]);
    for (const stray of keys.filter((attached) => this.#groupOf(attached) !== group)) {
      const ownTime = recordAt(state, this.#database, stray)!.deadline - state.logTime;
      this.#notes.onStray(stray);
      yield* this.#to(stray, [['PEXPIRE', stray, Math.max(1, Math.min(ms, ownTime))]]);
    }
  }

  /** Notes the keys that belong to a lease, and returns them. */
  #hold(lease: Uint8Array, record: RecordView): Uint8Array[] {
    const { cells } = this.#open(record);
    const keys: Uint8Array[] = [];
    for (let has = cells.seek(0); has; has = cells.next()) {
      const key = viewOf(cells.key);
      const found = recordAt(this.#state, this.#database, key);
      if (found?.revision === revisionIn(cells.value) && !isLease(found)) keys.push(key);
    }
    const names = keys.map((key) => latin1(key));
    this.#attached.set(latin1(lease), names);
    for (const name of names) this.#holders.set(name, latin1(lease));
    return keys;
  }

  *#to(key: Uint8Array, commands: Iterable<Words>): Generator<Write> {
    if (isTooLong(key)) {
      const isInSource = recordAt(this.#state, this.#database, key) !== null;
      if (isInSource) this.#notes.onTooLong(longKeyText(key, this.#database));
      return;
    }
    const group = this.#groupOf(key);
    for (const words of commands) {
      if (fitsRequest(words, POSITION_BYTES_MAX)) yield [group, this.#database, words];
      else this.#notes.onTooLong(largePairText(key, this.#database, 'that element'));
    }
  }

  #groupOf(key: Uint8Array): number {
    return this.#ring.ownerOf(key, 0, key.length);
  }

  /** Opens a collection including its expired fields, because only the source's entries remove them. */
  #open(record: RecordView) {
    const { clockOffset } = this.#state;
    if (this.#opener?.clockOffset !== clockOffset) {
      this.#opener = { clockOffset, open: opener(this.#state, 0) };
    }
    return this.#opener.open(record);
  }
}
