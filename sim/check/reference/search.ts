/**
 * The search indexes of the reference. It keeps no index: it scans the keys whenever it needs one, and
 * counts what docs/internals/formats/search.md says that their cells take.
 *
 * It shares the parser of definitions and the splitting of a value into terms with the real store. So it
 * checks that an index follows its keys, and not how a text is split. Queries do not use these terms:
 * words/queries.ts answers them from the keys.
 */

import { UNMETERED } from '../../../src/core/budget/meter.ts';
import { SINCE } from '../../../src/core/capabilities.ts';
import { spanOf } from '../../../src/core/commands/collection.ts';
import { marginOf } from '../../../src/core/engine/quota/margin-size.ts';
import { JSON_TYPE } from '../../../src/core/features/json/document.ts';
import {
  readSearchCatalog,
  type SearchCatalog,
  writeSearchCatalog,
} from '../../../src/core/features/search/definitions/catalog.ts';
import {
  type Definition,
  FORMAT,
} from '../../../src/core/features/search/definitions/definition.ts';
import type { Source } from '../../../src/core/features/search/definitions/reader.ts';
import {
  analyze,
  isTooLarge,
  type Outcome,
} from '../../../src/core/features/search/index/analysis.ts';
import { packedPositions } from '../../../src/core/features/search/index/blocks.ts';
import { documentValue, headOf, KIND } from '../../../src/core/features/search/index/cells.ts';
import {
  NOT_BUILT,
  type Progress,
  progressFor,
} from '../../../src/core/features/search/index/progress.ts';
import { firstPlain, packedFormOf } from '../../../src/core/features/search/index/rebuild.ts';
import { snowball } from '../../../src/stemmers/snowball.ts';
import { bytesOf } from './commands.ts';
import { COMPLETE } from './indexes.ts';
import {
  CATALOG,
  type KeySpace,
  type Model,
  quotaOf,
  SEARCH_RECORD,
  typeOf,
  type Value,
} from './key-space.ts';
import type { HashValue } from './words/hash-value.ts';
import type { DocumentModel } from './words/json.ts';

/** The id of the index, the kind of the cell, and the overhead of every cell. */
const CELL_BYTES = 2 + 1 + 24;
/** Search indexes came with this feature level. */
const LEVEL = 7;

/** Only caches. */
const CATALOGS = new Map<string, SearchCatalog>();
const CATALOGS_MAX = 16;

export function catalogIn(record = ''): SearchCatalog {
  if (CATALOGS.size > CATALOGS_MAX) CATALOGS.clear();
  const catalog = CATALOGS.getOrInsertComputed(record, () => readSearchCatalog(bytesOf(record)));
  return catalog;
}

export const isCovered = ({ prefixes, keyType }: Definition, key: string, value: Value): boolean =>
  typeOf(value) === (keyType === 'HASH' ? 'hash' : JSON_TYPE) &&
  prefixes.some((prefix) => key.startsWith(prefix));

/** The fields whose deadline has passed at `time` are left out. */
export function outcomeOf(
  definition: Definition,
  value: Value,
  time: number,
  level: number,
): Outcome {
  const source: Source = {
    stemmers: snowball,
    seed: '',
    level,
    json: () => bytesOf((value as DocumentModel).text),
    field(name) {
      const { stored, deadlines } = value as HashValue;
      const field = (deadlines.get(name) ?? time) < time ? null : stored.get(name);
      return typeof field === 'string' ? spanOf(bytesOf(field)) : null;
    },
    fields: () => [],
  };
  return analyze(definition, source, UNMETERED).next().value as Outcome;
}

/** Adds the terms that have a list of blocks to `listed`, because each of those counts once. */
function bytesOfKey(key: string, outcome: Outcome, listed: Set<string> | null): number {
  if (outcome === null) return 0;
  if (typeof outcome === 'string') return CELL_BYTES + key.length + outcome.length;
  let bytes = CELL_BYTES + key.length + 4 + (CELL_BYTES + 4 + documentValue(key, outcome).length);
  if (outcome.failure !== null) bytes += CELL_BYTES + key.length + outcome.failure.length;
  for (const [term, value] of outcome.terms) {
    if (listed === null || term[0] === KIND.NUMBER || outcome.leftOut.has(term)) {
      bytes += CELL_BYTES - 1 + term.length + 4 + value.length;
      continue;
    }
    if (!listed.has(term)) bytes += CELL_BYTES + term.length + 8;
    listed.add(term);
    bytes += 2 + packedPositions(value).length;
  }
  return bytes + outcome.vectorBytes;
}

