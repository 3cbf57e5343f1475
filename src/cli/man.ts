/** `kv man`: prints the manual page, made from the same descriptions as `--help`. */
import type { Command } from 'commander';
import { EXIT } from '../base/exit.ts';
import { SERVICE, VERSION } from './version.ts';

export function register(program: Command): void {
  program.command('man').action(() => {
    process.stdout.write(`${manPage(program).join('\n')}\n`);
  });
}

function manPage(program: Command): string[] {
  const statuses = Object.entries(EXIT).flatMap(([name, status]) =>
    item(`${status}`, name.toLowerCase().replaceAll('_', ' ')),
  );
  return [
    `.TH KV 1 "" "${SERVICE} ${VERSION}" "User Commands"`,
    // No hyphenation or justification: they would split flags.
    '.nh',
    '.ad l',
    '.SH NAME',
    `kv \\- ${roff(program.description())}`,
    '.SH SYNOPSIS',
    roff(program.createHelp().commandUsage(program)),
    '.SH OPTIONS',
    ...parameters(program),
    '.SH COMMANDS',
    ...program.commands.flatMap(section),
    '.SH EXIT STATUS',
    ...statuses,
  ];
}

function section(command: Command): string[] {
  return [
    `.SS "${roff(command.createHelp().commandUsage(command))}"`,
    roff(command.description()),
    ...parameters(command),
    ...notes(command),
    ...command.commands.flatMap(section),
  ];
}

/** Arguments and flags. Every command has --help, so only the program lists it. */
function parameters(command: Command): string[] {
  const help = command.createHelp();
  const options = help
    .visibleOptions(command)
    .filter(({ long }) => long !== '--help' || command.parent === null);
  const groups = Map.groupBy(options, ({ helpGroupHeading = '' }) => helpGroupHeading);
  const headings = [...groups.keys()].sort();
  return [
    ...help
      .visibleArguments(command)
      .flatMap((argument) => item(help.argumentTerm(argument), help.argumentDescription(argument))),
    ...headings.flatMap((heading) => [
      ...(heading === '' ? [] : ['.PP', roff(heading)]),
      ...groups
        .get(heading)!
        .flatMap((one) => item(help.optionTerm(one), help.optionDescription(one))),
    ]),
  ];
}

/** The text that a command adds to its help. Commander reveals it only by printing it. */
function notes(command: Command): string[] {
  let printed = '';
  command
    .configureHelp({ formatHelp: () => '' })
    .configureOutput({
      writeOut: (text) => {
        printed += text;
      },
    })
    .outputHelp();
  const text = printed.trim();
  return text === '' ? [] : ['.PP', '.nf', roff(text), '.fi'];
}

const item = (term: string, text: string): string[] => ['.TP', `\\fB${roff(term)}\\fR`, roff(text)];

const ESCAPES: Readonly<Record<string, string>> = {
  '\\': '\\e',
  '-': '\\-',
  '"': '\\(dq',
  "'": '\\(aq',
  '`': '\\(ga',
};

/** Keeps text literal: roff gives a meaning to these characters, and to a dot that starts a line. */
function roff(text: string): string {
  const unicode = (letter: string): string =>
    `\\[u${letter.codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0')}]`;
  return text
    .replace(/[\\"'`-]|\P{ASCII}/gu, (letter) => ESCAPES[letter] ?? unicode(letter))
    .replace(/^\./gm, '\\&.');
}
