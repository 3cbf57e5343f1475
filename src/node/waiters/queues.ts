/** The waiters of each key in arrival order, and which keys have changed. */
import { equalRanges } from '../../base/copy.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import { type Span, spanOf, TYPE } from '../../core/commands/collection.ts';
import { CHANGE, type ChangeLane } from '../../core/engine/change-lane.ts';
import { GROUPS_MAX } from '../../core/settings.ts';
import type { Route } from '../route.ts';
import type { Waiter } from './waiter.ts';

const BUCKETS = 4096;
const HASHED_BYTES_MAX = 32;

export interface Queue {
  readonly route: Route;
  readonly database: number;
  readonly key: Uint8Array;
  /** The waiters for this key, oldest first. Each has this queue among its `queues`. */
  readonly waiters: Set<Waiter>;
  /** The number of those waiters that wait for a stream. */
  readers: number;
  /**
   * What answered attempts took and this replica still shows: by consumer group, or under '' for
   * pops. It is empty once they are applied.
   */
  readonly unapplied: Map<string, number>;
  /** The elements that the leader has just reported. This replica may not show them yet. */
  reported: number;
  reportedType: number;
  /** 'again': the key has changed since the unanswered look began (wake.ts). */
  look: 'none' | 'open' | 'again';
}

const nameOf = (database: number, key: Uint8Array): string =>
  String.fromCharCode(database) + latin1(key);

function bucketOf({ source, at, bytes }: Span): number {
  let hash = bytes;
  for (let n = Math.max(0, bytes - HASHED_BYTES_MAX); n < bytes; n++) {
    hash = (hash * 31 + source[at + n]!) & (BUCKETS - 1);
  }
  return hash;
}

export class Queues {
  /** The queues whose keys may have something for a waiter. */
  readonly changed = new Set<Queue>();
  /** A queue is here while it has waiters or unapplied attempts. */
  readonly byName = new Map<string, Queue>();
  /** Counts the queues by a cheap hash, so that a change of another key rarely costs a lookup. */
  readonly #buckets = new Uint32Array(BUCKETS);
  readonly #countOf = new Uint32Array(GROUPS_MAX);
  /** The queue that was found last. A busy queue is found without building its name. */
  #last: Queue | null = null;

  countIn(group: number): number {
    return this.#countOf[group]!;
  }

  get size(): number {
    return this.byName.size;
  }

  find(database: number, key: Span): Queue | null {
    const { source, at, bytes } = key;
    const last = this.#last;
    const isLike = last !== null && last.database === database && last.key.length === bytes;
    if (isLike && equalRanges(last.key, 0, source, at, bytes)) return last;
    if (this.#buckets[bucketOf(key)] === 0) return null;
    this.#last = this.byName.get(nameOf(database, source.subarray(at, at + bytes))) ?? null;
    return this.#last;
  }

  join(waiter: Waiter, route: Route, key: Span): Queue {
    const queue = this.find(waiter.database, key) ?? this.#add(waiter.database, route, key);
    if (queue.waiters.has(waiter)) return queue;
    queue.waiters.add(waiter);
    if (waiter.wait.type === TYPE.STREAM) queue.readers++;
    return queue;
  }

  leave(waiter: Waiter): void {
    for (const queue of waiter.queues) {
      if (!queue.waiters.delete(waiter)) continue;
      if (waiter.wait.type === TYPE.STREAM) queue.readers--;
      this.#dropIfUnused(queue);
    }
  }

  mark(queue: Queue): void {
    if (queue.waiters.size > 0) this.changed.add(queue);
  }

  markAll(): void {
    for (const queue of this.byName.values()) this.mark(queue);
  }

  /** A positive count is only for a queue that has waiters. */
  addUnapplied(queue: Queue, consumers: string, count: number): void {
    const sum = (queue.unapplied.get(consumers) ?? 0) + count;
    if (sum > 0) queue.unapplied.set(consumers, sum);
    else queue.unapplied.delete(consumers);
    this.#dropIfUnused(queue);
  }

  takeChanges(lane: ChangeLane): void {
    let isFlushed = false;
    for (let row = 0; row < lane.count; row++) {
      if (lane.kind[row] === CHANGE.FLUSH) isFlushed = true;
      else this.takeChange(lane.kind[row]!, lane.database[row]!, lane.key(row));
    }
    if (isFlushed) this.markAll();
  }

  readonly takeChange = (kind: number, database: number, key: Uint8Array): void => {
    if (kind === CHANGE.FLUSH) this.markAll();
    const queue = this.find(database, spanOf(key));
    if (queue !== null) this.mark(queue);
  };

  #add(database: number, route: Route, span: Span): Queue {
    const key = span.source.slice(span.at, span.at + span.bytes);
    const queue: Queue = {
      route,
      database,
      key,
      waiters: new Set(),
      readers: 0,
      unapplied: new Map(),
      reported: 0,
      reportedType: TYPE.LIST,
      look: 'none',
    };
    this.byName.set(nameOf(database, key), queue);
    this.#buckets[bucketOf(span)]!++;
    this.#countOf[route.id]!++;
    return queue;
  }

  #dropIfUnused(queue: Queue): void {
    if (queue.waiters.size + queue.unapplied.size > 0) return;
    this.byName.delete(nameOf(queue.database, queue.key));
    if (this.#last === queue) this.#last = null;
    this.#buckets[bucketOf(spanOf(queue.key))]!--;
    this.#countOf[queue.route.id]!--;
    this.changed.delete(queue);
  }
}
