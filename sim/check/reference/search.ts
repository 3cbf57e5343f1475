/**
 * The search indexes of the reference. It keeps no index: it scans the keys whenever it needs one, and
 * counts what docs/internals/formats/search.md says that their cells take.
 *
 * It shares the parser of definitions and the splitting of a value into terms with the real store. So it
 * checks that an index follows its keys, and not how a text is split. Queries do not use these terms:
 * words/queries.ts answers them from the keys.
 */

import { UNMETERED } from '../../../src/core/budget/meter.ts';
import { spanOf } from '../../../src/core/commands/collection.ts';
import { JSON_TYPE } from '../../../src/core/features/json/document.ts';
import {
  readSearchCatalog,
  type SearchCatalog,
} from '../../../src/core/features/search/definitions/catalog.ts';
import type { Definition } from '../../../src/core/features/search/definitions/definition.ts';
import type { Source } from '../../../src/core/features/search/definitions/reader.ts';
import { analyze, type Outcome } from '../../../src/core/features/search/index/analysis.ts';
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
const TOTALS_BYTES = CELL_BYTES + 24;
/** Search indexes came with this feature level. */
const LEVEL = 7;

/** Only caches. */
const CATALOGS = new Map<string, SearchCatalog>();
const CATALOGS_MAX = 16;

export function catalogIn(record = ''): SearchCatalog {
  if (CATALOGS.size > CATALOGS_MAX) CATALOGS.clear();
  const catalog = CATALOGS.get(record) ?? readSearchCatalog(bytesOf(record));
  CATALOGS.set(record, catalog);
  return catalog;
}

export const isCovered = ({ prefixes, keyType }: Definition, key: string, value: Value): boolean =>
  typeOf(value) === (keyType === 'HASH' ? 'hash' : JSON_TYPE) &&
  prefixes.some((prefix) => key.startsWith(prefix));

/** The fields whose deadline has passed at `time` are left out. */
export function outcomeOf(definition: Definition, value: Value, time: number): Outcome {
  const source: Source = {
    stemmers: snowball,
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

const countedBytes = ({ length }: string): number =>
  length + (length < 128 ? 1 : length < 2 ** 14 ? 2 : 3);

function bytesOfKey(key: string, outcome: Outcome): number {
  if (outcome === null) return 0;
  if (typeof outcome === 'string') return CELL_BYTES + key.length + outcome.length;
  let bytes = CELL_BYTES + key.length + 4 + (CELL_BYTES + 4 + 12 + countedBytes(key));
  for (const [term, value] of outcome.terms) {
    bytes += CELL_BYTES - 1 + term.length + 4 + value.length + countedBytes(term);
  }
  return bytes + outcome.vectorBytes;
}

export class ReferenceSearch {
  readonly #keys: KeySpace;
  /** By the id of an index. A new one has no entry. */
  readonly #built = new Map<number, number>();
  readonly #outcomes = new WeakMap<Definition, WeakMap<Model, Outcome>>();
  #bytes = 0;

  constructor(keys: KeySpace) {
    this.#keys = keys;
  }

  /** Brings the key space's logical bytes up to date. */
  recount(): void {
    const keys = this.#keys;
    let bytes = 0;
    for (const index of this.#indexes()) {
      bytes += TOTALS_BYTES;
      for (const [{ value }, { database, key }] of keys.collections) {
        if (database !== 0 || !isCovered(index, key, value)) continue;
        if (this.#upperOf(key) >= (this.#built.get(index.id) ?? 0)) continue;
        bytes += bytesOfKey(key, this.#outcomeOf(index, value as Model));
      }
    }
    keys.logicalBytes += bytes - this.#bytes;
    this.#bytes = bytes;
  }

  /** What the indexes count towards the quota. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The same between requests, when nothing can be undone. It forgets the builds of dropped indexes. */
  settle(): void {
    const ids = this.#indexes().map(({ id }) => id);
    for (const id of [...this.#built.keys()]) if (!ids.includes(id)) this.#built.delete(id);
    this.recount();
  }

  /** What an entry does after its commands, if the quota has room. */
  buildStep(expiredPerEntryMax: number): void {
    const index = this.#indexes().find(({ id }) => this.#built.get(id) !== COMPLETE);
    if (index === undefined) return;
    const stored = this.#keys.databases[0]!;
    const left = [...stored.keys()]
      .filter((key) => this.#upperOf(key) >= (this.#built.get(index.id) ?? 0))
      .sort((a, b) => this.#keys.compare(a, b));
    let points = 0;
    const next = left.find((key, at) => {
      const isFull = points >= 16 * expiredPerEntryMax;
      if (isFull && this.#upperOf(key) !== this.#upperOf(left[at - 1]!)) return true;
      points += 1 + this.#pointsOf(index, key, stored.get(key)!.value);
      return false;
    });
    this.#built.set(index.id, next === undefined ? COMPLETE : this.#upperOf(next));
    this.recount();
  }

  #pointsOf(index: Definition, key: string, value: Value): number {
    if (!isCovered(index, key, value)) return 0;
    const outcome = this.#outcomeOf(index, value as Model);
    const terms = typeof outcome === 'string' ? 0 : outcome!.terms.size;
    return 16 + 2 * terms + Math.floor(quotaOf(key, value, LEVEL) / 128);
  }

  #indexes(): readonly Definition[] {
    const record = this.#keys.databases[CATALOG]!.get(SEARCH_RECORD);
    return record === undefined ? [] : catalogIn(record.value as string).indexes;
  }

  #upperOf(key: string): number {
    return Number(this.#keys.hashOf(key) >> 32n);
  }

  #outcomeOf(index: Definition, value: Model): Outcome {
    const known = this.#outcomes.get(index) ?? new WeakMap<Model, Outcome>();
    this.#outcomes.set(index, known);
    if (!known.has(value)) known.set(value, outcomeOf(index, value, 0));
    return known.get(value)!;
  }
}
