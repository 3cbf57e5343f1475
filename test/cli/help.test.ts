/** `kv --help` comes from a table, and loads no command. */
import type { Command } from 'commander';
import { expect, onTestFinished, test, vi } from 'vitest';
import { COMMANDS, DESCRIBING_COMMANDS } from '../../src/cli/command-table.ts';
import { runCommand } from '../../src/cli/commands.ts';
import { newProgram } from '../../src/cli/program.ts';
import { FURTHER_COMMANDS } from '../../src/commands.ts';

const ROWS = [...COMMANDS, ...FURTHER_COMMANDS, ...DESCRIBING_COMMANDS];

/** Runs `kv` with one further command, `probe`, and reports whether that was loaded. */
async function run(...args: string[]) {
  let printed = '';
  let isLoaded = false;
  for (const stream of [process.stdout, process.stderr]) {
    const write = vi.spyOn(stream, 'write').mockImplementation((text) => {
      printed += text;
      return true;
    });
    onTestFinished(() => write.mockRestore());
  }
  const probe = {
    usage: 'probe [options] <target>',
    summary: 'the summary',
    async load() {
      isLoaded = true;
      return { register: (program: Command) => void program.command('probe').option('--depth') };
    },
  };
  const status = await runCommand(args, [probe]);
  return { status, printed, isLoaded };
}

test('each row of the table has the usage that its command registers', async () => {
  const program = newProgram(await Promise.all(ROWS.map((row) => row.load())));
  const help = program.createHelp();
  const registered = help
    .visibleCommands(program)
    .slice(0, -1)
    .map((command) => help.subcommandTerm(command));
  expect(ROWS.map(({ usage }) => usage)).toEqual(registered);
  const described = program.commands.filter((command) => command.description() !== '');
  expect(described.map((it) => [it.name(), it.description()])).toEqual([
    ['serve', ROWS[0]!.summary],
  ]);
});

test.each([
  [['--help'], 0, /probe \[options\] <target> +the summary/],
  [['help'], 0, /probe \[options\] <target> +the summary/],
  [[], 2, /probe \[options\] <target> +the summary/],
  [['--version'], 0, /^\d+\.\d+\.\d+/],
  [['prob'], 2, /Did you mean probe\?/],
])('kv %j loads no command', async (args, status, printed) => {
  const expected = { status, printed: expect.stringMatching(printed), isLoaded: false };
  expect(await run(...args)).toEqual(expected);
});

test('kv COMMAND --help shows the summary of its row', async () => {
  expect((await run('probe', '--help')).printed).toContain('the summary');
});

test('kv help COMMAND loads the command, and shows its flags', async () => {
  const expected = { status: 0, printed: expect.stringContaining('--depth'), isLoaded: true };
  expect(await run('help', 'probe')).toEqual(expected);
});
