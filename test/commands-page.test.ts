import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { commandsPage, PAGE } from '../scripts/commands.ts';

test('docs/reference/commands.md is what `node scripts/commands.ts` writes', () => {
  expect(readFileSync(PAGE, 'utf8')).toBe(commandsPage());
});
