/**
 * Compares what a watcher gets with the reference store's journal.
 *
 * 1. Each cursor is at or after the last, and was committed.
 * 2. Between two cursors lie exactly the events that it got: every change of its keys, once, in
 *    order, and each revision whole.
 * 3. `start` without a cursor, and `synced`, cover all that its keys' groups had committed when they
 *    were asked for.
 */
import { latin1, latin1Bytes } from '../../src/core/commands/arguments.ts';
import type { Change, ChangeEvent } from '../../src/core/protocol/resp/watch-pushes.ts';
import { readCursor, type Scope } from '../../src/core/protocol/resp/watching.ts';
import type { Ring } from '../../src/core/router/ring.ts';
import { violate } from './online/violate.ts';
import type { Journal, Noted } from './reference/journal.ts';
import { typeOf } from './reference/key-space.ts';

const VALUE_BYTES_MAX = 4096;

export const revisionsOf = (cursor: string): readonly number[] => readCursor(cursor)!.revisions;

const shown = ({ kind, key, type, value }: ChangeEvent): string =>
  `${kind} ${latin1(key)} ${type} ${value === null ? null : `"${latin1(value)}"`}`;

export class WatchCheck {
  /** Null before the first `start`. */
  cursor: string | null = null;
  readonly scope: Scope & { readonly hasValues: boolean };
  /** By group. */
  readonly #journals: readonly Journal[];
  readonly #ring: Ring;

  constructor(journals: readonly Journal[], scope: WatchCheck['scope'], ring: Ring) {
    this.#journals = journals;
    this.#ring = ring;
    this.scope = scope;
  }

  committed(): number[] {
    return this.#journals.map(({ revision }) => revision);
  }

  /** `asked`: what was committed when WATCH was sent. */
  start(cursor: string, asked: readonly number[]): void {
    if (this.cursor === null) this.#expectCovered(cursor, asked);
    else if (cursor !== this.cursor) this.#fail(`starts at ${cursor}`);
    this.cursor = cursor;
  }

  synced(cursor: string, asked: readonly number[]): void {
    this.#expectCovered(cursor, asked);
    this.progress(cursor);
  }

  progress(cursor: string): void {
    this.#pass(revisionsOf(cursor));
    this.cursor = cursor;
  }

  change({ cursor, group, revision, events }: Change): void {
    this.#pass(revisionsOf(cursor).with(group, revision - 1));
    const journal = this.#journals[group]!;
    const isFlush = events[0]!.kind === 'flush';
    if (isFlush && journal.hasSurvivor(revision, this.scope.database)) {
      this.#fail(`gets a flush at revision ${revision}, which has left keys`);
    }
    const expected = this.#changesOf(journal, revision).flatMap((it) =>
      this.#eventsOf(it, isFlush),
    );
    const got = events.slice(Number(isFlush)).map(shown);
    const isPutFirst = events.some(
      (event, at) => event.kind === 'expire' && at > 0 && isPutOf(events[at - 1]!, event),
    );
    if (isPutFirst || `${got.sort()}` !== `${expected.sort()}`) {
      const [left, right] = [got, expected].map((list) => `${list}`.slice(0, 200));
      this.#fail(`gets [${left}] at revision ${revision} of group ${group}, and not [${right}]`);
    }
    this.cursor = cursor;
  }

  /** Moves on to these revisions, without an event. */
  #pass(revisions: readonly number[]): void {
    if (this.cursor === null) this.#fail('gets a push before its start');
    for (const [group, from] of revisionsOf(this.cursor).entries()) {
      const journal = this.#journals[group]!;
      const to = revisions[group]!;
      if (to < from || to > journal.revision) this.#fail(`moves to ${to} in group ${group}`);
      for (let revision = from + 1; revision <= to; revision++) {
        const [missed] = this.#changesOf(journal, revision);
        if (missed === undefined) continue;
        this.#fail(`misses ${missed.key.slice(0, 40)} at revision ${revision} of group ${group}`);
      }
    }
  }

  #expectCovered(cursor: string, asked: readonly number[]): void {
    const isCovered = (revision: number, group: number): boolean =>
      revision >= asked[group]! || !this.#mayHaveKeys(group);
    if (revisionsOf(cursor).every(isCovered)) return;
    this.#fail(`gets ${cursor}, though ${asked} was committed when it asked`);
  }

  #mayHaveKeys(group: number): boolean {
    const name = latin1Bytes(this.scope.name);
    if (this.scope.isPrefix && this.#ring.groupOfPrefix(name) === null) return group > 0;
    return group === this.#ring.ownerOf(name, 0, name.length);
  }

  #changesOf(journal: Journal, revision: number): Noted[] {
    const { database, name, isPrefix } = this.scope;
    const changes = journal.changesOf(revision, database);
    return changes.filter(({ key }) => (isPrefix ? key.startsWith(name) : key === name));
  }

  /** A flush stands for all removals. */
  #eventsOf({ key, stored, wasExpired }: Noted, isFlush: boolean): string[] {
    const removal = isFlush ? [] : [`${wasExpired ? 'expire' : 'delete'} ${key} null null`];
    if (stored === null) return removal;
    const { value } = stored;
    const isShown =
      typeof value === 'string' && value.length <= VALUE_BYTES_MAX && !stored.blockBytes;
    const text = isShown && this.scope.hasValues ? `"${value}"` : null;
    return [...(wasExpired ? removal : []), `put ${key} ${typeOf(value)} ${text}`];
  }

  #fail(what: string): never {
    const { database, name, isPrefix } = this.scope;
    const keys = `${name}${isPrefix ? '*' : ''} in database ${database}`;
    violate('watch', `a watcher of ${keys} at ${this.cursor} ${what}`);
  }
}

const isPutOf = (put: ChangeEvent, { key }: ChangeEvent): boolean =>
  put.kind === 'put' && latin1(put.key) === latin1(key);
