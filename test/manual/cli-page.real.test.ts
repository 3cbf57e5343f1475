/**
 * docs/reference/cli.md has every command of `kv` in its first table, and every flag of a node.
 * It leaves the flags of other commands to their `--help`.
 */

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { SETTING_TABLE } from '../../src/core/setting-table.ts';
import { MAIN } from '../../src/runtime/testing/main-file.ts';

const PAGE = readFileSync(new URL('../../docs/reference/cli.md', import.meta.url), 'utf8');

const kv = (...args: string[]): string =>
  execFileSync(process.execPath, [MAIN, ...args], { encoding: 'utf8' });
const flagsIn = (text: string): string[] => text.match(/(?<![\w-])--?[a-z][a-z\d-]*/gi) ?? [];

/** The flags of each command without subcommands. `kv man` prints the help of all in one run. */
function readCommands(): Map<string, string[]> {
  const sections = kv('man').replaceAll('\\-', '-').split('\n.SS "').slice(1);
  const commands = new Map<string, string[]>();
  for (const section of sections) {
    const name = /^kv( [a-z-]+)+/.exec(section)![0];
    commands.delete(name.slice(0, name.lastIndexOf(' ')));
    commands.set(name, flagsIn(section.match(/(?<=^\\fB)-.*/gm)?.join() ?? ''));
  }
  // The simulator parses its own flags.
  const simulator = kv('sim', '--help').match(/^ {0,2}--\S+/gm)!;
  return commands.set('kv sim', flagsIn(simulator.join()));
}

/** `kv index add\|remove` names two commands. */
const namesIn = (cell: string): string[] =>
  [...cell.matchAll(/`(kv(?: [a-z]+)*) ([a-z\\|-]+)[ `]/g)].flatMap(([, parent, names]) =>
    names!.split('\\|').map((name) => `${parent} ${name}`),
  );

const sectionOf = (title: string): string => PAGE.split(`\n## ${title}\n`)[1]!.split('\n## ')[0]!;

const COMMANDS = readCommands();
const LISTED = [...PAGE.split('\n## ')[0]!.matchAll(/^\| (`kv .*?) \| /gm)].flatMap(([, cell]) =>
  namesIn(cell!),
);

test('the walk finds commands at every depth, with their flags', () => {
  expect(COMMANDS.get('kv serve')).toContain('--admin-password-file');
  expect(COMMANDS.get('kv user list')).toContain('-o');
  expect(COMMANDS.get('kv tls issue node')).toContain('--host');
  expect(COMMANDS.get('kv sim')).toContain('--history');
});

test('the page has every command', () => {
  expect([...COMMANDS.keys()].filter((name) => !LISTED.includes(name))).toEqual([]);
});

test('the page has every flag of a node, and settings.md those of the settings', () => {
  const named = [
    ...flagsIn(sectionOf('kv serve')),
    ...SETTING_TABLE.map(({ name }) => `--${name}`),
  ];
  expect(COMMANDS.get('kv serve')!.filter((flag) => !named.includes(flag))).toEqual([]);
});

test('the page has no flag that all commands lack', () => {
  const flags = [...COMMANDS.values()].flat();
  const aliases = ['--help', '--client', '--bench', '--test'];
  const named = flagsIn(PAGE.replace('NODE_OPTIONS=--inspect', ''));
  expect(named.filter((flag) => ![...flags, ...aliases].includes(flag))).toEqual([]);
});
