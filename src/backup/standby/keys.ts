/**
 * The commands that make the target's keys equal to those of a replica.
 *
 * MirroredKeys remembers what the target has of large collections and of leases. So every command
 * that it yields must reach the target, unless the target already has its effect.
 */
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { viewOf } from '../../core/commands/collection.ts';
import { PAIR_BYTES_MAX } from '../../core/commands/pairs.ts';
import { isLoss, isLost, valueText } from '../../core/engine/cold/damage.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { recordAt } from '../../core/engine/stored-records.ts';
import { HEAD_ONLY, isLease, type RecordView } from '../../core/engine/table/record.ts';
import { POSITION_BYTES_MAX } from '../../core/features/follow/public.ts';
import type { Gap } from '../../core/features/gap.ts';
import type { Write } from '../../core/features/holding.ts';
import { grantOf, LEASE_MS_MAX, revisionIn } from '../../core/features/leases/public.ts';
import type { Words } from '../../core/features/talk.ts';
import type { Ring } from '../../core/router/ring.ts';
import { KEY_BYTES_MAX, PAGES } from '../../core/types.ts';
import { escapeControls } from '../../terminal/quoting.ts';
import { expiryOf, opener } from '../contents.ts';
import { fitsRequest, largePairText } from '../large-pairs.ts';
import { isTooLong, longKeyText } from '../long-keys.ts';
import { commandsOf } from '../restore/fill.ts';
import { asRewritten, editsOf, type Image, imageOf } from './edits.ts';

const keyOf = ({ bytes, keyAt, keyBytes }: RecordView): Uint8Array =>
  bytes.subarray(keyAt, keyAt + keyBytes);

/** Yields the commands for a key. If they meet a lost value, it removes what they have written, and returns false. */
function* untilLoss(key: Uint8Array, commands: Iterable<Words>): Generator<Words, boolean> {
  try {
    yield* commands;
    return true;
  } catch (error) {
    if (!isLoss(error)) throw error;
    yield ['DEL', key];
    return false;
  }
}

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
  /** A key or an element is left out, because it is above a limit or lost. The text names it. */
  readonly onLeftOut: (text: string) => void;
}

