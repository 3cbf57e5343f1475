/**
 * Runs checks of registry.ts and sums their tallies. The last line is `N passed, N failed`.
 *
 * Usage: node scripts/checks/main.ts [LIST | NAME…] [--full] [--list]
 */

import { program } from 'commander';
import { exitOnClosedStdout } from '../../src/terminal/output.ts';
import { type Form, LIST_NAMES } from './check.ts';
import { CHECKS } from './registry.ts';
import { type Outcome, runStage, type Stage, statusOf, type Turn } from './stage.ts';
import { IS_PRESENT, listsOf, stagesNamed, stagesOf, wordsOf } from './stages.ts';

/** The time budget assumes two cores. */
const STAGES_AT_ONCE = 2;

const FAILURE_LINE = /\bFAIL|✖|Error\b|❯ .*:\d+/;
const CONTEXT_LINES = 6;
const RECALLED_LINES = 24;
const RECALLED_WIDTH = 200;
const EXIT_USAGE = 2;

interface Flags {
  readonly full: boolean;
  readonly list: boolean;
}

async function main(names: readonly string[], flags: Flags): Promise<void> {
  const form = flags.full ? 'full' : 'short';
  const list = LIST_NAMES.find((name) => names.length === 1 && name === names[0]);
  const unknown = names.find((name) => name !== list && !CHECKS.some((it) => it.name === name));
  if (LIST_NAMES.some((name) => name === unknown)) {
    program.error(`error: "${unknown}" is a list, so it must be the only name.`);
  }
  if (unknown !== undefined) {
    program.error(`error: there is no check "${unknown}". --list shows the names.`);
  }
  if (flags.list) return printRows(names, list === 'test' || list === 'full' ? list : form);
  if (names.length === 0) program.help({ error: true });
  if (list !== 'core' && !IS_PRESENT['native helper']()) {
    process.stdout.write('There is no native helper, so only the plain ports are tested.\n');
  }
  if (list === undefined) await runAll(stagesNamed(names, form), true);
  else await runAll(stagesOf(list, flags.full), list === 'bench');
}

function printRows(names: readonly string[], form: Form): void {
  exitOnClosedStdout();
  for (const check of CHECKS) {
    const lists = listsOf(check);
    if (names.length > 0 && ![check.name, ...lists].some((it) => names.includes(it))) continue;
    const line = wordsOf(check, form).join(' ');
    process.stdout.write(`${check.name.padEnd(24)} ${lists.join(' ').padEnd(18)} ${line}\n`);
  }
}

async function runAll(stages: readonly Stage[], showsOutput: boolean): Promise<void> {
  const outcomes: Outcome[] = [];
  const ends = new Map(stages.map(({ name }) => [name, Promise.withResolvers<void>()]));
  const run = async (turn: Turn, atOnce = 1): Promise<void> => {
    const waiting = stages.filter((stage) => stage.turn === turn);
    const worker = async () => {
      for (let stage = waiting.shift(); stage !== undefined; stage = waiting.shift()) {
        if (stage.after !== undefined) await ends.get(stage.after)!.promise;
        outcomes.push(await runAndReport(stage, showsOutput && stage.report === null));
        ends.get(stage.name)!.resolve();
      }
    };
    await Promise.all(Array.from({ length: atOnce }, worker));
  };
  await run('shared', STAGES_AT_ONCE);
  await Promise.all([run('alone'), run('background')]);
  await run('last');

  for (const outcome of outcomes) if (outcome.failed > 0) recall(outcome);
  const passed = sum(outcomes.map((outcome) => outcome.passed));
  const failed = sum(outcomes.map((outcome) => outcome.failed));
  process.stdout.write(`\n${(process.uptime() / 60).toFixed(1)} minutes in all\n`);
  process.stdout.write(`${passed} passed, ${failed} failed\n`);
  process.exitCode = failed === 0 ? 0 : 1;
}

async function runAndReport(stage: Stage, isShown: boolean): Promise<Outcome> {
  const outcome = await runStage(stage, isShown);
  const status = statusOf(outcome);
  const mark = status.padEnd(4);
  const figures = stage.report === null ? '' : `${outcome.passed} passed, ${outcome.failed} failed`;
  const seconds = `${outcome.seconds.toFixed(1)} s`.padStart(7);
  const where = stage.turn === 'background' ? ' (in the background)' : '';
  process.stdout.write(`${mark} ${stage.name.padEnd(26)} ${seconds}  ${figures}${where}`.trimEnd());
  process.stdout.write('\n');
  if (status !== 'ok' && !isShown) process.stdout.write(`${indented(outcome.output)}\n`);
  return outcome;
}

/** Repeats what failed, and the lines that say why, at the end of the log. A cut log keeps its end. */
function recall({ stage, output }: Outcome): void {
  let failedAt = -Infinity;
  const lines = output.split('\n').filter((line, at) => {
    if (FAILURE_LINE.test(line)) failedAt = at;
    return at - failedAt <= CONTEXT_LINES;
  });
  // A tool that marks no line says why at its end.
  if (lines.length === 0) lines.push(...output.trimEnd().split('\n').slice(-RECALLED_LINES));
  const shown = [...new Set(lines.map((line) => line.trim().slice(0, RECALLED_WIDTH)))];
  process.stdout.write(`\nFAIL ${stage.name}\n`);
  for (const line of shown.slice(0, RECALLED_LINES)) process.stdout.write(`${indented(line)}\n`);
}

function indented(text: string): string {
  return text.trimEnd().replaceAll(/^/gm, '     | ');
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}

await program
  .name('npm run check --')
  .argument('[names...]', `checks and benchmarks, or one of the lists ${LIST_NAMES.join(', ')}`)
  .option('--full', 'run the full form instead of the short one', false)
  .option(
    '--list',
    'print the name, the lists and the command line of each, and run nothing',
    false,
  )
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : EXIT_USAGE))
  .action(main)
  .parseAsync();
