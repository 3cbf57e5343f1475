/** threat-model.tsv names a test for each threat in docs/internals/threats.md. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const read = (path: string): string =>
  readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

const rows = read('test/manual/threat-model.tsv')
  .split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => line.split('\t'));

/** In the manual, an empty first cell repeats the one above it. */
function threatsOfManual(): string[] {
  const page = read('docs/internals/threats.md');
  const lines = page.split('\n').filter((line) => line.startsWith('|'));
  let attacker = '';
  return lines.slice(2).map((line) => {
    const [, who, triesTo] = line.split('|').map((cell) => cell.trim());
    attacker = who || attacker;
    return `${attacker}: ${triesTo}`;
  });
}

test('the table and the manual list the same threats', () => {
  const threats = new Set(rows.map(([who, triesTo]) => `${who}: ${triesTo}`));
  expect([...threats]).toEqual(threatsOfManual());
});

test('each threat names tests that exist', () => {
  expect(rows.length).toBeGreaterThan(10);
  for (const [, , path, ...titles] of rows) {
    expect(titles, path).not.toEqual([]);
    const source = read(path!);
    const missing = titles.filter((title) => title === '' || !source.includes(title));
    expect(missing, path).toEqual([]);
  }
});
