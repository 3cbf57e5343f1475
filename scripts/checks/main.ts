/**
 * Runs a list of stages and sums their tallies. The last line is `N passed, N failed`.
 *
 * Usage: node scripts/checks/main.ts [test|core|ci|full]
 */
import { type Outcome, runStage, type Stage, statusOf, type Turn } from './stage.ts';
import { listNames, stagesOf } from './stages.ts';

/** The time budget assumes two cores. */
const STAGES_AT_ONCE = 2;

const FAILURE_LINE = /\bFAIL|✖|Error\b|❯ .*:\d+/;
const CONTEXT_LINES = 6;
const RECALLED_LINES = 24;
const RECALLED_WIDTH = 200;

async function main(): Promise<void> {
  const [asked = 'test'] = process.argv.slice(2);
  const list = listNames.find((name) => name === asked);
  if (list === undefined) {
    process.stderr.write(`unknown list "${asked}"; there are: ${listNames.join(', ')}\n`);
    process.exitCode = 2;
    return;
  }

  const stages = stagesOf(list);
  const outcomes: Outcome[] = [];
  const ends = new Map(stages.map(({ name }) => [name, Promise.withResolvers<void>()]));
  const run = async (turn: Turn, atOnce = 1): Promise<void> => {
    const waiting = stages.filter((stage) => stage.turn === turn);
    const worker = async () => {
      for (let stage = waiting.shift(); stage !== undefined; stage = waiting.shift()) {
        if (stage.after !== undefined) await ends.get(stage.after)!.promise;
        outcomes.push(await runAndReport(stage));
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

async function runAndReport(stage: Stage): Promise<Outcome> {
  const outcome = await runStage(stage);
  const status = statusOf(outcome);
  const mark = status.padEnd(4);
  const figures = stage.report === null ? '' : `${outcome.passed} passed, ${outcome.failed} failed`;
  const seconds = `${outcome.seconds.toFixed(1)} s`.padStart(7);
  const where = stage.turn === 'background' ? ' (in the background)' : '';
  process.stdout.write(`${mark} ${stage.name.padEnd(26)} ${seconds}  ${figures}${where}`.trimEnd());
  process.stdout.write('\n');
  if (status !== 'ok') process.stdout.write(`${indented(outcome.output)}\n`);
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

await main();
