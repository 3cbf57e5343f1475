/** What a row of the registry says about a check or a benchmark. */
import type { Stage, Tally, Turn } from './stage.ts';

/** `full` has all of `ci`, and `ci` has all of `test`. The others stand apart. */
export const LIST_NAMES = ['test', 'ci', 'full', 'endless', 'bench'] as const;
export type ListName = (typeof LIST_NAMES)[number];

/** The minutes that a list may take on two quiet cores. */
export const BUDGET_MINUTES: Partial<Record<ListName, number>> = { test: 3, ci: 35, full: 180 };

/** Each run of CI has one of these shares of the system tests. */
export const SHARES = [1, 2, 3, 4] as const;
export type Share = (typeof SHARES)[number];

/** A command line has this word where a search takes its budget of time as an argument. */
export const SECONDS_WORD = '$SECONDS';

export interface Check extends Pick<Stage, 'name' | 'warns' | 'hasDeadlines' | 'after'> {
  /** The command line. Spaces separate its words, except in double quotes. No shell reads it. */
  readonly run: string;
  /** The arguments that the short size adds. A word like `NAME=value` sets a variable instead. */
  readonly short?: string;
  /** The arguments that the full size adds. */
  readonly full?: string;
  /**
   * The check has a large size, which the list `endless` runs. A system test knows that size itself,
   * and has an empty text here. Any other check has its arguments.
   */
  readonly large?: string;
  /**
   * The check's part of a list's budget, in the short and in the full size. A check in the
   * background waits for the others, so its seconds are CPU time. A benchmark has no budget.
   */
  readonly seconds?: readonly [short: number, full: number];
  /** The check is a search. In the full size it starts no new round after this many seconds. */
  readonly searchSeconds?: number;
  /** The same for the list `endless`. The default is ten minutes. */
  readonly endlessSeconds?: number;
  /** The smallest list that has the check. The default is `ci`. */
  readonly list?: Exclude<ListName, 'endless'>;
  /** CI runs the check only with this share. Without one, every run of CI has it. */
  readonly share?: Share;
  /** The default is `alone`. */
  readonly turn?: Turn;
  /** Reads the counts of tests from the standard output. Vitest and node:test need none. */
  readonly tally?: (text: string) => Tally;
  /** The check is skipped on a machine that lacks this. */
  readonly needs?: 'cmake' | 'native helper';
  /** A folder of programs that `.ci/run` installs. It comes first on the PATH. */
  readonly programs?: string;
}
