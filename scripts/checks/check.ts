/** What a row of the registry says about a check or a benchmark. */
import type { Stage, Tally, Turn } from './stage.ts';

/** `full` has all of `ci`, and `ci` has all of `test`. `core` and `bench` stand apart. */
export const LIST_NAMES = ['test', 'core', 'ci', 'full', 'bench'] as const;
export type ListName = (typeof LIST_NAMES)[number];

/** Only `npm test` uses the form `test`. */
export type Form = 'test' | 'short' | 'full';

export interface Check extends Pick<Stage, 'name' | 'warns' | 'hasDeadlines' | 'after'> {
  /** The command line. Spaces separate its words, except in double quotes. No shell reads it. */
  readonly run: string;
  /** The arguments that the short form adds. A word like `NAME=value` sets a variable instead. */
  readonly short?: string;
  /** The arguments that the full form adds. */
  readonly full?: string;
  /** The arguments in `npm test`, if they are not those of the short form. */
  readonly test?: string;
  /** The smallest list that has the check. The default is `ci`. */
  readonly list?: ListName;
  /** The list `core` has the check too. */
  readonly isCore?: true;
  /** The default is `alone`. */
  readonly turn?: Turn;
  /** Reads the counts of tests from the standard output. Vitest's counts are read without it. */
  readonly tally?: (text: string) => Tally;
  /** The check is skipped on a machine that lacks this. */
  readonly needs?: 'cmake' | 'native helper';
  /** A folder of programs that `.ci/run` installs. It comes first on the PATH. */
  readonly programs?: string;
}
