/**
 * Runs a list, or the checks that were named. Each function returns the exit code.
 *
 * The last line is `N passed, N failed`. A run that a signal has ended says so there, and fails.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';

import type { Size } from '../../test/system/harness/size.ts';
import { BUDGET_MINUTES, type Check, type ListName, SHARES, type Share } from './check.ts';
import { checksOf, currentCommit, shareOf, withBuilds } from './lists.ts';
import { type Pass, Progress } from './progress.ts';
import { runInTurns } from './schedule.ts';
import { type Outcome, runStage, type Stage } from './stage.ts';
import { type Choices, stageOf } from './stages.ts';
import { failureText, outcomeText, sum, timeLines, totalTimeText } from './summary.ts';

const FOLDER = 'build/checks';
/** A shell reports a process that a signal has ended as this number plus the signal's. */
const SIGNAL_BASE = 128;

const say = (...lines: readonly string[]): void => {
  for (const line of lines) process.stdout.write(`${line}\n`);
};

/** A signal stops the checks. The runner waits while they clean up, and then prints its summary. */
function stopOnSignals(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => controller.abort(signal));
  }
  // The terminal may be gone, and the checks must still be stopped.
  process.stdout.on('error', () => controller.abort('SIGHUP'));
  return controller.signal;
}

interface Run {
  readonly stop: AbortSignal;
  /** A check's output appears while it runs, unless it is a report for the runner. */
  readonly showsOutput?: boolean;
  readonly record?: (outcome: Outcome) => void;
}

function runStages(stages: readonly Stage[], { stop, showsOutput, record }: Run) {
  const isShown = ({ report }: Stage): boolean =>
    showsOutput === true && (report === null || report.isShown === true);
  return runInTurns(stages, (stage) => runStage(stage, { isShown: isShown(stage), stop }), {
    stop,
    ended(outcome) {
      record?.(outcome);
      say(outcomeText(outcome, isShown(outcome.stage)));
    },
  });
}

interface Ending {
  readonly stop: AbortSignal;
  readonly list?: ListName;
  /** The checks that an earlier run has passed, and that this one has left out. */
  readonly earlier?: readonly Pass[];
  readonly remarks?: readonly string[];
}

function conclude(outcomes: readonly Outcome[], ending: Ending): number {
  const { stop, list, earlier = [], remarks = [] } = ending;
  say(...outcomes.filter(({ failed }) => failed > 0).map(failureText));
  const passed = sum([...earlier, ...outcomes].map((it) => it.passed));
  const failed = sum(outcomes.map((it) => it.failed));
  const budget = list === undefined || earlier.length > 0 ? undefined : BUDGET_MINUTES[list];
  say('', ...timeLines(outcomes), ...remarks);
  say(totalTimeText(process.uptime(), stop.aborted ? undefined : budget));
  const isCut = stop.aborted && list !== 'endless';
  say(`${isCut ? 'Interrupted after ' : ''}${passed} passed, ${failed} failed`);
  if (isCut) return SIGNAL_BASE + constants.signals[stop.reason as NodeJS.Signals];
  return failed === 0 ? 0 : 1;
}

const oneAtATime = (stage: Stage): Stage => ({
  ...stage,
  turn: 'alone',
  // The budget of a check in the background is CPU time, which a run alone does not show.
  ...(stage.turn === 'background' ? { budgetSeconds: Infinity } : {}),
});

export async function runNamed(
  checks: readonly Check[],
  size: Size,
  choicesOf: (check: Check) => Choices,
): Promise<number> {
  const stop = stopOnSignals();
  const stages = checks.map((check) => oneAtATime(stageOf(check, size, choicesOf(check))));
  return conclude(await runStages(stages, { stop, showsOutput: true }), { stop });
}

export async function runList(list: ListName, size: Size): Promise<number> {
  const stop = stopOnSignals();
  const stages = checksOf(list).map((check) => stageOf(check, size));
  const outcomes = await runStages(stages, { stop, showsOutput: list === 'bench' });
  return conclude(outcomes, { stop, list });
}

