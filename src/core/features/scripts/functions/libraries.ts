/** A group's libraries, as a running command sees and changes them. */
import { equalBytes } from '../../../../base/bytes.ts';
import { WORK } from '../../../budget/budget.ts';
import type { Job } from '../../../budget/job.ts';
import type { KeySpace, StringKey } from '../../../commands/key-space.ts';
import { KEY_OVERHEAD_BYTES } from '../../../types.ts';
import {
  encodeFunction,
  encodeList,
  functionKey,
  LIBRARIES_RECORD,
  type Listed,
  libraryKey,
  listedOf,
  readFunction,
  readLibrary,
  readList,
  type StoredLibrary,
} from './records.ts';

export const LIBRARIES_MAX = 1000;
/** All of them fit into one word, as FUNCTION RESTORE needs. */
export const LIBRARIES_BYTES_MAX = 8 * 1024 * 1024;

export const NO_ROOM =
  'OOM The libraries would exceed 8 MiB or number over 1,000. Use FUNCTION DELETE first.';

/** The work of parsing one byte of a record. */
export const PARSE_WORK = 8;

export class Libraries {
  readonly list: Map<string, Listed>;
  /** What the changes have added to the group's logical bytes. */
  addedBytes = 0;
  readonly #keys: KeySpace;

  constructor(keys: KeySpace) {
    this.#keys = keys;
    const record = keys.bytes(this.#find(LIBRARIES_RECORD));
    keys.spend(PARSE_WORK * record.length);
    this.list = readList(record);
  }

  /** In order. */
  get names(): string[] {
    return [...this.list.keys()].sort();
  }

  /** This one and the next need a library that exists. */
  recordOf(name: string): Uint8Array {
    return this.#keys.bytes(this.#find(libraryKey(name)));
  }

  read(name: string): StoredLibrary {
    const record = this.recordOf(name);
    this.#keys.spend(PARSE_WORK * record.length);
    return readLibrary(record)!;
  }

  /**
   * Puts `added` in place of the libraries in `removed`, which exist and include those of the same
   * names. Returns the error that leaves all as it was, or null.
   */
  *exchange(removed: readonly string[], added: readonly StoredLibrary[]): Job<string | null> {
    const leaving = new Set(removed);
    const fault = (yield* this.#conflictOf(leaving, added)) ?? this.#excessOf(leaving, added);
    if (fault !== null) return fault;
    const kept = new Set<string>();
    for (const { name, record } of added) {
      if (leaving.has(name) && equalBytes(this.recordOf(name), record)) kept.add(name);
      this.#keys.spend(record.length);
      if (this.#keys.isDue) yield;
    }
    if (kept.size === removed.length && kept.size === added.length) return null;
    for (const name of removed) if (!kept.has(name)) yield* this.#remove(name);
    for (const library of added) if (!kept.has(library.name)) yield* this.#add(library);
    // It stays when it is empty, because its revision orders the changes.
    this.#write(LIBRARIES_RECORD, encodeList(this.list));
    return null;
  }

  *#conflictOf(leaving: ReadonlySet<string>, added: readonly StoredLibrary[]): Job<string | null> {
    const seen = new Set<string>();
    for (const { functions } of added) {
      for (const { name } of functions) {
        const key = this.#find(functionKey(name));
        const isTaken = key.exists && !leaving.has(readFunction(this.#keys.bytes(key)).library);
        if (isTaken || seen.has(name.toLowerCase())) return `ERR Function ${name} already exists`;
        seen.add(name.toLowerCase());
        if (this.#keys.isDue) yield;
      }
    }
    return null;
  }

  #excessOf(leaving: ReadonlySet<string>, added: readonly StoredLibrary[]): string | null {
    const staying = [...this.list].filter(([name]) => !leaving.has(name));
    const after = [...staying.map(([, listed]) => listed), ...added.map(listedOf)];
    const bytes = after.reduce((sum, { size }) => sum + size, 0);
    return after.length > LIBRARIES_MAX || bytes > LIBRARIES_BYTES_MAX ? NO_ROOM : null;
  }

  *#remove(name: string): Job {
    for (const known of this.read(name).functions) {
      this.#write(functionKey(known.name), null);
      if (this.#keys.isDue) yield;
    }
    this.#write(libraryKey(name), null);
    this.list.delete(name);
  }

  *#add(library: StoredLibrary): Job {
    for (const known of library.functions) {
      this.#write(functionKey(known.name), encodeFunction(known, library.name));
      if (this.#keys.isDue) yield;
    }
    this.#write(libraryKey(library.name), library.record);
    this.list.set(library.name, listedOf(library));
  }

  #find(name: Uint8Array): StringKey {
    this.#keys.spend(2 * WORK.KEY);
    return this.#keys.catalog(name);
  }

  #write(name: Uint8Array, value: Uint8Array | null): void {
    const keys = this.#keys;
    const key = this.#find(name);
    const size = (): number =>
      key.exists ? name.length + keys.length(key) + KEY_OVERHEAD_BYTES : 0;
    this.addedBytes -= size();
    if (value === null) keys.remove(key);
    else keys.replace(key, value);
    this.addedBytes += size();
  }
}
