/**
 * One shared pass over a leader's history, for many watchers that need a backfill (ADR 0037).
 *
 * It fetches the changed keys under the watchers' common prefix, without values. Each watcher gets a
 * trail of revisions, and its backfill then asks only for those. If the pass fails, the trails end
 * there, and each backfill reads on by itself.
 */
import { type Budget, WORK } from '../../core/budget/budget.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { RespReader, type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import { PREFIX_BYTES_MAX } from '../../core/protocol/resp/watching.ts';
import { type Named, NameIndex } from './name-index.ts';
import { OUTCOME, type Pages } from './pages.ts';
import { placesMaxOf, Trail } from './trail.ts';
import type { WatchView } from './view.ts';
import type { Watcher } from './watcher.ts';

interface Query extends Named {
  readonly watcher: Watcher;
  readonly trail: Trail;
  /** The watcher has had its changes through this revision, or has them in its trail. */
  through: number;
}

export class RemoteSearch {
  readonly group: number;
  readonly #database: number;
  /** The queries whose trails have room. */
  readonly #queries = new Set<Query>();
  readonly #index: NameIndex<Query>;
  readonly #release: (watcher: Watcher, trail: Trail) => void;
  #prefix: Uint8Array | null = null;
  /** The pages so far have all changes through this revision. */
  #after = Number.POSITIVE_INFINITY;
  /** The events that are in no trail yet, the newest first. */
  #events: RespReply[] = [];

  constructor(
    { group, database, seed }: { group: number; database: number; seed: number },
    release: (watcher: Watcher, trail: Trail) => void,
  ) {
    this.group = group;
    this.#database = database;
    this.#index = new NameIndex(seed);
    this.#release = release;
  }

  /** Call it only before the first step. */
  add(watcher: Watcher): void {
    const { request, revisions } = watcher;
    const [name, through] = [latin1Bytes(request.name), revisions[this.group]!];
    const query = { watcher, name, isPrefix: request.isPrefix, through, trail: new Trail() };
    const prefix = this.#prefix ?? name.subarray(0, PREFIX_BYTES_MAX);
    const shared = prefix.findIndex((byte, at) => byte !== name[at]);
    this.#prefix = shared < 0 ? prefix : prefix.subarray(0, shared);
    this.#after = Math.min(this.#after, through);
    this.#queries.add(query);
    this.#index.add(query);
  }

  /** Returns true once it has released all its watchers. */
  step(node: WatchView, pages: Pages, budget: Budget): boolean {
    const isAlive = this.#events.length > 0 || this.#takePage(node, pages);
    const placesMax = placesMaxOf(node.watch.watchers.all.size);
    while (this.#events.length > 0) {
      if (budget.isSpent) return false;
      budget.spent += this.#note(this.#events.pop()!, placesMax);
    }
    const name = latin1(this.#prefix!);
    const keys = { database: this.#database, name, isPrefix: true, hasValues: false };
    const wantsMore = isAlive && this.#after < pages.through && this.#queries.size > 0;
    if (wantsMore && pages.ask(node, keys, this.#after)) return false;
    for (const query of this.#queries) this.#finish(query, this.#after);
    return true;
  }

  /** Returns false if the pass has failed. */
  #takePage(node: WatchView, pages: Pages): boolean {
    const page = pages.take(node);
    if (page === null || typeof page === 'string') return page === null;
    this.#events = new RespReader().receive(page.bytes).reverse();
    if (page.outcome === OUTCOME.DONE) this.#after = pages.through;
    else if (page.count > 0 && !pages.isInsideRevision) this.#after = page.revision;
    return true;
  }

  /** Adds the event to its watchers' trails. Returns the work. */
  #note({ items }: RespReply, placesMax: number): number {
    const [revision, bytes] = [Number(textOf(items[1]!)), items[2]!.value!];
    const visit = (query: Query): void => {
      if (revision <= query.through) return;
      query.through = revision;
      query.trail.add(revision, 0);
      if (query.trail.size < placesMax) return;
      this.#index.remove(query);
      this.#finish(query, revision);
    };
    if (textOf(items[0]!) !== 'flush') {
      return WORK.KEY + this.#index.find({ bytes, keyAt: 0, keyBytes: bytes.length }, visit);
    }
    this.#queries.forEach(visit);
    return WORK.KEY + this.#queries.size * WORK.CELL;
  }

  #finish(query: Query, through: number): void {
    query.trail.end.position = through + 1;
    this.#queries.delete(query);
    this.#release(query.watcher, query.trail);
  }
}