export async function runCi(asked: Share | undefined): Promise<number> {
  const commit = currentCommit();
  const share = asked ?? (commit === null ? SHARES[0] : shareOf(commit));
  const checks = checksOf('ci', share);
  const names = checks.filter((check) => check.share !== undefined).map(({ name }) => name);
  const remark = `Share ${share} of ${SHARES.length}; to repeat it: .ci/run --share ${share}`;
  say(remark, `The share has: ${names.join(', ')}`, '');
  const stop = stopOnSignals();
  const stages = checks.map((check) => stageOf(check, 'short'));
  const outcomes = await runStages(stages, { stop });
  return conclude(outcomes, { stop, list: 'ci', remarks: [remark] });
}

export async function runFull(flags: { again?: true; keepPassed?: true }): Promise<number> {
  const progress = new Progress(join(FOLDER, 'full.jsonl'));
  if (flags.again) progress.forget();
  const passes = progress.passes();
  const kept = passes.filter(({ sources }) => flags.keepPassed || sources === progress.sources);
  if (kept.length < passes.length) {
    say(`${passes.length - kept.length} checks have passed on other sources, so they run again.`);
    say('To leave them out, stop this run and start it with --keep-passed.');
  }
  const all = checksOf('full');
  // A build runs again for a check that uses it, because its files may be gone or old.
  const left = withBuilds(all.filter(({ name }) => !kept.some((pass) => pass.name === name)));
  const checks = all.filter((check) => left.includes(check));
  const earlier = kept.filter(({ name }) =>
    all.some((it) => it.name === name && !left.includes(it)),
  );
  const remarks = earlier.length === 0 ? [] : earlierLines(earlier, progress.sources);
  say(...remarks);

  const stop = stopOnSignals();
  const stages = checks.map((check) => stageOf(check, 'full'));
  const outcomes = await runStages(stages, { stop, record: (it) => progress.record(it) });
  if (stop.aborted || outcomes.some(({ failed }) => failed > 0)) {
    remarks.push('The same command goes on with the checks that have not passed.');
    remarks.push('After a fix, add --keep-passed: npm run ci:full -- --keep-passed');
  } else progress.forget();
  return conclude(outcomes, { stop, list: 'full', earlier, remarks });
}

function earlierLines(earlier: readonly Pass[], sources: string): string[] {
  const lines = [`${earlier.length} checks have passed in an earlier run; --again repeats them.`];
  const stale = earlier.filter((pass) => pass.sources !== sources);
  for (const [other, passes] of Map.groupBy(stale, (pass) => pass.sources)) {
    lines.push(`Passed on other sources (${other}): ${passes.map(({ name }) => name).join(', ')}`);
  }
  return lines;
}

/** Goes on after a failure, whose output it saves, until a signal comes. */
export async function runEndless(seconds: number | undefined): Promise<number> {
  const stop = stopOnSignals();
  const choicesOf = (check: Check): Choices =>
    seconds === undefined || check.searchSeconds === undefined ? {} : { seconds };
  const stages = checksOf('endless').map((it) => oneAtATime(stageOf(it, 'large', choicesOf(it))));
  /** The sums of each check, with the output of its latest failure. */
  const totals = new Map<string, Outcome>();
  const record = (outcome: Outcome): void => {
    const { name } = outcome.stage;
    const { passed = 0, failed = 0, output = '' } = totals.get(name) ?? {};
    const sums = { passed: passed + outcome.passed, failed: failed + outcome.failed };
    totals.set(name, { ...outcome, ...sums, output: outcome.failed > 0 ? outcome.output : output });
    if (outcome.failed === 0) return;
    const file = join(FOLDER, `${name}-${new Date().toISOString().replaceAll(':', '')}.log`);
    mkdirSync(FOLDER, { recursive: true });
    writeFileSync(file, outcome.output);
    say(`${name} has failed; ${file} has its output.`);
  };
  for (let round = 1; !stop.aborted; round++) {
    say(`Round ${round}. Ctrl-C ends the list, and prints what has failed.`);
    await runStages(stages, { stop, record });
  }
  return conclude([...totals.values()], { stop, list: 'endless' });
}
