/** Help, suggestions and completion. All come from the command table. */

import { type ByteString, toByteString } from '../../terminal/quoting.ts';
import { suggestion } from '../options/suggestion.ts';
import { quoted } from './arguments.ts';
import type { Command } from './commands/command.ts';
import { COMMANDS, commandNamed, needsRedisConnection, subcommandsOf } from './commands/table.ts';
import { type Mistake, mistake, type Reply } from './reply.ts';

export { COMMANDS };

const NAMES = COMMANDS.map(({ name }) => name);
const FIRST_WORDS = [...new Set(NAMES.map((name) => name.split(' ')[0]!))];
/** The list shortens a longer usage. */
const USAGE_WIDTH = 30;

/** What other stores call our commands. */
const SYNONYMS: ReadonlyMap<string, string> = new Map([
  ['DELETE', 'DEL'],
  ['REMOVE', 'DEL'],
  ['RM', 'DEL'],
  ['LS', 'KEYS'],
  ['LIST', 'KEYS'],
  ['BEGIN', 'MULTI'],
  ['COMMIT', 'EXEC'],
  ['ROLLBACK', 'DISCARD'],
  ['STATS', 'METRICS'],
]);

export const usageOf = ({ name, words }: Command): string => `${name} ${words}`.trimEnd();

/** Text that is pasted from a web page often has it. */
const NO_BREAK_SPACE = toByteString('\u00a0');

export function unknownCommand(text: ByteString): Mistake {
  if (text.includes(NO_BREAK_SPACE)) {
    return mistake('UNKNOWN_COMMAND', `${quoted(text)} has a no-break space; use a plain space`);
  }
  return mistake('UNKNOWN_COMMAND', `${quoted(text)}; ${hintFor(text.toUpperCase())}`);
}

function hintFor(name: string): string {
  if (needsRedisConnection(name)) return 'it needs a Redis connection, so use redis-cli';
  if (subcommandsOf(name).length > 0) return `HELP ${name} lists its subcommands`;
  const near = SYNONYMS.get(name) ?? suggestion(name, name.includes(' ') ? NAMES : FIRST_WORDS);
  return near === null ? 'HELP lists the commands' : `did you mean ${near}?`;
}

export function helpOn(topic: ByteString | null): Reply {
  if (topic === null) return { kind: 'help', text: overview() };
  const commands = [commandNamed(topic) ?? [], subcommandsOf(topic)].flat();
  if (commands.length === 0) return unknownCommand(topic);
  const text = commands.map((command) => `${usageOf(command)}\n  ${command.does}`).join('\n');
  return { kind: 'help', text };
}

function overview(): string {
  const lines = COMMANDS.flatMap((command, at) => {
    const line = `  ${shortUsageOf(command).padEnd(USAGE_WIDTH)}  ${command.does}`;
    return command.group === COMMANDS[at - 1]?.group ? [line] : [command.group, line];
  });
  return [...lines, 'HELP with a name, such as HELP SET, shows all options.'].join('\n');
}

function shortUsageOf(command: Command): string {
  const usage = usageOf(command);
  if (usage.length <= USAGE_WIDTH) return usage;
  return command.name + ` ${command.words}`.replace(/ (\[|<?[A-Z]{2}).*/, ' […]');
}

/** Completes the last word: a command's name, or one of its options. Returns it, too. */
export function complete(line: string): [string[], string] {
  const words = line.trimStart().split(/\s+/);
  const typed = words.at(-1)!;
  const fitting = candidatesAfter(words.slice(0, -1)).filter((candidate) =>
    candidate.startsWith(typed.toUpperCase()),
  );
  return [fitting.map((candidate) => `${candidate} `), typed];
}

function candidatesAfter([name, ...given]: readonly string[]): readonly string[] {
  if (name === undefined) return FIRST_WORDS;
  const subcommands = subcommandsOf(name);
  if (subcommands.length > 0) {
    if (given.length === 0) return subcommands.map((each) => each.name.split(' ')[1]!);
    return candidatesAfter([`${name} ${given[0]}`, ...given.slice(1)]);
  }
  const command = commandNamed(name);
  if (command === null) return [];
  if (command.trait === 'topic') return given.length === 0 ? FIRST_WORDS : [];
  const words = command.words.replace(/ \[[a-z -]+\.\.\.\]/g, '').split(' ');
  const required = words.findIndex((word) => /[A-Z]/.test(word));
  return given.length < required ? [] : [...new Set(command.words.match(/[A-Z][A-Z\d_-]*/g))];
}
