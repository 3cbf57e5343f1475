/**
 * What the error table says about one code (../errors.ts).
 *
 * Apply puts the texts of KEY_TOO_LARGE and of the store's statuses (core/types.ts) into replies,
 * where scripts can read them. Those texts belong to released feature levels, and must not change.
 */
import type { ExitStatus } from '../exit.ts';

export type Outcome = 'not-applied' | 'unknown' | 'applied';

export interface ErrorRow {
  readonly outcome: Outcome;
  readonly exit: ExitStatus;
  /** What it means and why it happens. */
  readonly meaning: string;
  /** What the reader can do about it. */
  readonly remedy: string;
}

export const notApplied = (exit: ExitStatus, meaning: string, remedy: string): ErrorRow => ({
  outcome: 'not-applied',
  exit,
  meaning,
  remedy,
});

export const unknown = (exit: ExitStatus, meaning: string, remedy: string): ErrorRow => ({
  outcome: 'unknown',
  exit,
  meaning,
  remedy,
});

export const applied = (exit: ExitStatus, meaning: string, remedy: string): ErrorRow => ({
  outcome: 'applied',
  exit,
  meaning,
  remedy,
});
