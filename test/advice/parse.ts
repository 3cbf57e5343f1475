/** Gives an advised command to the real parser of `kv`, and runs no action. */
import { type Argument, type Command, CommanderError, type Option } from 'commander';
import { COMMANDS, DESCRIBING_COMMANDS } from '../../src/cli/command-table.ts';
import { readAssignment } from '../../src/cli/config.ts';
import { withCommand } from '../../src/cli/options/command-aliases.ts';
import { newProgram } from '../../src/cli/program.ts';
import { FURTHER_COMMANDS } from '../../src/commands.ts';
import { findSetting } from '../../src/core/setting-table.ts';
import { type Advice, VALUE } from './collect.ts';

const ROWS = [...COMMANDS, ...FURTHER_COMMANDS, ...DESCRIBING_COMMANDS];
const FILES = await Promise.all(ROWS.map((row) => row.load()));

/** The reader, or the running program, puts something in its place. It passes as any value. */
const isPlaceholder = (word: string): boolean => /\b[A-Z][A-Z_]*\b|…/.test(word);

function acceptPlaceholders(parameter: Argument | Option): void {
  const parse = parameter.parseArg?.bind(parameter);
  if (parse === undefined) return;
  parameter.argParser((text, before) =>
    isPlaceholder(text) ? (before ?? []) : parse(text, before),
  );
}

/** `isWhole`: arguments and flags that a command requires must be there. */
function parserOf(isWhole: boolean): Command {
  const prepare = (command: Command): Command => {
    command.configureOutput({ writeOut: () => {}, writeErr: () => {} });
    for (const parameter of [...command.options, ...command.registeredArguments]) {
      acceptPlaceholders(parameter);
    }
    if (!isWhole) {
      for (const option of command.options) option.makeOptionMandatory(false);
      for (const argument of command.registeredArguments) argument.argOptional();
    }
    if (command.commands.length === 0) command.action(() => {});
    command.commands.forEach(prepare);
    return command;
  };
  return prepare(newProgram(FILES));
}

const [WHOLE, MENTION] = [parserOf(true), parserOf(false)];

/** The deepest command that the words name, and how many words that takes. */
function commandAt(words: readonly string[], command = WHOLE, depth = 0): [Command, number] {
  const child = command.commands.find((it) => it.name() === words[depth]);
  return child === undefined ? [command, depth] : commandAt(words, child, depth + 1);
}

/** Cuts off the rest of the sentence, which begins with the first plain word that is no value. */
function wordsOf({ words, isDelimited, isWhole }: Advice): readonly string[] {
  if (isDelimited) return words;
  const [command, depth] = commandAt(words);
  const isValue = (word: string, at: number): boolean => {
    if (!/^[a-z']+$/.test(word)) return true;
    if (at === depth && isWhole && command.commands.length > 0) return true;
    if (['or', 'and'].includes(word) || words[at - 1]?.startsWith('-')) return false;
    return command.name() === 'set' && at < depth + 2;
  };
  const end = words.findIndex((word, at) => at >= depth && !isValue(word, at));
  return end < 0 ? words : words.slice(0, end);
}

/** Null: the parser accepts the words. */
export function refusalOf(words: readonly string[], isWhole = true): string | null {
  const [command, depth] = commandAt(words);
  const isGroup = command.commands.length > 0;
  if (isGroup && (depth === words.length ? !isWhole : isPlaceholder(words[depth]!))) return null;
  const parser = isWhole ? WHOLE : MENTION;
  try {
    const names = parser.commands.map((it) => it.name());
    parser.parse(withCommand(words, names), { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    const isFlagMention = !isWhole && error.code === 'commander.optionMissingArgument';
    if (isFlagMention) return refusalOf([...words, VALUE], false);
    if (error.code === 'commander.help') return 'a subcommand is missing';
    return error.exitCode === 0 ? null : error.message.replace(/\s+/g, ' ');
  }
  return command.name() === 'set' ? settingRefusalOf(commandAt(words, parser)[0].args) : null;
}

/** `kv config set` reads its arguments only in its action. */
function settingRefusalOf([name, value]: readonly string[]): string | null {
  if (name === undefined || isPlaceholder(name)) return null;
  if (value === undefined || isPlaceholder(value)) {
    return findSetting(name)?.isFixed || findSetting(name) === null
      ? `${name} cannot be set`
      : null;
  }
  const assignment = readAssignment(name, value);
  return typeof assignment === 'string' ? assignment : null;
}

/** Numbers, sizes and constants need no quotes. Lists of flags are quoted where they are made. */
const NEEDS_NO_QUOTES =
  /\bshellWord\b|^exact(Size|Duration)Text\(|^[A-Z_\d]+$|^SINCE\.|(^|\.)(id|node|group|index|level|revision|count|port)$|[fF]lags\b/;

/** Says what is wrong with the advice and how to correct it, or returns null. */
export function faultOf(advice: Advice): string | null {
  const words = wordsOf(advice);
  const text = words.join(' ');
  // A value at the end may also be several words, or none.
  const hasOpenEnd = words.at(-1)?.endsWith(VALUE) === true;
  const isWhole =
    advice.isWhole && !hasOpenEnd && (advice.isDelimited || !isCompleted(advice, words));
  const refusal = refusalOf(words, isWhole);
  const start = `${advice.place} advises "kv ${text}"`;
  if (
    refusal !== null &&
    !(words.at(-1) === VALUE && refusalOf(words.slice(0, -1), false) === null)
  ) {
    const remedy =
      refusalOf(words, false) === null
        ? 'After the word "run" a command must be whole. Add what is missing, with a word in capitals such as PLACE for what the reader fills in'
        : 'Correct the message, or add the flag to the command. If words of the sentence were taken for arguments, put the command in backticks';
    return `${start}, which kv refuses (${refusal}). ${remedy}.`;
  }
  const units = text.split(VALUE).slice(1);
  const bare = units.findIndex(
    (unit, at) => !/^([KMG]iB|m?s)\b/.test(unit) && !NEEDS_NO_QUOTES.test(advice.values[at] ?? ''),
  );
  if (bare < 0) return null;
  const value = advice.values[bare];
  return `${start}, and does not quote ${value} for the shell. Write shellWord(${value}), from src/terminal/quoting.ts.`;
}

/** Whether the sentence goes on to say what the command lacks, as in "run kv restore again". */
const isCompleted = ({ words }: Advice, own: readonly string[]): boolean =>
  ['again', 'with', 'or'].includes(words[own.length] ?? '');
