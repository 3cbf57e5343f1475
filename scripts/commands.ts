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

/** The commands that neither Redis nor Valkey has, so that no other manual has their syntax. */
const OWN =
  /^(audit|certificate|changes|groups|index|lease|member|notifications|settings)\||^(acl\|readable|range|xinfo\|idle)$/;
/** Redis has these in modules. Their syntax shows which of its options exist here. */
const MODULES: readonly string[] = ['json', 'bloom', 'search'];

const namesOf = (commands: readonly AnyCommand[]): string => commands.map(nameOf).join(', ');

function sectionOf(group: string): string {
  const commands = SORTED.filter((it) => it.group === group && !isInternal(it));
  const described = commands.filter(({ name }) => MODULES.includes(group) || OWN.test(name));
  const named = commands.filter((it) => !described.includes(it));
  const redisOnly = named.filter((it) => hasFlag(it, COMMAND.CONNECTION));
  const anywhere = named.filter((it) => !redisOnly.includes(it));
  const title = group === 'json' ? 'JSON' : group[0]!.toUpperCase() + group.slice(1);
  const paragraphs = [
    `## ${title}\n`,
    anywhere.length > 0 && `${namesOf(anywhere)}\n`,
    redisOnly.length > 0 && `*Redis only:* ${namesOf(redisOnly)}\n`,
    described.length > 0 && tableOf(described),
  ];
  return paragraphs.filter(Boolean).join('\n');
}

const referencePage = (): string => `# Commands

${GENERATED}

This page names every command. The commands of Redis and Valkey work as their manuals say, apart from [the differences](differences.md).
The tables describe our own commands, and those of JSON, Bloom filters and search. For the others, \`HELP name\` in \`kv client\` and \`COMMAND DOCS\` show the syntax.

\`kv client\`, the console and the libraries' \`call\` can send all but those marked *Redis only*.
\`COMMAND LIST\` also shows the commands that only nodes and \`kv\` send.

${[...new Set(COMMANDS.map(({ group }) => group))].map(sectionOf).join('\n')}`;

export const PAGES = [{ path: 'docs/reference/commands.md', text: referencePage() }];

if (import.meta.main) {
  for (const { path, text } of PAGES) writeFileSync(new URL(`../${path}`, import.meta.url), text);
}
