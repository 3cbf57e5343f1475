/**
 * The original command lines use flags as aliases for commands:
 *
 *   kv --id 1 --port 7001 …        kv serve --id 1 --port 7001 …
 *   kv --client HOST:PORT          kv client HOST:PORT
 *   kv --bench HOST:PORT …         kv bench HOST:PORT …
 *   kv --test                      kv test
 */

const COMMAND_OF_FLAG: ReadonlyMap<string, string> = new Map([
  ['--client', 'client'],
  ['--bench', 'bench'],
  ['--test', 'test'],
]);
export const ALIASED_COMMANDS: readonly string[] = [...COMMAND_OF_FLAG.values()];
export const DEFAULT_COMMAND = 'serve';
const ROOT_FLAGS: readonly string[] = ['-h', '--help', '-V', '--version'];

/** Replaces a flag alias with its command. `commands` lists the registered commands. */
export function withCommand(
  args: readonly string[],
  commands: readonly string[],
): readonly string[] {
  const first = args[0];
  if (first === undefined || !first.startsWith('-') || ROOT_FLAGS.includes(first)) return args;
  // Arguments after `--` are never flags.
  const end = args.indexOf('--');
  const rest = end < 0 ? [] : args.slice(end);
  const flags = args.slice(0, args.length - rest.length);
  for (const [flag, command] of COMMAND_OF_FLAG) {
    const at = flags.findIndex((arg) => splitFlag(arg)[0] === flag);
    if (at < 0 || !commands.includes(command)) continue;
    return [command, ...flags.toSpliced(at, 1, ...splitFlag(flags[at]!).slice(1)), ...rest];
  }
  return [DEFAULT_COMMAND, ...args];
}

/** `--client=HOST` in two words, for the flags above. */
function splitFlag(arg: string): string[] {
  const equals = arg.indexOf('=');
  const flag = arg.slice(0, equals);
  return equals > 0 && COMMAND_OF_FLAG.has(flag) ? [flag, arg.slice(equals + 1)] : [arg];
}
