/** docs/reference/copies.md has the table of what each path carries. `vitest run -u` on this file rewrites it. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { PARTS, wordOfPart } from '../../src/transfer/account.ts';
import { type Carriage, carriageOf, PATHS } from '../../src/transfer/paths.ts';

const PAGE = fileURLToPath(new URL('../../docs/reference/copies.md', import.meta.url));
const WORDS: Record<Carriage, string> = {
  carried: 'yes',
  gap: 'gap',
  ended: 'ends',
  apart: 'own',
  none: '',
};

const lineOf = (cells: readonly string[]): string => `| ${cells.join(' | ')} |\n`;

test('the manual has every part and every path of a copy', async () => {
  const paths = Object.values(PATHS);
  const rows = PARTS.filter((part) => paths.some((it) => carriageOf(it, part) !== 'none')).map(
    (part) => [`\`${wordOfPart(part)}\``, ...paths.map((it) => WORDS[carriageOf(it, part)])],
  );
  const head = lineOf(['part', ...paths.map(({ title }) => title)]);
  const table = `\n${head}|${'---|'.repeat(paths.length + 1)}\n${rows.map(lineOf).join('')}\n`;
  const page = readFileSync(PAGE, 'utf8').replace(/(?<=-->\n).*(?=<!-- End)/s, () => table);
  await expect(page).toMatchFileSnapshot(PAGE);
});

test('the page names every part that --allow-missing takes', () => {
  const page = readFileSync(PAGE, 'utf8');
  expect(PARTS.map(wordOfPart).filter((word) => !page.includes(`\`${word}\``))).toEqual([]);
});
