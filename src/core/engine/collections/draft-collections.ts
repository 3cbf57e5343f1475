/** The collections of a draft, and the memory that their small cells use. Both are reused. */

import { WORK } from '../../budget/budget.ts';
import { SINCE } from '../../capabilities.ts';
import type { Times } from '../../commands/cells/expiring-fields.ts';
import { type CollectionType, TYPE, VISITS_MAX } from '../../commands/collection.ts';
import { COLLECTION_TYPES } from '../../commands/value-types.ts';
import { TX_WORK_BYTES_MAX } from '../../transaction.ts';
import { KEY_OVERHEAD_BYTES } from '../../types.ts';
import { BORROWED_BYTES_MAX } from '../cold/borrowed.ts';
import type { KeyName } from '../cold/value-id.ts';
import { workOfLongValue } from '../quota/request-memory.ts';
import type { StoreState } from '../state.ts';
import type { KeyHash } from '../table/key-hash.ts';
import { HEAD_ONLY } from '../table/record.ts';
import type { Draft } from '../transactions/draft.ts';
import type { DraftKey } from '../transactions/draft-key.ts';
import type { Workspace } from './cursor.ts';
import { OpenCollection } from './open-collection.ts';
import { TYPED } from './typed-value.ts';

const BUFFER_BYTES = 64 * 1024;
/** So many collections of each type are kept for later requests. */
const KEPT_MAX = 64;
/** What a visited cell and an open sequence count for the request's limit. */
const VISIT_BYTES = TX_WORK_BYTES_MAX / VISITS_MAX;
const OPEN_BYTES = 512;

export class DraftCollections implements Workspace {
  readonly pages;
  readonly budget;
  readonly unread = null;
  buffer = new Uint8Array(BUFFER_BYTES);
  #used = 0;
  readonly #state: StoreState;
  readonly #draft: Draft;
  /** By type. */
  readonly #spare: OpenCollection[][] = COLLECTION_TYPES.map(() => []);
  /** By type: the empty collection that all missing sources share. No command adds to it. */
  readonly #shared: (OpenCollection | null)[] = COLLECTION_TYPES.map(() => null);
  readonly #open: OpenCollection[] = [];
  readonly #touched: OpenCollection[] = [];
  /** So many of `#open` stay open until the request ends. */
  #keptOpen = 0;
  /** What the visits of a script's running command count for the request's limit. */
  #visitBytes = 0;
  /** From level 9 on, visits count here and not among the draft's `workBytes`, because they hold no memory. */
  #timeBytes = 0;
  /** The request has closed one early. */
  #hasClosed = false;
  /** An earlier request has left it open, and the running one has not used it yet. */
  #held: OpenCollection | null = null;

  constructor(state: StoreState, draft: Draft) {
    this.#state = state;
    this.#draft = draft;
    this.pages = state.pages;
    this.budget = state.budget;
  }

  get hash(): KeyHash {
    return this.#state.tables[0]!.hash;
  }

  get level(): number {
    return this.#state.settings!.featureLevel;
  }

  get times(): Times {
    return this.#draft;
  }

