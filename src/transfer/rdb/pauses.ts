import type { Job } from '../../core/budget/job.ts';
import type { Meter } from '../../core/budget/meter.ts';

/** A job pauses after this much work, which bounds the output that waits for its caller. */
const WORK_PER_STEP = 1024 * 1024;

/** The meter for the codec's jobs in a tool. */
export class Pauses implements Meter {
  #work = 0;

  get isDue(): boolean {
    return this.#work >= WORK_PER_STEP;
  }

  spend(work: number): void {
    this.#work += work;
  }

  /** Runs the job until it pauses or ends. */
  advance<Result>(job: Job<Result>): IteratorResult<void, Result> {
    this.#work = 0;
    return job.next();
  }
}
