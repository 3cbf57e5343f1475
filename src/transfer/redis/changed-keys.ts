/**
 * The keys of a followed Redis that are still to be compared with their copies (key-comparer.ts).
 *
 * 1. A change is noted before the cluster gets it. So a key that was taken and is not stale has had no
 *    change since, up to the position that the cluster has stored.
 * 2. A command that states its whole result, as SET does, means the same in every server. It makes a
 *    reading stale, but needs no comparison of its own.
 * 3. Too many keys are forgotten, and a scan of all keys takes their place.
 */
import { hasFlag, SPANS_KEYS } from '../../core/commands/row.ts';
import { isFlush } from '../follow/command-stream.ts';
import type { Unit } from '../follow/units.ts';
import { keyWordsOf } from '../replayed/effects.ts';
import { type Change, statesItsResult, targetDatabaseOf } from '../replayed/stream-words.ts';

/** A key that changes more often would seldom be equal on both sides, so it waits. */
const QUIET_MS = 100;
const BYTES_MAX = 64 * 1024 * 1024;
/** What a waiting key takes beside its name. */
const ENTRY_BYTES = 96;

/** A name is this prefix of a master's database, and then the key with one character for each byte. */
export const prefixOf = (source: string, database: number): string => `${source} ${database} `;

export class ChangedKeys {
  needsScan = true;
  /** How each key differs that could not be repaired. It is compared again when it changes. */
  readonly differing = new Map<string, string>();
  /** When each waiting key has last changed, by `performance.now()`. */
  readonly #waiting = new Map<string, number>();
  readonly #taken = new Set<string>();
  readonly #stale = new Set<string>();
  #bytes = 0;

  get count(): number {
    return this.#waiting.size + this.#taken.size;
  }

  get isHalfFull(): boolean {
    return 2 * this.#bytes > BYTES_MAX;
  }

  /** Passes the units of a master on, and notes their keys. */
  *noting(source: string, units: Iterable<Unit>): Generator<Unit> {
    const now = performance.now();
    for (const unit of units) {
      for (const change of unit.changes) this.#note(source, change, now);
      yield unit;
    }
  }

  add(name: string, changedAt = -QUIET_MS): void {
    if (!this.#waiting.has(name)) this.#bytes += name.length + ENTRY_BYTES;
    this.#waiting.set(name, changedAt);
    if (this.#bytes <= BYTES_MAX) return;
    this.#waiting.clear();
    [this.#bytes, this.needsScan] = [0, true];
  }

  /** Returns keys that are quiet. They count as taken until `release`. */
  take(most: number): string[] {
    const latest = performance.now() - QUIET_MS;
    for (const [name, changedAt] of this.#waiting) {
      if (this.#taken.size === most) break;
      if (changedAt > latest) continue;
      this.#waiting.delete(name);
      this.#bytes -= name.length + ENTRY_BYTES;
      this.#taken.add(name);
    }
    return [...this.#taken];
  }

  /** Whether a key has changed since it was taken. */
  isStale(name: string): boolean {
    return this.#stale.has(name);
  }

  /** Ends a round. The keys in `open` wait again. */
  release(open: Iterable<string>): void {
    for (const name of open) if (!this.#waiting.has(name)) this.add(name, performance.now());
    this.#taken.clear();
    this.#stale.clear();
  }

  #note(source: string, change: Change, now: number): void {
    const { command, args, database } = change;
    if (hasFlag(command, SPANS_KEYS)) {
      // SWAPDB and FT.DROPINDEX with DD change keys that they do not name.
      this.needsScan ||= !isFlush(change) && args.count > 2;
      for (const name of [...this.#taken, ...this.differing.keys()]) this.#touch(name, now);
      return;
    }
    const isCertain = statesItsResult(command);
    if (isCertain && this.#taken.size + this.differing.size === 0) return;
    const target = targetDatabaseOf(change);
    for (const word of keyWordsOf(change)) {
      for (const index of target === database ? [database] : [database, target]) {
        const name = prefixOf(source, index) + args.text(word);
        this.#touch(name, now);
        if (!isCertain) this.add(name, now);
      }
    }
  }

  #touch(name: string, now: number): void {
    if (this.#taken.has(name)) this.#stale.add(name);
    if (this.differing.delete(name)) this.add(name, now);
  }
}
