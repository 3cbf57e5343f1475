/** Answers a command line that was written for redis-server or etcd. */
import type { Command } from 'commander';
import { foreignHint } from './foreign-names.ts';

/** Commander would only guess by the spelling, and suggest `--id` for `--bind`. */
export function explainForeignFlags(command: Command): Command {
  const parseOptions = command.parseOptions.bind(command);
  command.parseOptions = (args) => {
    const parsed = parseOptions(args);
    const ours = command.options.map((option) => option.name());
    const errors = parsed.unknown.flatMap((word) => {
      // What follows an equals sign may be a password.
      const name = /^--([^=]+)/.exec(word)?.[1];
      const hint = name === undefined ? null : foreignHint(name, ours);
      return hint === null ? [] : `error: unknown option '--${name}'. ${hint}`;
    });
    if (parsed.operands.some((word) => /\.(conf|ya?ml)$/.test(word))) {
      errors.push(
        'error: name a file with --config. `kv config translate` converts one of Redis or etcd.',
      );
    }
    if (errors.length > 0) command.error(errors.join('\n'));
    return parsed;
  };
  return command;
}
