/**
 * Parses the index of directed scenarios, docs/scenarios.md.
 *
 * A table row is `id | what | file › title | mutant`. The title is a test's title or a prefix of
 * it. A row that does not apply has a reason in place of the test, and no mutant.
 */
import { readFileSync } from 'node:fs';

export const ROOT = new URL('../../', import.meta.url);
const PAGE = new URL('docs/scenarios.md', ROOT);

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

const ROW = /^\| (\S+) \| ([^|]+) \| ([^|]+) \| ([^|]+) \|$/;
const TEST = /^`([^`]+)` › (.+)$/;

export function readIndex(page: string = readFileSync(PAGE, 'utf8')): ScenarioIndex {
  const scenarios: Scenario[] = [];
  const absences: Absence[] = [];
  for (const line of page.split('\n')) {
    const row = ROW.exec(line);
    if (row === null || row[1] === 'id' || row[1] === '---') continue;
    const [, id = '', what = '', where = '', mutant = ''] = row;
    const test = TEST.exec(where.trim());
    if (test === null) absences.push({ id, reason: where.trim() });
    else scenarios.push({ id, what, file: test[1]!, title: test[2]!, mutant: mutant.trim() });
  }
  return { scenarios, absences };
}

/** The literal part of a title, up to its first placeholder. */
export const literalOf = (title: string): string => title.split(/[%$]/)[0]!;
