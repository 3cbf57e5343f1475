/**
 * The cursors of FT.AGGREGATE (ADR 0120). A cursor is the unread rest of a whole result, which the
 * node keeps that the client has asked.
 *
 * 1. The result is of one moment. Later writes, a dropped index and a new leader do not change it.
 * 2. Any connection of the same user to this node can read on, unless that user's rights have changed.
 * 3. Ids are random, so another node or a later process never takes one for a cursor of its own.
 * 4. A cursor is refused at a limit, and never replaces another. Only idle ones are dropped.
 */
import { equalBytes } from '../../../base/bytes.ts';
import type { User } from '../../access/users.ts';
import type { CursorOptions } from '../../commands/row.ts';

/** The limits of one node. One user may take half of each. */
export const CURSORS_MAX = 2048;
export const CURSOR_BYTES_MAX = 128 * 1024 * 1024;

export interface Cursor extends CursorOptions {
  readonly user: User;
  readonly isResp3: boolean;
  /** All rows after the first page, encoded. Those from `at` on are unread. */
  readonly rows: Uint8Array;
  at: number;
  unread: number;
  /** What each page reports as the number of results. */
  readonly total: number;
  usedAt: number;
}

const isSameUser = (left: User, right: User): boolean =>
  left.name === right.name && left.created === right.created;

export class Cursors {
  readonly #open = new Map<number, Cursor>();

  /** Whether this user may open one more cursor with so many bytes. */
  hasRoom(user: User, bytes: number): boolean {
    const fits = (cursors: readonly Cursor[], share: number): boolean =>
      cursors.length < share * CURSORS_MAX &&
      cursors.reduce((sum, { rows }) => sum + rows.length, bytes) <= share * CURSOR_BYTES_MAX;
    const all = [...this.#open.values()];
    const own = all.filter((cursor) => isSameUser(cursor.user, user));
    return fits(all, 1) && fits(own, 1 / 2);
  }

  /** Returns its id, which has 53 bits at most, so that JavaScript's clients can hold it. */
  add(cursor: Cursor, randomWord: () => number): number {
    let id = 0;
    while (id === 0 || this.#open.has(id))
      id = (randomWord() >>> 11) * 2 ** 32 + (randomWord() >>> 0);
    this.#open.set(id, cursor);
    return id;
  }

  /** Null: there is none that this user may read. */
  find(id: number, user: User, now: number): Cursor | null {
    const cursor = this.#open.get(id);
    if (cursor === undefined || !isSameUser(cursor.user, user)) return null;
    const hasSameRights = equalBytes(cursor.user.encodedRights, user.encodedRights);
    if (hasSameRights && now - cursor.usedAt <= cursor.idleMs) return cursor;
    this.remove(id);
    return null;
  }

  remove(id: number): void {
    this.#open.delete(id);
  }

  expire(now: number): void {
    if (this.#open.size === 0) return;
    for (const [id, { usedAt, idleMs }] of this.#open) if (now - usedAt > idleMs) this.remove(id);
  }
}
