/**
 * docs/reference/cli.md has every command and flag that `kv` has.
 *
 * The page's first table has a row for each command. A flag must stand in that row, in a section
 * that the row links to, or among the shared flags.
 */

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { SETTING_TABLE } from '../src/core/setting-table.ts';
import { MAIN } from '../src/runtime/testing/main-file.ts';

const PAGE = readFileSync(new URL('../docs/reference/cli.md', import.meta.url), 'utf8');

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

function sectionAt(anchor: string): string {
  const anchorOf = (text: string): string =>
    text.split('\n')[0]!.toLowerCase().replaceAll(',', '').replaceAll(' ', '-');
  return PAGE.split('\n## ').find((text) => anchorOf(text) === anchor) ?? '';
}

const COMMANDS = readCommands();
const ROWS = [...PAGE.split('\n## ')[0]!.matchAll(/^\| (`kv .*?) \| (.*)/gm)].map(
  ([, cell, text]) => ({ names: namesIn(cell!), text: text! }),
);

test('the walk finds commands at every depth, with their flags', () => {
  expect(COMMANDS.get('kv serve')).toContain('--admin-password-file');
  expect(COMMANDS.get('kv user list')).toContain('-o');
  expect(COMMANDS.get('kv tls issue node')).toContain('--host');
  expect(COMMANDS.get('kv sim')).toContain('--history');
});

test('the page has every command and flag', () => {
  const missing = [...COMMANDS].flatMap(([name, flags]) => {
    const rows = ROWS.filter(({ names }) => names.includes(name));
    if (rows.length === 0) return [name];
    const text = rows.map((row) => row.text).join('\n');
    const anchors = ['shared-flags', ...(text.match(/(?<=\(#)[a-z-]+/g) ?? [])];
    const named = flagsIn([text, ...anchors.map(sectionAt)].join('\n'));
    // settings.md has these, from their table.
    if (anchors.includes('kv-serve')) named.push(...SETTING_TABLE.map((it) => `--${it.name}`));
    return flags.filter((flag) => !named.includes(flag)).map((flag) => `${name} ${flag}`);
  });
  expect(missing).toEqual([]);
});

test('no row has a flag that its commands lack', () => {
  for (const { names, text } of ROWS) {
    const flags = names.flatMap((name) => COMMANDS.get(name) ?? []);
    expect(flags, names.join()).toEqual(expect.arrayContaining(flagsIn(text)));
  }
});
