/**
 * Keeps the tree of names equal to the tables (ADR 0032).
 *
 * 1. An index holds each stored key with its prefix whose hash its build has passed, also one that
 *    has expired.
 * 2. Only adding and removing a record changes the tree. Both are final, so nothing is undone.
 * 3. `declared` and the tree's totals are copies of replicated state. `load` reads them again.
 */

import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import type { Span } from '../../commands/collection.ts';
import { readCatalog } from '../../engine/catalog.ts';
import { writeCatalog } from '../../engine/catalog-writes.ts';
import { nextRevision } from '../../engine/changes.ts';
import { newPart } from '../../engine/collections/cursor.ts';
import { storedSpace } from '../../engine/collections/stored-space.ts';
import { tableOf } from '../../engine/databases.ts';
import { featureState, renewHooks } from '../../engine/hooks.ts';
import type { StoreState } from '../../engine/state.ts';
import { TableIterator } from '../../engine/table/iterator.ts';
import { recordKeyAt, recordKeyBytes } from '../../engine/table/record.ts';
import type { Table } from '../../engine/table/table.ts';
import {
  COMPLETE,
  type Declared,
  INDEXES_RECORD,
  lineOf,
  readDeclared,
  startsWith,
  writeDeclared,
} from './declared.ts';
import { NameTree } from './name-tree.ts';

/**
 * A step of the build has this many points for each key that an entry may expire. A key that it
 * adds costs as many, any other 1, and each 64 bytes of a name 1 more.
 */
const ADDED_POINTS = 16;
const POINT_BYTES = 64;
const NONE = new Uint8Array(0);

export class KeyIndexes {
  declared: readonly Declared[] = [];
  isUsed = false;
  isBuilding = false;
  readonly #state: StoreState;
  readonly #name = newPart();
  #tree: NameTree | null = null;

  constructor(state: StoreState) {
    this.#state = state;
  }

  get tree(): NameTree {
    this.#tree ??= new NameTree(storedSpace(this.#state));
    return this.#tree;
  }

  /** Call it after the tables were replaced. */
  load(): void {
    this.#tree = null;
    this.#use(this.#read());
  }

  /** Call it after a request has changed the catalog. */
  follow(): void {
    const list = this.#read();
    const kept = new Set(list.map(lineOf));
    for (const index of this.declared) if (!kept.has(lineOf(index))) this.tree.clear(index);
    this.#state.pages.commit();
    this.#use(list);
  }

  /** The record that the table located last is new, or is about to go. */
  note({ database, hashHigh, address }: Table, isNew: boolean): void {
    const name = this.#nameAt(address);
    for (const index of this.declared) {
      const isHeld = index.database === database && hashHigh < index.built;
      if (!isHeld || !startsWith(name, index.prefix)) continue;
      if (isNew) this.tree.add(index, name);
      else this.tree.remove(index, name);
      this.#state.pages.commit();
    }
    this.#name.source = NONE;
  }

  flush(database: number): void {
    for (const index of this.declared) if (index.database === database) this.tree.clear(index);
    this.#state.pages.commit();
  }

  /** One step for the first index that is not complete. It takes a revision, and may pause. */
  *build(): Job {
    const index = this.declared.find(({ built }) => built < COMPLETE)!;
    const built = yield* this.#addSome(index);
    this.#state.pages.commit();
    this.#use(this.declared.map((each) => (each === index ? { ...each, built } : each)));
    this.#write();
  }

  /** Returns the hash at which to go on. Keys that share it are added together. */
  *#addSome(index: Declared): Job<number> {
    const { config, budget } = this.#state;
    const table = tableOf(this.#state, index.database);
    const walk = new TableIterator(table);
    let pointsLeft = ADDED_POINTS * config.expiredPerEntryMax;
    let lastHash = -1;
    for (walk.seek(index.built, 0); walk.address !== 0; walk.next()) {
      table.hashRecord(walk.address);
      if (pointsLeft <= 0 && table.hashHigh !== lastHash) break;
      lastHash = table.hashHigh;
      const name = this.#nameAt(walk.address);
      const isAdded = startsWith(name, index.prefix);
      if (isAdded) this.tree.add(index, name);
      pointsLeft -= (isAdded ? ADDED_POINTS : 1) + Math.floor(name.bytes / POINT_BYTES);
      budget.spent += WORK.KEY / 2 + name.bytes;
      if (budget.isSpent) yield;
    }
    this.#name.source = NONE;
    return walk.address === 0 ? COMPLETE : table.hashHigh;
  }

  #nameAt(address: number): Span {
    const { slab } = this.#state;
    const name = this.#name;
    name.source = slab.bytesAt(address);
    name.at = recordKeyAt(name.source, slab.offsetAt(address));
    name.bytes = recordKeyBytes(name.source, slab.offsetAt(address));
    return name;
  }

  #use(list: readonly Declared[]): void {
    const { isUsed, isBuilding } = this;
    this.declared = list;
    this.isUsed = list.length > 0;
    this.isBuilding = list.some(({ built }) => built < COMPLETE);
    if (isUsed !== this.isUsed || isBuilding !== this.isBuilding) renewHooks(this.#state);
  }

  #read(): Declared[] {
    return readDeclared(readCatalog(this.#state, INDEXES_RECORD)?.value ?? NONE);
  }

  #write(): void {
    const state = this.#state;
    writeCatalog(state, INDEXES_RECORD, writeDeclared(this.declared), nextRevision(state));
  }
}

export const indexesOf = featureState((state) => new KeyIndexes(state));
