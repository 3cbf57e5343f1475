/** What the runner prints about each check, and about the whole run. */
import { type Outcome, statusOf } from './stage.ts';

const FAILURE_LINE = /\bFAIL|✖|Error\b|❯ .*:\d+/;
const CONTEXT_LINES = 6;
const RECALLED_LINES = 24;
const RECALLED_WIDTH = 200;
const SLOWEST_COUNT = 5;

const indented = (text: string): string => text.trimEnd().replaceAll(/^/gm, '     | ');
const whole = (seconds: number): string => `${Math.round(seconds)} s`;

export const sum = (numbers: readonly number[]): number =>
  numbers.reduce((total, each) => total + each, 0);

/** One line, and the output of a check that has something to say, unless it was shown already. */
export function outcomeText(outcome: Outcome, wasShown: boolean): string {
  const { stage, seconds, cpuSeconds, passed, failed, output } = outcome;
  const status = statusOf(outcome);
  const time = `${seconds.toFixed(1).padStart(6)} s ${whole(cpuSeconds).padStart(7)} of CPU`;
  const remarks = [
    stage.skipped ?? '',
    stage.report === null ? '' : `${passed} passed, ${failed} failed`,
    stage.turn === 'background' ? '(in the background)' : '',
  ];
  const line = `${status.padEnd(4)} ${stage.name.padEnd(24)} ${time}  ${remarks.filter(Boolean).join(' ')}`;
  const isQuiet = status === 'ok' || status === 'skip' || wasShown;
  return isQuiet ? line.trimEnd() : `${line.trimEnd()}\n${indented(output)}`;
}

/** Repeats the lines that say why a check failed, for the end of the log. A cut log keeps its end. */
export function failureText({ stage, output }: Outcome): string {
  let failedAt = -Infinity;
  const lines = output.split('\n').filter((line, at) => {
    if (FAILURE_LINE.test(line)) failedAt = at;
    return at - failedAt <= CONTEXT_LINES;
  });
  // A tool that marks no line says why at its end.
  if (lines.length === 0) lines.push(...output.trimEnd().split('\n').slice(-RECALLED_LINES));
  const shown = [...new Set(lines.map((line) => line.trim().slice(0, RECALLED_WIDTH)))];
  const reasons = shown.slice(0, RECALLED_LINES).map(indented);
  // A test that draws its seed prints the flag that repeats it.
  const flags = new Set([...(stage.flags ?? []), ...(/--seed \d+(?= repeats)/.exec(output) ?? [])]);
  const repeat = ['npm run check --', stage.name, ...flags].join(' ');
  return ['', `FAIL ${stage.name}; to repeat it: ${repeat}`, ...reasons].join('\n');
}

/** A check in the background waits for the others, so only its CPU time says what it costs. */
const costOf = ({ stage, seconds, cpuSeconds }: Outcome): number =>
  stage.turn === 'background' ? cpuSeconds : seconds;

const costText = (outcome: Outcome): string =>
  `${outcome.stage.name} ${whole(costOf(outcome))}${outcome.stage.turn === 'background' ? ' of CPU' : ''}`;

/** The slowest checks, and those over their budget. That fails nothing: the machine may be busy. */
export function timeLines(outcomes: readonly Outcome[]): string[] {
  const byCost = outcomes.toSorted((first, second) => costOf(second) - costOf(first));
  const over = byCost
    .filter((outcome) => costOf(outcome) > (outcome.stage.budgetSeconds ?? Infinity))
    .map((outcome) => `${costText(outcome)} (${whole(outcome.stage.budgetSeconds!)})`);
  const lines = over.length === 0 ? [] : [`Over their budgets: ${over.join(', ')}`];
  if (outcomes.length <= SLOWEST_COUNT) return lines;
  return [`Slowest: ${byCost.slice(0, SLOWEST_COUNT).map(costText).join(', ')}`, ...lines];
}

export function totalTimeText(seconds: number, budgetMinutes: number | undefined): string {
  const minutes = seconds / 60;
  const text = `${minutes.toFixed(1)} minutes in all`;
  if (budgetMinutes === undefined) return text;
  return `${text}, ${minutes > budgetMinutes ? 'OVER' : 'within'} the budget of ${budgetMinutes}`;
}