/** Every user who may read a status gets these texts, so they name no key. */
export function gapsOf(databases: readonly MirroredKeys[]): Gap[] {
  const gaps = (part: Gap['part'], kind: 'lacking' | 'strays', text: string): Gap[] => {
    const count = databases.reduce((sum, keys) => sum + keys[kind].size, 0);
    return count === 0 ? [] : [{ part, count, text: `${text}. The importer's log names one` }];
  };
  return [
    ...gaps(
      'keys',
      'lacking',
      'the standby lacks keys or elements that are above a limit, or that the source has lost',
    ),
    ...gaps(
      'leased keys',
      'strays',
      'keys lie in another group than their lease, which cannot renew them',
    ),
  ];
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
  /** The keys that the target lacks, or has only in part. */
  readonly lacking = new Set<string>();
  /** The keys that the target has in another group than their lease. */
  readonly strays = new Set<string>();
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
      const record = this.#headOf(latin1Bytes(name));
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
      if (!record.isTyped && record.keyBytes <= KEY_BYTES_MAX && !isLost(record)) continue;
      const key = keyOf(record);
      if (isTooLong(key)) this.#leaveOut(key, longKeyText(key, this.#database));
      else if (isLease(record)) this.#hold(key, record);
      else this.#adoptValue(key, record);
    }
  }

  #adoptValue(key: Uint8Array, record: RecordView): void {
    // Only its commands tell whether a collection lacks an element that is lost or too large.
    if (this.#state.slab.cold.lost === 0) {
      const value = this.#open(record);
      const image = imageOf(value);
      if (image !== null) this.#images.set(latin1(key), image);
      if (value.bytes <= PAIR_BYTES_MAX || value.type.name === 'string') return;
    }
    this.#images.delete(latin1(key));
    for (const _ of this.#to(key, this.#commandsOf(key, record, true)));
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
      const record = this.#headOf(key);
      if (record !== null && !isLease(record)) {
        yield* this.#to(key, this.#commandsOf(key, record, false));
        continue;
      }
      this.#images.delete(name);
      this.lacking.delete(name);
      yield* this.#to(key, [['DEL', key]]);
      if (record !== null) leases.add(name);
    }
    for (const name of leases) yield* this.#grant(latin1Bytes(name));
  }

  /**
   * If the source has lost the whole value, the target keeps what it has, which may be the last copy. A
   * collection is written without its lost elements, and is removed if its type cannot do without them.
   */
  *#commandsOf(key: Uint8Array, record: RecordView, isNew: boolean): Generator<Words> {
    const ownTime = expiryOf(this.#state, record);
    // Time 0 would be past even in a group that follows.
    const expiresAt = ownTime === null ? null : Math.max(1, ownTime);
    const isWhole = isLost(record);
    if (!isWhole && (yield* untilLoss(key, this.#changesOf(key, record, isNew, expiresAt)))) return;
    this.#images.delete(latin1(key));
    const owner = { database: this.#database, key };
    const what = valueText(isWhole ? owner : { database: PAGES }, owner);
    this.#leaveOut(key, `the source has lost ${escapeControls(what)}`);
    if (!isWhole)
      yield* untilLoss(key, commandsOf({ key, value: this.#open(record), expiresAt }, true));
  }

  *#changesOf(
    key: Uint8Array,
    record: RecordView,
    isNew: boolean,
    expiresAt: number | null,
  ): Generator<Words> {
    if (!record.isTyped) {
      const { bytes, valueAt, valueBytes } = this.#withValue(record);
      if (!isNew) this.#images.delete(latin1(key));
      if (this.lacking.size > 0) this.lacking.delete(latin1(key));
      const value = bytes.subarray(valueAt, valueAt + valueBytes);
      return yield* commandsOf({ key, value, expiresAt });
    }
    const [name, value] = [latin1(key), this.#open(record)];
    const before = this.#images.get(name);
    const after = imageOf(value, before);
    if (after === null) this.#images.delete(name);
    else this.#images.set(name, after);
    // A key that has lost an element is written again, which shows whether it still has that.
    const edits =
      !this.lacking.delete(name) && before && after && editsOf(key, value, before, after);
    if (edits) {
      yield* edits;
      yield expiresAt === null ? ['PERSIST', key] : ['PEXPIREAT', key, expiresAt];
    } else {
      const whole = isNew ? value : asRewritten(value);
      if (!isNew && !(whole instanceof Uint8Array)) yield ['DEL', key];
      yield* commandsOf({ key, value: whole, expiresAt });
    }
  }

  *#release(name: string): Generator<Write> {
    for (const attached of this.#attached.get(name) ?? []) {
      this.#holders.delete(attached);
      this.strays.delete(attached);
    }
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
    const record = this.#headOf(key);
    if (record === null || !isLease(record)) return;
    const lease = this.#open(record);
    const leftMs = state.leaseClock.deadlineOf(record) - state.logTime;
    const ms = Math.min(Math.max(1, leftMs), LEASE_MS_MAX);
    const { owner, value, token } = grantOf(lease);
    const group = this.#groupOf(key);
    const keys = this.#hold(key, record).filter((attached) => !isTooLong(attached));
    const near = keys.filter((attached) => this.#groupOf(attached) === group);
    yield* this.#to(key, [
      ['LEASE', 'GRANT', key, ms, 'VALUE', value, ...(owner.length > 0 ? ['OWNER', owner] : [])],
      ['FOLLOW', 'TOKEN', key, token],
      ...(near.length > 0 ? [['LEASE', 'ATTACH', key, token, near.length, ...near]] : []),
    ]);
    for (const stray of keys.filter((attached) => this.#groupOf(attached) !== group)) {
      const ownTime = this.#headOf(stray)!.deadline - state.logTime;
      yield* this.#to(stray, [['PEXPIRE', stray, Math.max(1, Math.min(ms, ownTime))]]);
    }
  }

  /** Notes the keys that belong to a lease, and returns them. */
  #hold(lease: Uint8Array, record: RecordView): Uint8Array[] {
    const { cells } = this.#open(record);
    const keys: Uint8Array[] = [];
    for (let has = cells.seek(0); has; has = cells.next()) {
      const key = viewOf(cells.key);
      const found = this.#headOf(key);
      if (found?.revision === revisionIn(cells.value) && !isLease(found)) keys.push(key);
    }
    const names = keys.map((key) => latin1(key));
    this.#attached.set(latin1(lease), names);
    for (const name of names) this.#holders.set(name, latin1(lease));
    for (const stray of keys.filter((key) => this.#groupOf(key) !== this.#groupOf(lease))) {
      this.strays.add(latin1(stray));
      this.#notes.onStray(stray);
    }
    return keys;
  }

  *#to(key: Uint8Array, commands: Iterable<Words>): Generator<Write> {
    if (isTooLong(key)) {
      const isInSource = this.#headOf(key) !== null;
      if (isInSource) this.#leaveOut(key, longKeyText(key, this.#database));
      return;
    }
    const group = this.#groupOf(key);
    for (const words of commands) {
      if (fitsRequest(words, POSITION_BYTES_MAX)) yield [group, this.#database, words];
      else this.#leaveOut(key, largePairText(key, this.#database, 'that element'));
    }
  }

  #leaveOut(key: Uint8Array, text: string): void {
    this.lacking.add(latin1(key));
    this.#notes.onLeftOut(text);
  }

  #headOf(key: Uint8Array): RecordView | null {
    return recordAt(this.#state, this.#database, key, HEAD_ONLY);
  }

  #withValue(head: RecordView): RecordView {
    if (!head.isCold) return head;
    const record = { ...head };
    this.#state.slab.cold.borrow(record);
    return record;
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
    return this.#opener.open(this.#withValue(record));
  }
}
