import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { COMMANDS, complete, helpOn } from './help.ts';

test('HELP and the manual name every command', () => {
  const manual = readFileSync(new URL('../../../docs/cli.md', import.meta.url), 'utf8');
  for (const { name } of COMMANDS) {
    expect(helpOn(null)).toMatchObject({ text: expect.stringContaining(`\n  ${name} `) });
    expect(manual).toMatch(new RegExp(`\`${name}[ \`]`));
  }
});

test('HELP with a name shows all options, or a suggestion', () => {
  expect(helpOn('set')).toMatchObject({ text: expect.stringContaining('IFREV revision') });
  expect(helpOn('expier')).toMatchObject({ message: '"expier"; did you mean EXPIRE?' });
});

test.each([
  ['getd', ['GETDEL ']],
  ['pi', ['PING ']],
  ['help mse', ['MSET ', 'MSETNX ']],
  ['set k v if', ['IFEQ ', 'IFNE ', 'IFREV ']],
  ['scan 0 m', ['MATCH ']],
  ['GET k s', ['STALE ']],
  ['GET s', []],
  ['SET k n', []],
  ['PUT k v ', []],
])('Tab after %j offers %j', (line, offers) => {
  expect(complete(line)).toEqual([offers, line.split(' ').at(-1)]);
});
