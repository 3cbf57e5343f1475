/**
 * Tells watchers their progress: "you have had all events through this revision".
 *
 * 1. Progress is the revision before the front. Only watchers that are current get it (watchers.ts).
 * 2. Progress that a stream has asked for holds for all its watchers, so it waits for the last.
 * 3. Progress is never below a start that a client has named. The client would resume too early.
 */
import { type Budget, WORK } from '../../core/budget/budget.ts';
import type { Etcd } from './state.ts';
import { NO_WATCH, WatchStream } from './watch-streams.ts';
import type { Watcher } from './watchers.ts';

const PERIOD_MS = 5000;
const NO_EVENTS: readonly Uint8Array[] = [];

export class Progress {
  /** The streams that have requested their progress, and wait for it. */
  readonly asking = new Set<WatchStream>();
  periodAt = 0;
  /** The watchers that have yet to get this period's progress notification. */
  #untold: Iterator<Watcher> | null = null;

  get hasWork(): boolean {
    return this.#untold !== null;
  }

  /** Sends requested and periodic progress. Call it while the front is settled. */
  tell({ watchers }: Etcd, now: number, budget: Budget): void {
    const through = watchers.front.revision - 1;
    for (const stream of this.asking) {
      if (stream.watches.size === 0) this.asking.delete(stream);
      else if (mayTell(stream, through)) {
        this.asking.delete(stream);
        stream.sendEvents(NO_WATCH, through, NO_EVENTS);
      }
    }
    if (now >= this.periodAt) {
      this.periodAt = now + PERIOD_MS;
      this.#untold ??= watchers.all.values();
    }
    while (this.#untold !== null && !budget.isSpent) {
      const { done, value: watcher } = this.#untold.next();
      if (done === true) this.#untold = null;
      else tellPeriodic(watcher, through);
      budget.spent += 2 * WORK.KEY;
    }
  }
}

function mayTell(stream: WatchStream, through: number): boolean {
  if (stream.behind > 0 || through < stream.askedRevision || !stream.isWritable) return false;
  for (const watch of stream.early) {
    if (through < watch.namedStart) return false;
    stream.early.delete(watch);
  }
  return true;
}

function tellPeriodic({ outlet, options: { id }, cursor }: Watcher, through: number): void {
  if (!(outlet instanceof WatchStream)) return;
  const watch = outlet.watches.get(id)!;
  const isDue = watch.wantsProgress && watch.isQuiet && through >= watch.namedStart;
  watch.isQuiet = true;
  if (isDue && cursor === null && outlet.isWritable) outlet.sendEvents(id, through, NO_EVENTS);
}
