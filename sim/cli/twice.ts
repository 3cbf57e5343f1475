/**
 * `--twice`, the determinism check. It runs a seed twice and reports the first event that differs.
 * For each run it shows the code that scheduled the event and the code that diverged.
 *
 * 1. Both runs share one fresh thread, so any state that the first leaks reaches the second.
 * 2. A nondeterministic leak may not recur while the event is watched. Then the report has the
 *    trace rows but no stacks.
 */
import { Worker } from 'node:worker_threads';
import { type Answer, EXIT, exitOf, type Print, seedJson } from './answer.ts';
import type { Comparison, EventStacks } from './compare-runs.ts';
import { failureText, passLine } from './print.ts';
import type { RunSpec } from './report.ts';
import type { TwiceTask } from './twice-worker.ts';

export interface TwiceReport extends Comparison {
  /** One per run; empty if the runs agree. */
  readonly eventStacks: readonly EventStacks[];
}

export async function runTwice(
  seed: string,
  spec: RunSpec,
  mutant: string | null,
): Promise<TwiceReport> {
  const task: TwiceTask = { seed, spec, mutant, watched: null };
  const comparison = await inThread<Comparison>(task);
  const { divergence: watched } = comparison;
  if (watched === null) return { ...comparison, eventStacks: [] };
  return { ...comparison, eventStacks: await inThread<EventStacks[]>({ ...task, watched }) };
}

function inThread<Result>(workerData: TwiceTask): Promise<Result> {
  const worker = new Worker(new URL('./twice-worker.ts', import.meta.url), { workerData });
  return new Promise((resolve, reject) => {
    worker.on('message', resolve);
    worker.on('error', reject);
  });
}

export function reportTwice(
  { report, divergence, eventStacks }: TwiceReport,
  { spec, mutant }: { readonly spec: RunSpec; readonly mutant: string | null },
  print: Print,
): Answer {
  const isPassed = report.verdict === 'pass';
  print(isPassed ? passLine(report) : failureText(report, spec, mutant));
  if (divergence === null) {
    print('  twice   the second run was the same, event by event');
    return { exitCode: exitOf(report), json: { ...seedJson(report), twice: 'agrees' } };
  }
  const { event, left, right } = divergence;
  print(`  twice   the runs differ from event ${event} on`);
  [left, right].forEach((row, at) => {
    print(`  run ${at + 1}   ${row === null ? 'had ended' : JSON.stringify(row)}`);
    for (const line of stackLines(eventStacks[at]!)) print(line);
  });
  const { timeUs, node } = (left ?? right)!;
  const simulatedMs = Math.floor(timeUs / 1_000);
  const found = { event, simulatedMs, node, stacks: eventStacks };
  const json = { ...seedJson(report), twice: 'diverges', divergence: found };
  return { exitCode: EXIT.violation, json };
}

function stackLines({ scheduledBy, decidedBy }: EventStacks): string[] {
  if (scheduledBy === null && decidedBy === null) return ['    no stack was captured'];
  const section = (what: string, stack: string | null): string[] =>
    stack === null ? [] : [`    ${what}`, ...stack.split('\n')];
  return [
    ...section('scheduled by', scheduledBy),
    ...section('first decided otherwise by', decidedBy),
  ];
}