/** How much the group may hold: its quota, and what it holds without evicting or refusing. */
export interface Room {
  readonly usedBytes: number;
  readonly quotaBytes: number;
  readonly targetBytes: number;
}

export class ReferenceSearch {
  readonly #keys: KeySpace;
  /** By the head of an index. A new one has no entry. */
  readonly #progress = new Map<string, Progress>();
  /** By an index, and by the number of attributes with which it holds a key. */
  #outcomes = new WeakMap<Definition, WeakMap<Model, Outcome[]>>();
  /** By the head of an index, the keys that wait since the raise to level 9, with their values and failures then. */
  readonly #waiting = new Map<string, Map<string, { value: Value; failure: string }>>();
  #level: number;
  #bytes = 0;

  constructor(keys: KeySpace, level: number) {
    this.#keys = keys;
    this.#level = level;
  }

  /** Brings the key space's logical bytes up to date. */
  recount(): void {
    const bytes = this.#catalog().indexes.reduce((sum, index) => sum + this.#bytesOf(index), 0);
    this.#keys.logicalBytes += bytes - this.#bytes;
    this.#bytes = bytes;
  }

  /** What the indexes count towards the quota. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The same between requests, when nothing can be undone. It forgets the builds of dropped indexes. */
  settle(level: number): void {
    const { indexes } = this.#catalog();
    const old = firstPlain(this.#catalog());
    const heads = [...indexes, ...(old ? [packedFormOf(old)] : [])].map(headOf);
    for (const head of this.#progress.keys())
      if (!heads.includes(head)) this.#progress.delete(head);
    for (const head of this.#waiting.keys()) if (!heads.includes(head)) this.#waiting.delete(head);
    for (const index of [...indexes, ...(old ? [packedFormOf(old)] : [])]) {
      if (this.#level < SINCE.completeSearches && level >= SINCE.completeSearches)
        this.#listOversized(index);
      if (this.#progress.has(headOf(index)))
        this.#progress.set(headOf(index), this.#progressOf(index));
    }
    if (level !== this.#level) this.#outcomes = new WeakMap();
    this.#level = level;
    this.recount();
  }

  #listOversized(index: Definition): void {
    const waiting = new Map<string, { value: Value; failure: string }>();
    for (const [key, { value }] of this.#keys.databases[0]!) {
      const failure = this.#heldOutcome(index, key, value);
      if (isTooLarge(failure)) waiting.set(key, { value, failure });
    }
    this.#waiting.set(headOf(index), waiting);
  }

  /** Makes the first waiting key a partial document, if the quota has room. False: none waits. */
  waitingStep(): boolean {
    const waiting = [...this.#waiting.values()].find(({ size }) => size > 0);
    if (waiting === undefined) return false;
    waiting.delete([...waiting.keys()].sort()[0]!);
    this.recount();
    return true;
  }

  /** Whether a write that replaces `old` makes an attribute too large, or changes one that is. */
  refuses(key: string, old: Value | null): boolean {
    const value = this.#keys.databases[0]!.get(key)?.value;
    if (this.#level < SINCE.completeSearches || value === undefined || value === old) return false;
    const leftOutIn = (outcome: Outcome) =>
      typeof outcome === 'string' ? undefined : outcome?.leftOut;
    return this.#catalog().indexes.some((index) => {
      if (!isCovered(index, key, value)) return false;
      const now = leftOutIn(this.#outcomeOf(index, value as Model, index.attributes.length)) ?? [];
      return [...now].some(
        ([term, hash]) =>
          old === null || leftOutIn(this.#heldOutcome(index, key, old))?.get(term) !== hash,
      );
    });
  }

  /** What the index has for the key with this value. */
  #heldOutcome(index: Definition, key: string, value: Value): Outcome {
    if (!isCovered(index, key, value)) return null;
    const waiting = this.#waiting.get(headOf(index))?.get(key);
    if (waiting?.value === value) return waiting.failure;
    const { built, passed, ahead } = this.#progressOf(index);
    const count = this.#upperOf(key) < built ? passed : ahead;
    return count === 0 ? null : this.#outcomeOf(index, value as Model, count);
  }

  get isBuilding(): boolean {
    return this.#unbuilt() !== undefined;
  }

  /** What an entry does for the first index of level 7 after the raise. Returns the new record if it replaces it. */
  rebuildStep(expiredPerEntryMax: number, { usedBytes, quotaBytes, targetBytes }: Room) {
    const catalog = this.#catalog();
    const old = firstPlain(catalog);
    if (old === undefined) return null;
    const successor = packedFormOf(old);
    const bytes = this.#progress.has(headOf(successor)) ? this.#bytesOf(successor) : 0;
    const full = quotaBytes - marginOf(quotaBytes);
    const isBuilt = this.#progressOf(successor).built === COMPLETE;
    const growth = bytes - this.#bytesOf(old);
    if (isBuilt && (growth <= 0 || usedBytes + growth <= targetBytes)) {
      const indexes = catalog.indexes.map((it) => (it === old ? successor : it));
      return writeSearchCatalog({ ...catalog, indexes });
    }
    if (!isBuilt && usedBytes + bytes < full) this.buildStep(expiredPerEntryMax, successor);
    else if (usedBytes >= full && bytes > quotaBytes - full)
      this.#progress.set(headOf(successor), NOT_BUILT);
    return null;
  }

  /** What an entry does after its commands, if the quota has room. */
  buildStep(expiredPerEntryMax: number, index = this.#unbuilt()): void {
    if (index === undefined) return;
    const progress = this.#progressOf(index);
    const stored = this.#keys.databases[0]!;
    const left = [...stored.keys()]
      .filter((key) => this.#upperOf(key) >= progress.built)
      .sort((a, b) => this.#keys.compare(a, b));
    let points = 0;
    const next = left.find((key, at) => {
      const isFull = points >= 16 * expiredPerEntryMax;
      if (isFull && this.#upperOf(key) !== this.#upperOf(left[at - 1]!)) return true;
      points += 1 + this.#pointsOf(index, key, stored.get(key)!.value);
      return false;
    });
    const built = next === undefined ? COMPLETE : this.#upperOf(next);
    this.#progress.set(headOf(index), progressFor(index, { ...progress, built }));
    this.recount();
  }

  #unbuilt(): Definition | undefined {
    return this.#catalog().indexes.find((index) => this.#progressOf(index).built < COMPLETE);
  }

  #progressOf(index: Definition): Progress {
    return progressFor(index, this.#progress.get(headOf(index)) ?? NOT_BUILT);
  }

  #bytesOf(index: Definition): number {
    const { passed, ahead } = this.#progressOf(index);
    const isPacked = index.format === FORMAT.PACKED;
    const listed = isPacked ? new Set<string>() : null;
    let bytes = CELL_BYTES + (isPacked || ahead > 0 || passed < index.attributes.length ? 56 : 24);
    for (const [{ value }, { database, key }] of this.#keys.collections) {
      if (database === 0) bytes += bytesOfKey(key, this.#heldOutcome(index, key, value), listed);
    }
    for (const key of this.#waiting.get(headOf(index))?.keys() ?? [])
      bytes += CELL_BYTES + 1 + key.length;
    return bytes;
  }

  #pointsOf(index: Definition, key: string, value: Value): number {
    if (!isCovered(index, key, value)) return 0;
    const { passed, ahead } = this.#progressOf(index);
    const outcome = this.#outcomeOf(index, value as Model, passed);
    const terms = ahead > 0 || typeof outcome === 'string' ? 0 : outcome!.terms.size;
    return 16 + 2 * terms + Math.floor(quotaOf(key, value, LEVEL) / 128);
  }

  #catalog(): SearchCatalog {
    return catalogIn(
      this.#keys.databases[CATALOG]!.get(SEARCH_RECORD)?.value as string | undefined,
    );
  }

  #upperOf(key: string): number {
    return Number(this.#keys.hashOf(key) >> 32n);
  }

  #outcomeOf(index: Definition, value: Model, count: number): Outcome {
    const known = this.#outcomes.getOrInsertComputed(index, () => new WeakMap<Model, Outcome[]>());
    const outcomes = known.getOrInsert(value, []);
    outcomes[count] ??= outcomeOf(
      { ...index, attributes: index.attributes.slice(0, count) },
      value,
      0,
      this.#level,
    );
    return outcomes[count];
  }
}
