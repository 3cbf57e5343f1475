/**
 * Tells the target every second that its importer runs, and how far it is behind (ADR 0076).
 *
 * The importer starts the heartbeat only once it has closed the target. An importer that fails at
 * every start, or that names another source, must look dead.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { SOURCE_NAME_BYTES_MAX } from '../../core/features/follow/public.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import type { Progress } from '../../terminal/progress.ts';
import { isPassing, notesOn } from '../failure.ts';
import { type Fence, isRefusal } from './fence.ts';

const EVERY_MS = 1000;
/** If a report has waited for longer, an outage is the target's own. */
const ANSWER_MS_MAX = 5000;

export class Heartbeat {
  readonly #fence: Fence;
  readonly #source: string;
  readonly #note: (topic: string, text: string) => void;
  readonly #stopping = new AbortController();
  #running: Promise<void> | null = null;
  #isSourceUp = true;
  /** When the target was last current, and when it last stored a report, both by `performance.now()`. */
  #currentAt: number | null = null;
  #storedAt = 0;

  constructor(fence: Fence, source: string, progress: Progress) {
    this.#fence = fence;
    this.#source = source;
    this.#note = notesOn(progress);
  }

  /** Starts the reports. Call it when an attempt has reached both sides. */
  start(): void {
    this.#isSourceUp = true;
    this.#running ??= this.#run(this.#stopping.signal);
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** The target has all that the source had at `currentAt`, which is null if no such time is known. */
  update(isSourceUp: boolean, currentAt: number | null): void {
    this.#isSourceUp = isSourceUp;
    this.#currentAt = currentAt ?? this.#currentAt;
  }

  noteOutage(): void {
    if (performance.now() - this.#storedAt < ANSWER_MS_MAX) this.#isSourceUp = false;
  }

  /** A report that fails is no reason to stop following. */
  async #run(signal: AbortSignal): Promise<void> {
    for (; !signal.aborted; await sleep(EVERY_MS, null, { ref: false })) {
      await this.#report().catch((error) => {
        if (signal.aborted || isPassing(error) || isRefusal(error, 'OTHER_ATTEMPT')) return;
        const text = `${this.#fence.name} cannot show its lag behind ${this.#source}`;
        this.#note('', `${text}. That needs the right to run FOLLOW REPORT`);
      });
    }
  }

  async #report(): Promise<void> {
    const lagMs = this.#currentAt === null ? -1 : Math.ceil(performance.now() - this.#currentAt);
    const source = Buffer.from(this.#source).subarray(0, SOURCE_NAME_BYTES_MAX);
    const facts = [source, `${Number(this.#isSourceUp)}`, `${lagMs}`];
    await this.#fence.demand(['FOLLOW', 'REPORT', `${CATALOG_GROUP}`, ...facts]);
    this.#storedAt = performance.now();
  }
}
