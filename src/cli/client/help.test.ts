import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { COMMAND, hasFlag, isInternal } from '../../core/commands/row.ts';
import { COMMANDS as ROWS } from '../../core/protocol/resp/table.ts';
import { nameOf } from './commands/rows.ts';
import { commandNamed, isBasicCommand } from './commands/table.ts';
import { COMMANDS, complete, helpOn } from './help.ts';

test('every row that needs no Redis connection is a command', () => {
  const names = ROWS.filter((row) => !hasFlag(row, COMMAND.CONNECTION)).map(nameOf);
  expect(names.filter((name) => commandNamed(name) === null)).toEqual([]);
});

test('HELP names every command, and the manual those with answers of their own', () => {
  const manual = readFileSync(new URL('../../../docs/reference/cli.md', import.meta.url), 'utf8');
  for (const { name } of COMMANDS) {
    expect(helpOn(null)).toMatchObject({ text: expect.stringContaining(`\n  ${name} `) });
    if (isBasicCommand(name)) expect(manual).toMatch(new RegExp(`\`${name}[ \`]`));
  }
});

test('HELP and Tab leave out the commands that only nodes and kv send', () => {
  const textOn = (topic: string | null) => JSON.stringify(helpOn(topic));
  for (const name of ROWS.filter(isInternal).map(nameOf)) {
    expect(textOn(null)).not.toContain(`  ${name} `);
    expect(textOn(name)).toContain(`"text":"${name}`);
  }
  expect(textOn('function')).not.toContain('ADOPT');
  expect([complete('foll')[0], complete('member f')[0]]).toEqual([[], []]);
});

test('HELP with a name shows all options, or a suggestion', () => {
  expect(helpOn('set')).toMatchObject({ text: expect.stringContaining('IFREV revision') });
  expect(helpOn('move')).toMatchObject({
    text: expect.stringMatching(/^MOVE key database\n {2}moves/),
  });
  expect(helpOn('config')).toMatchObject({ text: expect.stringContaining('\nCONFIG SET ') });
  expect(helpOn('expier')).toMatchObject({ message: '"expier"; did you mean EXPIRE?' });
});

test.each([
  ['getd', ['GETDEL ']],
  ['pin', ['PING ']],
  ['help mse', ['MSET ', 'MSETNX ', 'MSETEX ']],
  ['set k v if', ['IFEQ ', 'IFNE ', 'IFREV ', 'IFDEQ ', 'IFDNE ']],
  ['scan 0 m', ['MATCH ']],
  ['GET k s', ['STALE ']],
  ['GET s', []],
  ['memory u', ['USAGE ']],
  ['memory usage k s', ['SAMPLES ']],
  ['lmpop 1 k l', ['LEFT ']],
  ['xgroup createc', ['CREATECONSUMER ']],
  ['SET k n', []],
  ['PUT k v ', []],
])('Tab after %j offers %j', (line, offers) => {
  expect(complete(line)).toEqual([offers, line.split(' ').at(-1)]);
});
