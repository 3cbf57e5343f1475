/** The HELP subcommand of CLIENT and its relatives. It lists the subcommands that exist here. */
import { type Command, commandGroup, NO_KEY, type Translate } from './command.ts';

/** What follows each subcommand that takes arguments. */
const SYNTAX: ReadonlyMap<string, string> = new Map([
  ['client|setname', '<name>'],
  ['client|setinfo', '(LIB-NAME|LIB-VER) <value>'],
  ['client|no-evict', '(ON|OFF)'],
  ['command|info', '[<command> ...]'],
  ['command|docs', '[<command> ...]'],
  ['config|get', '<pattern> [<pattern> ...]'],
  ['config|set', '<setting> <value> [<setting> <value> ...]'],
  ['function|flush', '[ASYNC|SYNC]'],
  ['memory|usage', '<key> [SAMPLES <count>]'],
  ['object|encoding', '<key>'],
]);

function describe({ name, summary }: Command): string[] {
  const word = name.slice(name.indexOf('|') + 1).toUpperCase();
  const syntax = SYNTAX.get(name);
  return [syntax === undefined ? word : `${word} ${syntax}`, `    ${summary}.`];
}

/** The reply has Redis' shape, an array of status lines, which redis-cli prints without quotes. */
export function helpCommand({ name, group }: Command, subcommands: readonly Command[]): Command {
  const translate: Translate = () => (out) => {
    out.array(lines.length);
    for (const line of lines) out.raw(`+${line}\r\n`);
  };
  const help = commandGroup(group, [
    [`${name}|help`, 2, 'local', NO_KEY, translate, 'Lists the subcommands'],
  ])[0]!;
  const lines = [
    `${name.toUpperCase()} <subcommand> [<argument> ...]. The subcommands are:`,
    ...[...subcommands, help].flatMap(describe),
  ];
  return help;
}
