import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { COMMANDS } from './table.ts';

test('docs/redis.md lists exactly the commands of the table', () => {
  const page = readFileSync(new URL('../../../../docs/redis.md', import.meta.url), 'utf8');
  const table = page.slice(page.indexOf('## Commands'), page.indexOf('Each command is atomic'));
  const listed = [...table.matchAll(/`([^`]+)`/g)].map(([, name]) => name!.replace(' ', '|'));
  expect(listed.sort()).toEqual(COMMANDS.map(({ name }) => name.toUpperCase()).sort());
});
