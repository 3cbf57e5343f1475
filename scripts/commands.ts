/** Writes the manual's page of commands from the table of commands. */
import { writeFileSync } from 'node:fs';
import { COMMAND, hasFlag, isInternal } from '../src/core/commands/row.ts';
import type { AnyCommand } from '../src/core/protocol/resp/local.ts';
import { COMMANDS } from '../src/core/protocol/resp/table.ts';

const GENERATED = '<!-- "node scripts/commands.ts" writes this page. -->';

const SORTED = COMMANDS.toSorted((a, b) => (a.name < b.name ? -1 : 1));

const nameOf = ({ name }: AnyCommand): string => name.toUpperCase().replace('|', ' ');

function tableOf(commands: readonly AnyCommand[]): string {
  const lines = commands.map((command) => {
    const usage = `${nameOf(command)} ${command.syntax}`.trimEnd();
    const note = hasFlag(command, COMMAND.CONNECTION) ? ' (*Redis only*)' : '';
    return `| \`${usage.replaceAll('|', '\\|')}\` | ${command.summary}${note} |\n`;
  });
  return `| command | what it does |\n|---|---|\n${lines.join('')}`;
}

function referencePage(): string {
  const sections = [...new Set(COMMANDS.map(({ group }) => group))].map((group) => {
    const commands = SORTED.filter((it) => it.group === group && !isInternal(it));
    const title = group === 'json' ? 'JSON' : group[0]!.toUpperCase() + group.slice(1);
    return `\n## ${title}\n\n${tableOf(commands)}`;
  });
  return `# Commands

${GENERATED}

[redis.md](../develop/redis.md) and [differences.md](differences.md) say how these commands differ from Redis'.
The prompt, the console and the libraries' generic call can send all but those marked *Redis only*.
\`COMMAND LIST\` also shows the commands that only nodes and \`kv\` send, and \`COMMAND DOCS\` describes them.
${sections.join('')}`;
}

export const PAGES = [{ path: 'docs/reference/commands.md', text: referencePage() }];

if (import.meta.main) {
  for (const { path, text } of PAGES) writeFileSync(new URL(`../${path}`, import.meta.url), text);
}
