/** docs/internals/testing.md names a test for each threat in docs/reference/security.md. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const MODEL = new URL('../docs/reference/security.md', import.meta.url);
const PAGE = new URL('../docs/internals/testing.md', import.meta.url);
const NAMED = /\[[\w-]+\]\((\S+)\) ("[^"]+"(?:, "[^"]+")*)/g;

const rowsOf = (page: URL): string[] =>
  readFileSync(page, 'utf8')
    .split('\n## Threat model\n')[1]!
    .split('\n')
    .filter((line) => line.startsWith('|'))
    .slice(2);

const rows = rowsOf(PAGE);

test('both pages list the same threats', () => {
  const threatOf = (row: string): string[] => row.split('|').slice(1, 3);
  expect(rows.map(threatOf)).toEqual(rowsOf(MODEL).map(threatOf));
});

test('each threat names tests that exist', () => {
  expect(rows.length).toBeGreaterThan(10);
  for (const row of rows) {
    const cell = row.split('|').at(-2)!;
    const named = [...cell.matchAll(NAMED)];
    expect(named.map(([whole]) => whole).join('; '), row).toBe(cell.trim());
    expect(named.length, row).toBeGreaterThan(0);
    for (const [, path, quoted] of named) {
      const source = readFileSync(new URL(path!, PAGE), 'utf8');
      const titles: string[] = JSON.parse(`[${quoted}]`);
      const missing = titles.filter((title) => !source.includes(title));
      expect(missing, path).toEqual([]);
    }
  }
});
