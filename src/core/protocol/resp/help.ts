/** The HELP subcommand of CLIENT and its relatives. It lists the subcommands that exist here. */
import { isInternal, LOCAL, NO_KEY } from '../../commands/row.ts';
import { type Answer, type AnyCommand, localCommands } from './local.ts';

function describe({ name, syntax, summary }: AnyCommand): string[] {
  const word = name.slice(name.indexOf('|') + 1).toUpperCase();
  return [`${word} ${syntax}`.trimEnd(), `    ${summary}.`];
}

export function helpCommands(commands: readonly AnyCommand[]): AnyCommand[] {
  const subcommands = commands.filter(({ name }) => name.includes('|'));
  const parents = new Set(subcommands.map(({ name }) => name.split('|')[0]!));
  return [...parents].map((parent) =>
    helpCommand(
      parent,
      subcommands.filter(({ name }) => name.startsWith(`${parent}|`)),
    ),
  );
}

/** The reply has Redis' shape, an array of status lines, which redis-cli prints without quotes. */
function helpCommand(parent: string, subcommands: readonly AnyCommand[]): AnyCommand {
  const answer: Answer = () => (out) => {
    out.array(lines.length);
    for (const line of lines) out.raw(`+${line}\r\n`);
  };
  const help = localCommands(subcommands[0]!.group, [
    [`${parent}|help`, 2, LOCAL, NO_KEY, answer, 'Lists the subcommands'],
  ])[0]!;
  // FUNCTION HELP is for users. FOLLOW HELP is not, and has nothing else to list.
  const listed = subcommands.every(isInternal)
    ? subcommands
    : subcommands.filter((it) => !isInternal(it));
  const lines = [
    `${parent.toUpperCase()} <subcommand> [<argument> ...]. The subcommands are:`,
    ...[...listed, help].flatMap(describe),
  ];
  return help;
}
