import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { CHARTS_PAGE, chartsPage } from '../scripts/charts.ts';

test('docs/internals/charts.md matches the output of scripts/charts.ts', () => {
  expect(readFileSync(CHARTS_PAGE, 'utf8')).toBe(chartsPage());
});
