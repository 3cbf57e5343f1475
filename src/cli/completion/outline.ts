/** What a shell needs to know about each command, read from the program that parses it. */
import type { Command, Option } from 'commander';
import { DEFAULT_COMMAND } from '../options/command-aliases.ts';

export interface Word {
  readonly name: string;
  readonly description: string;
}

export interface Flag extends Word {
  /** Its choices (none: any text), or a file name. Null: no value has to follow. */
  readonly value: readonly string[] | 'file' | null;
}

export interface Outline {
  /** Such as `kv config set`. */
  readonly path: string;
  /** Subcommands and the choices of arguments. */
  readonly words: readonly Word[];
  readonly flags: readonly Flag[];
}

/** `command` and all commands below it. */
export function outlinesOf(command: Command, path = command.name()): Outline[] {
  const help = command.createHelp();
  // `kv --id 1` stands for `kv serve --id 1`.
  const implied = command.commands.filter(
    (child) => command.parent === null && child.name() === DEFAULT_COMMAND,
  );
  const options = [...help.visibleOptions(command), ...implied.flatMap((child) => child.options)];
  const children = help.visibleCommands(command);
  const choices = command.registeredArguments.flatMap(({ argChoices = [], description }) =>
    argChoices.map((name) => ({ name, description })),
  );
  const names = children.map((child) => ({ name: child.name(), description: child.description() }));
  return [
    { path, words: [...names, ...choices], flags: options.flatMap(flagsOf) },
    ...children.flatMap((child) => outlinesOf(child, `${path} ${child.name()}`)),
  ];
}

function flagsOf(option: Option): Flag[] {
  const { short, long, description, required, argChoices = [] } = option;
  const isFile = /<(file|dir|path)>/.test(option.flags);
  const value = !required ? null : isFile ? 'file' : argChoices;
  return [short, long].flatMap((name) => (name === undefined ? [] : { name, description, value }));
}
