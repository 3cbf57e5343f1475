/** A hash with the deadlines of its fields, written from docs/internals/formats/collections.md. */

import { SINCE } from '../../../../src/core/capabilities.ts';
import type { Draft } from '../draft.ts';
import { type Model, NEVER } from '../key-space.ts';
import { CELL_OVERHEAD, type Entry, Hashed, SMALL_HASH } from './hashed.ts';
import { modelAt } from './row.ts';

const DEADLINE_BYTES = 8;
const NAME_BYTES_PER_KEY = 1024;

/** It never changes. `draft` is only for what no request changes: the feature level and the hash. */
export class HashValue implements Model {
  readonly type = 'hash';
  /** With the expired fields that no entry has removed yet. */
  readonly stored: Hashed;
  readonly deadlines: ReadonlyMap<string, number>;
  readonly firstDeadline: number;
  readonly lastDeadline: number;
  readonly #draft: Draft;

  constructor(draft: Draft, stored = Hashed.EMPTY, deadlines: HashValue['deadlines'] = new Map()) {
    this.#draft = draft;
    this.stored = stored;
    this.deadlines = deadlines;
    this.firstDeadline = Math.min(...deadlines.values());
    this.lastDeadline = deadlines.size < stored.size ? NEVER : Math.max(...deadlines.values());
  }

  get bytes(): number {
    let { bytes } = this.stored;
    for (const name of this.deadlines.keys()) {
      bytes += 2 * (name.length + DEADLINE_BYTES + CELL_OVERHEAD);
    }
    return bytes;
  }

  get cells(): number {
    return this.stored.size + 2 * this.deadlines.size;
  }

  get overhead(): number {
    return this.stored.overhead + (10 + 6) * this.deadlines.size;
  }

  /** The level may rise while the hash stays as it is. */
  get encoding(): string {
    const { size, hasShortParts } = this.stored;
    const fieldsMax = this.#draft.level >= SINCE.largerSmallHashes ? 512 : 128;
    return size <= fieldsMax && hasShortParts && this.deadlines.size === 0
      ? 'listpack'
      : 'hashtable';
  }

  probes(key: string): string[][] {
    const names = [...this.deadlines.keys()];
    const times = ['HPEXPIRETIME', key, 'FIELDS', `${names.length}`, ...names];
    return names.length === 0 ? [['HGETALL', key]] : [['HGETALL', key], times];
  }

  deadlineOf(name: string): number {
    return this.deadlines.get(name) ?? NEVER;
  }

  with(name: string, value: string, deadline: number): HashValue {
    const small = this.#draft.level >= SINCE.largerSmallHashes ? SMALL_HASH : undefined;
    return this.#next(this.stored.with(this.#draft, name, value, small), name, deadline);
  }

  withDeadline(name: string, deadline: number): HashValue {
    return this.#next(this.stored, name, deadline);
  }

  without(name: string): HashValue {
    return this.#next(this.stored.without(name), name, NEVER);
  }

  /** By (deadline, name), until the fields count as `most` keys. */
  withoutExpired(time: number, most: number): { value: HashValue; count: number } {
    const due = [...this.deadlines].filter(([, deadline]) => deadline < time);
    due.sort(([a, first], [b, second]) => first - second || (a < b ? -1 : 1));
    let value: HashValue = this;
    let count = 0;
    for (const [name] of due) {
      if (count >= most) break;
      value = value.without(name);
      count += 1 + Math.floor(name.length / NAME_BYTES_PER_KEY);
    }
    return { value, count };
  }

  #next(stored: Hashed, name: string, deadline: number): HashValue {
    if (deadline === this.deadlineOf(name))
      return new HashValue(this.#draft, stored, this.deadlines);
    const deadlines = new Map(this.deadlines).set(name, deadline);
    if (deadline === NEVER) deadlines.delete(name);
    return new HashValue(this.#draft, stored, deadlines);
  }
}

/** The hash in a key, as one command sees it. */
export class OpenHash {
  value: HashValue;
  readonly #draft: Draft;
  readonly #key: string;

  constructor(draft: Draft, key: string) {
    this.#draft = draft;
    this.#key = key;
    this.value = modelAt<HashValue>(draft, key, 'hash') ?? new HashValue(draft);
  }

  get entries(): Entry[] {
    return this.value.stored.entries.filter(([name]) => !this.isExpired(name));
  }

  isExpired(name: string): boolean {
    return this.value.deadlineOf(name) < this.#draft.time;
  }

  get(name: string): string | null {
    return this.isExpired(name) ? null : this.value.stored.get(name);
  }

  /** Returns whether the field is new. */
  set(name: string, value: string, isKeepingDeadline = false): boolean {
    const isNew = this.get(name) === null;
    const deadline = isKeepingDeadline && !isNew ? this.value.deadlineOf(name) : NEVER;
    this.value = this.value.with(name, value, deadline);
    return isNew;
  }

  /** Returns whether the field existed. */
  remove(name: string): boolean {
    if (this.get(name) === null) return false;
    this.value = this.value.without(name);
    return true;
  }

  /** Returns false if the deadline has come, which removes the field. Otherwise the field must exist. */
  expire(name: string, deadline: number): boolean {
    if (deadline <= this.#draft.time) return !this.remove(name);
    if (deadline !== NEVER || this.value.deadlines.has(name)) {
      this.value = this.value.withDeadline(name, deadline);
    }
    return true;
  }

  /** Runs `action`, and stores the hash if that has changed it. */
  change<Result>(action: (hash: OpenHash) => Result): Result {
    const before = this.value;
    const result = action(this);
    if (this.value === before) return result;
    if (this.value.lastDeadline >= this.#draft.time) this.#draft.rewrite(this.#key, this.value);
    else this.#draft.remove(this.#key);
    return result;
  }
}
