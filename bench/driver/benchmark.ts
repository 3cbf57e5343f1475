/** What a benchmark is to the command line: its flags, and a function that returns its reports. */
import { tmpdir } from 'node:os';
import { type Command, Option } from 'commander';
import type { Flag, ValuesOf } from './flags.ts';
import { machineAt, machineLine } from './machine.ts';

export interface Report {
  readonly text: string;
  /** The members that it adds to the object of `--json`. */
  readonly json: object;
  /** False if a request failed or a figure missed its limit. */
  readonly isPassed: boolean;
}

/** Adds the benchmark's flags and its action to a command. */
export type Benchmark = (command: Command) => void;

/** A benchmark lacks a program or got flags that contradict each other. The user sees no stack. */
export class CannotRun extends Error {}

/** Reports progress. Only results go to stdout. */
export const say = (line: string): void => void process.stderr.write(`${line}\n`);

function optionOf(key: string, flag: Flag<unknown>): Option {
  const name = key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  const option = new Option(`--${name} ${flag.argument}`.trim(), flag.help).default(flag.otherwise);
  if (flag.parse !== undefined) option.argParser(flag.parse);
  return option.conflicts([...(flag.conflicts ?? [])]);
}

/** The flag `valueBytes` is written `--value-bytes`. Every benchmark also has `--json`. */
export function defineBenchmark<Flags extends Record<string, Flag<unknown>>>(
  flags: Flags,
  run: (values: ValuesOf<Flags>) => Promise<Report>,
  { showsMachine = true } = {},
): Benchmark {
  return (command) => {
    for (const [key, flag] of Object.entries(flags)) command.addOption(optionOf(key, flag));
    command.option('--json', 'print one JSON object as the last line', false);
    command.action(async () => {
      const { json: isJson, ...values } = command.opts();
      const machine = showsMachine ? machineAt(tmpdir()) : undefined;
      try {
        const { text, json, isPassed } = await run(values as ValuesOf<Flags>);
        const head = machine === undefined ? '' : `${machineLine(machine)}\n`;
        (isJson ? process.stderr : process.stdout).write(head + text);
        if (isJson) console.log(JSON.stringify({ bench: command.name(), machine, ...json }));
        process.exitCode = isPassed ? 0 : 1;
      } catch (error) {
        if (!(error instanceof CannotRun)) throw error;
        say(error.message);
        process.exitCode = 1;
      }
    });
  };
}

/** Joins the reports of a benchmark's parts. In the JSON object, each has the name of its part. */
export function joinReports(parts: Readonly<Record<string, Report | false>>): Report {
  const reports = Object.entries(parts).filter((part): part is [string, Report] => !!part[1]);
  return {
    text: reports.map(([, { text }]) => text).join('\n'),
    json: Object.fromEntries(reports.map(([name, { json }]) => [name, json])),
    isPassed: reports.every(([, { isPassed }]) => isPassed),
  };
}
