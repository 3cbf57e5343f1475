/** Parses the index of directed scenarios. Its first lines describe the format. */
import { readFileSync } from 'node:fs';

export const ROOT = new URL('../../', import.meta.url);
const INDEX = new URL('sim/scenarios/index.tsv', ROOT);

export interface Scenario {
  readonly id: string;
  readonly what: string;
  readonly file: string;
  readonly title: string;
  /** The mutant that makes the test fail. */
  readonly mutant: string;
}

export interface Absence {
  readonly id: string;
  readonly reason: string;
}

export interface ScenarioIndex {
  readonly scenarios: readonly Scenario[];
  readonly absences: readonly Absence[];
}

export function readIndex(text: string = readFileSync(INDEX, 'utf8')): ScenarioIndex {
  const scenarios: Scenario[] = [];
  const absences: Absence[] = [];
  for (const [at, line] of text.split('\n').entries()) {
    if (line === '' || line.startsWith('#')) continue;
    const cells = line.split('\t');
    const [id = '', what = '', third = '', title = '', mutant = ''] = cells;
    if (cells.length === 5) scenarios.push({ id, what, file: third, title, mutant });
    else if (cells.length === 3) absences.push({ id, reason: third });
    else throw new Error(`scenario index, line ${at + 1}: expected 3 or 5 cells between tabs`);
  }
  return { scenarios, absences };
}

/** The literal part of a title, up to its first placeholder. */
export const literalOf = (title: string): string => title.split(/[%$]/)[0]!;
