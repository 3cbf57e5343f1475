/** Writes the manual's two pages of commands from the tables of commands and settings. */
import { writeFileSync } from 'node:fs';
import { COMMAND, hasFlag, isInternal } from '../src/core/commands/row.ts';
import type { AnyCommand } from '../src/core/protocol/resp/local.ts';
import { COMMANDS } from '../src/core/protocol/resp/table.ts';
import { SETTING_TABLE } from '../src/core/setting-table.ts';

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
\`COMMAND LIST\` also shows the [commands that only nodes and \`kv\` send](../internals/commands.md).
${sections.join('')}`;
}

function levelLines(): string[] {
  const levels = new Set([...COMMANDS, ...SETTING_TABLE].map(({ level }) => level).filter(Boolean));
  return [...levels]
    .sort((a, b) => a - b)
    .map((level) => {
      const commands = SORTED.filter((it) => it.level === level).map(nameOf);
      const settings = SETTING_TABLE.filter((it) => it.level === level).map(
        (it) => `\`${it.name}\``,
      );
      return `| ${level} | ${commands.join(', ')} | ${settings.join(', ')} |\n`;
    });
}

const internalPage = (): string => `# Internal commands

${GENERATED}

Nodes, \`kv\` and the dashboard send these commands as steps of longer procedures. Programs use [the other commands](../reference/commands.md).

${tableOf(SORTED.filter(isInternal))}
## Feature levels

This table has the [feature level](../operate/upgrades.md#feature-levels) that each command needs in its full form, and the first level at which
each setting can be set. The node that gets one of the remaining commands answers it at any level.

| level | commands | settings |
|---|---|---|
${levelLines().join('')}`;

export const PAGES = [
  { path: 'docs/reference/commands.md', text: referencePage() },
  { path: 'docs/internals/commands.md', text: internalPage() },
];

if (import.meta.main) {
  for (const { path, text } of PAGES) writeFileSync(new URL(`../${path}`, import.meta.url), text);
}