  visit(cells: number): void {
    const draft = this.#draft;
    const bytes = VISIT_BYTES * cells;
    this.budget.spent += WORK.CELL * cells;
    if (draft.isInLongScript) this.#visitBytes += bytes;
    if (this.#state.table.level < SINCE.leanRemovals) draft.workBytes += bytes;
    else {
      this.#timeBytes += bytes;
      const isFirstExcess =
        this.#timeBytes > TX_WORK_BYTES_MAX && this.#timeBytes - bytes <= TX_WORK_BYTES_MAX;
      if (isFirstExcess) draft.workBytes += 2 * TX_WORK_BYTES_MAX;
    }
  }

  forgetVisits(cells: number): void {
    const { isInLongScript } = this.#draft;
    const bytes = Math.min(
      VISIT_BYTES * cells,
      isInLongScript ? this.#visitBytes : this.#timeBytes,
    );
    this.#timeBytes -= bytes;
    if (isInLongScript) this.#visitBytes -= bytes;
  }

  countCopy(bytes: number): void {
    this.#draft.workBytes += workOfLongValue(this.#state, bytes);
  }

  reserve(length: number): number {
    if (this.#used + length > BUFFER_BYTES) {
      this.buffer = new Uint8Array(BUFFER_BYTES);
      this.#used = 0;
    }
    this.budget.spent += length;
    this.#draft.workBytes += length;
    this.#used += length;
    return this.#used - length;
  }

  /** The name of the key whose collection has this cursor, or null. */
  nameOf(cursor: object | null): KeyName | null {
    const key = this.#open.find(({ sequences }) => sequences.some((it) => it === cursor))?.key;
    if (key == null) return null;
    return { database: key.database, key: key.key.slice(key.keyAt, key.keyAt + key.keyBytes) };
  }

  /** The collection of a key that exists and has one. With HEAD_ONLY, it may lack the cells of its small sequences. */
  of(key: DraftKey, isHeadOnly = false): OpenCollection {
    if (key.isUnread && !isHeadOnly) this.#draft.borrowed.add(this.#draft.store.slab, key);
    if (key.collection !== null) return key.collection;
    const held = this.#held;
    if (held?.key === key) {
      this.#held = null;
      this.countSequences(held.type.orders.length);
      key.collection = held;
      return held;
    }
    const collection = this.#take(COLLECTION_TYPES[key.type]!, key.database);
    this.countSequences(collection.type.orders.length);
    collection.open(key.value, key.valueAt);
    collection.key = key;
    key.collection = collection;
    return collection;
  }

  /** What the key's cells count towards the quota. It opens the collection as `of` does, but reads no cold value. */
  bytesOf(key: DraftKey): number {
    if (!key.isUnread) return (key.collection ?? this.of(key)).bytes;
    this.of(key, HEAD_ONLY);
    return key.logicalBytes - key.keyBytes - KEY_OVERHEAD_BYTES;
  }

  /** Null: the key has another type. */
  ofType(key: DraftKey, type: CollectionType): OpenCollection | null {
    this.visit(1);
    if (key.exists) return key.type === type.code ? this.of(key) : null;
    // If the key has the shared collection, `sourceOfType` has counted the work of opening one.
    if (key.collection?.type !== type) this.countSequences(type.orders.length);
    else if (key.collection !== this.#shared[type.code]) return key.collection;
    key.collection = this.#take(type, key.database);
    key.collection.openEmpty();
    key.collection.key = key;
    return key.collection;
  }

  /**
   * Like `ofType`, for a command that leaves a missing key missing. Both count the same work.
   * A command can name 250,000 missing keys, and with a collection for each of them the garbage
   * collector would pause for long enough to cause an election.
   */
  sourceOfType(key: DraftKey, type: CollectionType): OpenCollection | null {
    this.visit(1);
    if (key.exists) return key.type === type.code ? this.of(key) : null;
    if (key.collection?.type !== type) {
      this.#shared[type.code] ??= new OpenCollection(this, type);
      if (this.#draft.isInLongScript && this.level >= SINCE.fullerScripts)
        return this.#shared[type.code]!;
      this.countSequences(type.orders.length);
      key.collection = this.#shared[type.code]!;
    }
    return key.collection;
  }

  fresh(type: CollectionType, database: number): OpenCollection {
    const collection = this.#take(type, database);
    this.countSequences(type.orders.length);
    collection.openEmpty();
    return collection;
  }

  /** Call it before a key loses its value. */
  discard(key: DraftKey): void {
    if (key.type === TYPE.LEASE) this.endLease(key);
    const isStored = key.exists && key.type !== TYPE.STRING && key.collection === null;
    if (isStored && key.value[key.valueAt + TYPED.TREES] !== 0) this.of(key, HEAD_ONLY);
    key.collection?.drop();
    key.collection = null;
    key.type = TYPE.STRING;
  }

  /** Its keys go when the request is committed. */
  endLease(key: DraftKey): void {
    const { dependents } = this.#state.hooks;
    this.#draft.workBytes += dependents?.note(this.of(key).cells, key.database) ?? 0;
  }

  noteChange(collection: OpenCollection): void {
    if (!collection.isTouched) this.#touched.push(collection);
    collection.isTouched = true;
    if (collection.key !== null) this.#draft.noteCells(collection.key, collection);
  }

  notify(event: string, key: DraftKey): void {
    this.#draft.notifier?.noteStreamEvent(event, key);
  }

  /** Deletes the keys that the command has emptied, and the fresh collections that it has left. */
  endCommand(): void {
    const touched = this.#touched;
    while (touched.length > 0) {
      const collection = touched.pop()!;
      const { key, cells, expiring, type } = collection;
      collection.isTouched = false;
      if (key === null) collection.drop();
      else if ((expiring ?? cells).count === 0 && !type.staysEmpty) this.#draft.remove(key);
    }
    if (this.#draft.isInLongScript && this.level >= SINCE.fullerScripts) this.#closeUnchanged();
    const { cold } = this.pages.slab;
    if (cold.blobBytes < BORROWED_BYTES_MAX) return;
    cold.blobBytes = 0;
    for (const { sequences } of this.#open) for (const each of sequences) each.forgetCell();
  }

  /**
   * Closes the collections that a script's command has only read, or has deleted. They then take no memory and
   * do not count for the request's limit, so a script can walk as many collections as strings.
   * Nor do the command's visits count any longer, because the script's fuel bounds its time.
   */
  #closeUnchanged(): void {
    if (this.#state.table.level < SINCE.leanRemovals) this.#draft.workBytes -= this.#visitBytes;
    else this.#timeBytes -= this.#visitBytes;
    this.#visitBytes = 0;
    const open = this.#open;
    while (open.length > this.#keptOpen) {
      const collection = open.pop()!;
      const { key, type } = collection;
      const isAttached = key?.collection === collection;
      if (isAttached && key.isChanged) {
        if (open.length > this.#keptOpen) open.push(open[this.#keptOpen]!);
        open[this.#keptOpen++] = collection;
        continue;
      }
      if (isAttached) key.collection = null;
      this.#hasClosed = true;
      this.#draft.workBytes -= OPEN_BYTES * type.orders.length;
      collection.release();
      const spare = this.#spare[type.code]!;
      if (spare.length < KEPT_MAX) spare.push(collection);
    }
  }

  /** Keeps the key's collection for the next request. False: it is not the only open one, or has deadlines. */
  hold(key: DraftKey): boolean {
    const open = this.#open;
    if (open.length !== 1 || open[0]!.key !== key || open[0]!.expiring !== null) return false;
    this.#held = open[0]!;
    key.collection = null;
    this.#used = 0;
    this.#timeBytes = 0;
    return true;
  }

  end(): void {
    const open = this.#open;
    this.#visitBytes = 0;
    this.#timeBytes = 0;
    if (open.length === 0 && !this.#hasClosed) return;
    this.#held = null;
    this.#hasClosed = false;
    this.#keptOpen = 0;
    this.#state.hooks.dependents?.forget();
    if (open.length > KEPT_MAX) open.length = KEPT_MAX;
    while (open.length > 0) {
      const collection = open.pop()!;
      const spare = this.#spare[collection.type.code]!;
      collection.release();
      if (spare.length < KEPT_MAX) spare.push(collection);
    }
    if (this.#touched.length > 0) this.#touched.length = 0;
    this.#used = 0;
  }

  /** Like `end`, after one collection was only read. It leaves the state of a running request alone. */
  release(): void {
    const collection = this.#open.pop();
    collection?.release();
    if (collection !== undefined) this.#spare[collection.type.code]!.push(collection);
    this.#used = 0;
    this.#timeBytes = 0;
  }

  #take(type: CollectionType, database: number): OpenCollection {
    const collection = this.#spare[type.code]!.pop() ?? new OpenCollection(this, type);
    collection.database = database;
    this.#open.push(collection);
    return collection;
  }

  /** Counts the work of opening so many. */
  countSequences(count: number): void {
    this.budget.spent += WORK.KEY * count;
    this.#draft.workBytes += OPEN_BYTES * count;
  }
}
