/** The subcommands of `kv config` that work on a node's file, and need no cluster. */
import type { Command } from 'commander';
import { outputOption } from '../options/arguments.ts';
import { addServeFlags } from '../serve/flags.ts';

export function addFileCommands(config: Command): void {
  addServeFlags(config.command('check'))
    .description(
      "check a node's configuration file, and show where each value comes from; takes the flags of kv serve",
    )
    .argument(
      '[file]',
      'the configuration file (default: --config; without one, only flags and environment variables are checked)',
    )
    .addOption(outputOption())
    .action(async (file: string | undefined, _, command: Command) => {
      if (file !== undefined) command.setOptionValueWithSource('config', file, 'cli');
      await (await import('./check.ts')).check(command);
    });
  config
    .command('translate')
    .description(
      'convert a configuration file of Redis, Valkey or etcd, and print it for kv serve --config',
    )
    .argument('<file>', "a redis.conf, a valkey.conf, or etcd's YAML file or environment file")
    .addHelpText('after', '\nIt exits with 1 if you must act on a line, such as a password.')
    .action(async (file: string) => (await import('./translate.ts')).printTranslation(file));
}
