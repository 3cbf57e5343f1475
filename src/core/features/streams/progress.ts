/**
 * How many entries a group has read, and how many it has not: its lag.
 *
 * The tree could count them exactly. But programs compare these two fields with the stream's other
 * counters and expect null in the same cases as in Redis, so they follow 7.2.11.
 */
import type { Collection } from '../../commands/collection.ts';
import { type Group, UNKNOWN } from './groups.ts';
import type { Id } from './ids.ts';
import { addedOf, deletedIdOf, firstIdOf, lastIdOf } from './stream.ts';

/** It is valid until the entries change. Making one moves their current cell. */
export class Progress {
  readonly #length: bigint;
  readonly #added: bigint;
  readonly #first: Id;
  readonly #last: Id;
  /** The last id that XDEL removed after the first entry. 0: the entries have no gap. */
  readonly #gap: Id;

  constructor(stream: Collection) {
    const deleted = deletedIdOf(stream);
    this.#length = BigInt(stream.cells.count);
    this.#added = addedOf(stream);
    this.#first = firstIdOf(stream);
    this.#last = lastIdOf(stream);
    this.#gap = this.#length > 0n && deleted >= this.#first ? deleted : 0n;
  }

  /** Moves the group on to the next entry. */
  advance(group: Group, id: Id): void {
    if (this.#isCounting(group)) group.entriesRead = BigInt.asIntN(64, group.entriesRead + 1n);
    else if (this.#added !== 0n) group.entriesRead = this.#positionOf(id);
    group.lastId = id;
  }

  /** How many entries the group has not read yet. Null: that is unknown. */
  lagOf(group: Group): bigint | null {
    if (this.#added === 0n || this.#length === 0n) return 0n;
    const { lastId, entriesRead } = group;
    if (lastId < this.#first && this.#gap === 0n) return this.#length;
    const read = this.#isCounting(group) ? entriesRead : this.#positionOf(lastId);
    return read === UNKNOWN ? null : BigInt.asIntN(64, this.#added - read);
  }

  /** Whether the group has a counter, and no entry was removed that it has yet to pass. */
  #isCounting({ entriesRead, lastId }: Group): boolean {
    return entriesRead !== UNKNOWN && lastId >= this.#first && lastId > this.#gap;
  }

  /** How many entries were ever added up to this id. */
  #positionOf(id: Id): bigint {
    if (id > this.#last) return UNKNOWN;
    if (id === this.#last) return this.#added;
    if (this.#gap !== 0n || id !== this.#first) return UNKNOWN;
    return BigInt.asIntN(64, this.#added - this.#length + 1n);
  }
}
