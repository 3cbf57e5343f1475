/** Commands are alike: each one that reaches a cluster takes it as `--to`, and as `--nodes`. */
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { COMMANDS } from '../../src/cli/command-table.ts';
import { newProgram } from '../../src/cli/program.ts';
import { runCaptured } from '../../src/cli/testing/captured.ts';
import { HOST } from '../../src/runtime/testing/ports.ts';
import { stageOfAll } from '../../src/runtime/testing/stage.ts';

const FILES = await Promise.all(COMMANDS.map((row) => row.load()));

/** The commands that can log in, and yet do not take a cluster as --to. */
const EXCEPTIONS = [
  // Its --to is the last key of the range.
  'kv range',
  // The plan names the nodes.
  'kv kubernetes prepare',
  'kv kubernetes roll-out',
];

const leavesOf = (command: Command, path: string): [string, Command][] =>
  command.commands.length === 0
    ? [[path, command]]
    : command.commands.flatMap((child) => leavesOf(child, `${path} ${child.name()}`));

/** Whether the command reads the flag's value as a list of addresses. */
function takesAddresses(command: Command, flag: string): boolean {
  const option = command.options.find(({ short, long }) => short === flag || long === flag);
  if (option === undefined) return false;
  command.parseOptions([flag, 'a:1,b:2']);
  return command.getOptionValue(option.attributeName())[1]?.port === 2;
}

test.each([
  ['--to', EXCEPTIONS],
  ['--nodes', EXCEPTIONS.slice(1)],
])('every command that can log in takes %s', (flag, exceptions) => {
  const reaching = leavesOf(newProgram(FILES), 'kv').filter(([, { options }]) =>
    options.some(({ long }) => long === '--password-file'),
  );
  const lacking = reaching.filter(([, command]) => !takesAddresses(command, flag));
  expect(reaching.length).toBeGreaterThan(40);
  expect(
    lacking.map(([path]) => path),
    'add nodesOption() to the command',
  ).toEqual(exceptions);
});

const stage = stageOfAll(1, { hasUsualPorts: true });
const addressOf = (name: 'port' | 'httpPort') =>
  `${HOST}:${stage.members[0]!.listeners.ports[name]}`;
const kv = (line: string) => runCaptured(FILES, line.split(' '));

test.each(['client PING', 'healthcheck', 'status', 'config get', 'member list', 'audit'])(
  'kv %s reaches the node that --to names',
  async (line) => {
    expect(await kv(`${line} --to ${addressOf('port')}`)).toMatchObject({ status: 0 });
  },
);

test('kv bench needs its cluster named, and only once', async () => {
  const node = addressOf('port');
  expect((await kv('bench')).text).toContain('or with --to');
  expect((await kv(`bench ${node} --to ${node}`)).text).toContain('give the addresses once');
});

test('kv range says so if its --to looks like a cluster', async () => {
  const range = async (to: string) =>
    (await kv(`range user: --nodes ${addressOf('port')} --to ${to}`)).text;
  expect(await range(addressOf('port'))).toContain('Name the cluster with --nodes');
  expect(await range('user:7')).not.toContain('--nodes');
});

test('kv status takes the addresses that it prints', async () => {
  const printed = (await kv(`status ${addressOf('port')}`)).text.split('\t')[0]!;
  expect(printed).toBe(addressOf('httpPort'));
  for (const line of [
    `status ${printed}`,
    `status --to ${printed}`,
    `status ${printed} ${printed}`,
  ]) {
    const { status, text } = await kv(line);
    expect([status, text.match(/^\S+\tready/gm)]).toEqual([0, [`${printed}\tready`]]);
  }
});

test('kv config get prints the named settings', async () => {
  const get = (names: string) => kv(`config get ${names} ${addressOf('port')}`);
  expect(await get('durability')).toEqual({ status: 0, text: 'durability\tdurable\n' });
  expect((await get('sessions-max maxmemory-p*')).text.match(/^[\w-]+/gm)).toEqual([
    'sessions-max',
    'maxmemory-policy',
    'maxmemory-prefixes',
  ]);
  expect((await get('election-timeout')).text).toMatch(/^election-timeout\t\d+m?s\n$/);
  expect(await get('qouta')).toEqual({ status: 2, text: expect.stringContaining('are quota, ') });
});
