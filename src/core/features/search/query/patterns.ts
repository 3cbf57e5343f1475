/** Compares words with patterns and with misspelt words. Strings have one character for each byte. */
import { WORK } from '../../../budget/budget.ts';
import type { Job } from '../../../budget/job.ts';
import { characterBytes } from '../text/folding.ts';
import type { SearchMeter } from './meter.ts';

/** These two stand for `*` and `?` in a pattern. No byte equals them, so a pattern needs no escapes. */
export const ANY_RUN = '\uffff';
export const ANY_CHARACTER = '\ufffe';

/** A comparison with a pattern can pause after so many of its steps. */
const PAUSE_STEPS = 65_536;

/** As in Redis, a shorter prefix, suffix or infix of a word matches nothing. */
const AFFIX_BYTES_MIN = 2;

export const isShortAffix = (pattern: string): boolean =>
  pattern.replaceAll(ANY_RUN, '').length < AFFIX_BYTES_MIN;

/** The text with which every match of a pattern starts. */
export function literalStart(pattern: string): string {
  const end = pattern.search(/[\ufffe\uffff]/);
  return end < 0 ? pattern : pattern.slice(0, end);
}

/** After a mismatch only the last ANY_RUN grows, so the steps are at most the product of the lengths. */
export function* matchesPattern(
  { keys }: SearchMeter,
  pattern: string,
  text: string,
): Job<boolean> {
  let place = 0;
  let afterRun = -1;
  let runEnd = 0;
  for (let at = 0, steps = 1; at < text.length; steps++) {
    if (steps % PAUSE_STEPS === 0) {
      keys.spend(2 * WORK.STEP * PAUSE_STEPS);
      if (keys.isDue) yield;
    }
    const symbol = pattern[place];
    if (symbol === ANY_RUN) {
      afterRun = ++place;
      runEnd = at;
      if (place === pattern.length) return true;
    } else if (symbol === ANY_CHARACTER || symbol === text[at]) {
      at += symbol === ANY_CHARACTER ? characterBytes(text, at) : 1;
      place++;
    } else if (afterRun < 0) {
      return false;
    } else {
      runEnd += characterBytes(text, runEnd);
      at = runEnd;
      place = afterRun;
    }
  }
  while (pattern[place] === ANY_RUN) place++;
  return place === pattern.length;
}

export function charactersOf(text: string): string[] {
  const characters: string[] = [];
  for (let at = 0; at < text.length; at += characters.at(-1)!.length) {
    characters.push(text.slice(at, at + characterBytes(text, at)));
  }
  return characters;
}

/** Whether at most `distanceMax` characters must be added, removed or replaced (Levenshtein). */
export function isNear(wanted: readonly string[], text: string, distanceMax: number): boolean {
  const row = Array.from(wanted, (_, column) => column + 1);
  let length = 0;
  for (let at = 0; at < text.length; length++) {
    const character = text.slice(at, at + characterBytes(text, at));
    at += character.length;
    let diagonal = length;
    let left = length + 1;
    let least = left;
    for (let column = 0; column < row.length; column++) {
      const above = row[column]!;
      left = Math.min(left + 1, above + 1, diagonal + Number(wanted[column] !== character));
      row[column] = left;
      diagonal = above;
      least = Math.min(least, left);
    }
    if (least > distanceMax) return false;
  }
  return (row.at(-1) ?? length) <= distanceMax;
}
