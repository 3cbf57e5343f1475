/** The subcommands of `kv config` that work on a node's file, and need no cluster. */
import type { Command } from 'commander';
import { outputOption } from '../options/arguments.ts';
import { addServeFlags } from '../serve/flags.ts';

export function addFileCommands(config: Command): void {
  addServeFlags(config.command('check'))
    .description(
      "check a node's file, and show each value's origin; it takes the flags of kv serve",
    )
    .argument('[file]', 'the file (default: --config, or only the flags and variables)')
    .addOption(outputOption('table on a terminal, else raw'))
    .action(async (file: string | undefined, _, command: Command) => {
      if (file !== undefined) command.setOptionValueWithSource('config', file, 'cli');
      await (await import('./check.ts')).check(command);
    });
  config
    .command('translate')
    .description('print a file for kv serve --config, made from one of Redis, Valkey or etcd')
    .argument('<file>', "a redis.conf, a valkey.conf, or etcd's YAML or file of variables")
    .addHelpText('after', '\nIt exits with 1 if you must act on a line, such as a password.')
    .action(async (file: string) => (await import('./translate.ts')).printTranslation(file));
}
