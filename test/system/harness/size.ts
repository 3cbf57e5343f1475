/**
 * How much a system test does. The runner of checks sets these variables from its flags, so a test
 * parses no flags of its own.
 *
 * - APEX_TEST_SIZE is `short` in CI and by default, `full` in `ci:full`, and `large` in the list
 *   without an end.
 * - APEX_TEST_SECONDS is a search's budget of time.
 * - APEX_TEST_SEED repeats a run that drew its seed.
 */
import { randomInt } from 'node:crypto';

export const SIZES = ['short', 'full', 'large'] as const;
export type Size = (typeof SIZES)[number];

const { APEX_TEST_SIZE, APEX_TEST_SECONDS, APEX_TEST_SEED } = process.env;

function sizeNamed(name: string): Size {
  const size = SIZES.find((it) => it === name);
  if (size === undefined) throw new Error(`APEX_TEST_SIZE must be one of ${SIZES.join(', ')}.`);
  return size;
}

function wholeNumber(variable: string, text: string | undefined): number | null {
  if (!text) return null;
  if (!/^\d+$/.test(text)) throw new Error(`${variable} must be a whole number.`);
  return Number(text);
}

export const SIZE = sizeNamed(APEX_TEST_SIZE || 'short');
export const IS_SHORT = SIZE === 'short';

/** The value for this run's size. Without a value of its own, `large` has that of `full`. */
export function sized<Value>(short: Value, full: Value, large: Value = full): Value {
  return { short, full, large }[SIZE];
}

/** A search starts no new round after this time. Null: the search has its fixed short size. */
export const SEARCH_SECONDS = wholeNumber('APEX_TEST_SECONDS', APEX_TEST_SECONDS);

const DRAWN_SEED_MAX = 2 ** 31;
const ASKED_SEED = wholeNumber('APEX_TEST_SEED', APEX_TEST_SEED);

/** The seed that was asked for, else `fixed` in the short size, else a new one. It is printed. */
export function chooseSeed(fixed = 1): number {
  const seed = ASKED_SEED ?? (SIZE === 'short' ? fixed : randomInt(1, DRAWN_SEED_MAX));
  console.log(`The seed is ${seed}; --seed ${seed} repeats it.`);
  return seed;
}
