/**
 * The seed and the length of a fuzz test.
 *
 * By default a test has a fixed seed and a fixed number of runs. With APEX_TEST_SECONDS it draws a
 * new seed, and goes on after those runs until its share of that time has passed. APEX_TEST_SEED
 * sets the seed in both cases.
 */
import { randomInt } from 'node:crypto';
import { onTestFailed } from 'vitest';

interface Plan {
  readonly seed: number;
  readonly runs: number;
  /** The part of APEX_TEST_SECONDS that this test takes, so that its whole check takes that long. */
  readonly share: number;
}

/** A test makes it, and its time starts then. If the test fails, the seed is printed. */
export class Search {
  readonly seed: number;
  /** How many runs have started. */
  count = 0;
  readonly #runsMin: number;
  readonly #endsAt: number;

  constructor({ seed, runs, share }: Plan) {
    const seconds = numberIn('APEX_TEST_SECONDS');
    this.seed = numberIn('APEX_TEST_SEED') ?? (seconds === null ? seed : randomInt(2 ** 30));
    this.#runsMin = runs;
    this.#endsAt = performance.now() + 1000 * (seconds ?? 0) * share;
    onTestFailed(({ task }) => {
      const time = seconds === null ? '' : ` APEX_TEST_SECONDS=${seconds}`;
      const note = `\nAPEX_TEST_SEED=${this.seed}${time} repeats this. It failed in run ${this.count - 1}.`;
      for (const error of task.result?.errors ?? []) error.message += note;
    });
  }

  /** Yields the number of each run. */
  *runs(): Generator<number> {
    while (this.count < this.#runsMin || performance.now() < this.#endsAt) yield this.count++;
  }
}

function numberIn(variable: string): number | null {
  const text = process.env[variable];
  if (text === undefined || text === '') return null;
  if (!/^\d+(\.\d+)?$/.test(text)) throw new RangeError(`${variable} must be a number: ${text}`);
  return Number(text);
}
