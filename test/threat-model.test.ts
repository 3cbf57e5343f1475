/**
 * The threat model in docs/operate/security.md names a test for each threat. These names must stay
 * true.
 */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const PAGE = new URL('../docs/operate/security.md', import.meta.url);
const NAMED = /\[[\w-]+\]\((\S+)\) ("[^"]+"(?:, "[^"]+")*)/g;

const rows = readFileSync(PAGE, 'utf8')
  .split('\n## Threat model\n')[1]!
  .split('\n')
  .filter((line) => line.startsWith('|'))
  .slice(2);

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
