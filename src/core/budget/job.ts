/**
 * Work that can pause. A job counts its work on a meter, and has `if (meter.isDue) yield;` in each
 * loop. Its caller may resume it in a later turn, or drop it.
 */
export type Job<Result = void> = Generator<void, Result, void>;

/** Runs a job to its end, where nothing can pause. */
export function complete<Result>(job: Job<Result>): Result {
  for (;;) {
    const step = job.next();
    if (step.done === true) return step.value;
  }
}
