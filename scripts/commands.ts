/** Writes docs/reference/commands.md from the table of commands. */
import { writeFileSync } from 'node:fs';
import { COMMAND, hasFlag } from '../src/core/commands/row.ts';
import type { AnyCommand } from '../src/core/protocol/resp/local.ts';
import { COMMANDS } from '../src/core/protocol/resp/table.ts';

export const PAGE = new URL('../docs/reference/commands.md', import.meta.url);

const HEAD = `# Commands

\`node scripts/commands.ts\` writes this page from the table in the source. [redis.md](../develop/redis.md) and [differences.md](differences.md) say how the commands
differ from Redis'. *Level* is the feature level that a command needs. A command without one is answered by the node
that gets it. The prompt, the console and the libraries' generic call can send all but those marked *Redis only*.
`;

function lineOf(command: AnyCommand): string {
  const { name, syntax, summary, level } = command;
  const usage = `${name.toUpperCase().replace('|', ' ')} ${syntax}`.trimEnd();
  const note = hasFlag(command, COMMAND.CONNECTION) ? 'Redis only' : level || '';
  return `| \`${usage.replaceAll('|', '\\|')}\` | ${summary} | ${note} |\n`;
}

export function commandsPage(): string {
  const sections = [...Map.groupBy(COMMANDS, ({ group }) => group)].map(([group, commands]) => {
    const lines = commands.toSorted((a, b) => (a.name < b.name ? -1 : 1)).map(lineOf);
    const title = group[0]!.toUpperCase() + group.slice(1);
    return `\n## ${title}\n\n| command | what it does | level |\n|---|---|---|\n${lines.join('')}`;
  });
  return HEAD + sections.join('');
}

if (import.meta.main) writeFileSync(PAGE, commandsPage());
