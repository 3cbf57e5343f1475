/** Runs seeds one after the other, and reports their findings and what they have covered. */
import { Coverage } from './coverage.ts';
import { Plan } from './plan.ts';
import { type Finding, type RunOptions, runPlan } from './run.ts';

import { Subject } from './subject.ts';

export interface Flags {
  readonly seed?: number;
  readonly seeds?: number;
  readonly minutes?: number;
  readonly steps?: readonly number[];
  readonly trace?: boolean;
  readonly short?: boolean;
  readonly shrink: boolean;
  readonly without?: string;
}

const secondsSince = (start: number): string => ((performance.now() - start) / 1000).toFixed(1);

/** Seeds share a child process until one has a finding, because a new process is slow for seconds. */
let subject: Subject | null = null;

async function runSeed(
  seed: string,
  options: RunOptions,
  coverage: Coverage,
): Promise<Finding | null> {
  subject ??= new Subject(options.without);
  const finding = await runPlan(new Plan(seed), subject, options, coverage);
  if (finding !== null) subject = null;
  return finding;
}

/** It returns true if no seed had a finding. */
export async function search(flags: Flags): Promise<boolean> {
  const { seed: first = Date.now(), minutes = Infinity, without = null } = flags;
  const seeds = flags.seeds ?? (minutes === Infinity ? 1 : Infinity);
  const endAt = performance.now() + minutes * 60_000;
  const coverage = new Coverage();
  let [passed, failed] = [0, 0];
  for (let seed = first; seed < first + seeds && performance.now() < endAt; seed++) {
    const start = performance.now();
    const trace = (line: string) =>
      flags.trace && console.log(`${secondsSince(start).padStart(6)} s  ${line}`);
    const options = {
      steps: flags.steps ? new Set(flags.steps) : null,
      isShort: flags.short === true,
      without,
      trace,
    };
    const finding = await runSeed(`${seed}`, options, coverage);
    console.log(
      `seed ${seed}: ${finding === null ? 'ok' : 'FINDING'} after ${secondsSince(start)} s`,
    );
    if (finding === null) passed++;
    else {
      failed++;
      await report(`${seed}`, finding, options, flags.shrink);
    }
  }
  console.log(`\n${coverage.lines().join('\n')}\n\n${passed} passed, ${failed} failed`);
  await subject?.close();
  return failed === 0;
}

async function report(
  seed: string,
  finding: Finding,
  options: RunOptions,
  mayShrink: boolean,
): Promise<void> {
  console.log(`  ${finding.fault.replaceAll('\n', '\n    ')}\n  during ${finding.during}`);
  const isShrunk = mayShrink && finding.step === null && options.steps === null;
  const steps = isShrunk ? await shrink(seed, finding, options) : options.steps;
  let number = 0;
  for (const { label, text } of steps === null ? [] : new Plan(seed).steps()) {
    if (steps!.has(++number)) console.log(`  after step ${number}, ${label}: ${text}`);
  }
  const only = steps === null ? '' : ` --steps ${[...steps]}`;
  const short = options.isShort ? ' --short' : '';
  const without = options.without === null ? '' : ` --without ${options.without}`;
  console.log(
    `  repeat it: node test/system/limits/main.ts --seed ${seed}${only}${short}${without} --trace`,
  );
}

/** A final check does not know which request is to blame. This halves the steps while that check still fails. */
async function shrink(
  seed: string,
  { during, stepCount }: Finding,
  options: RunOptions,
): Promise<Set<number>> {
  const fails = async (steps: readonly number[]): Promise<boolean> =>
    (await runSeed(seed, { ...options, steps: new Set(steps), trace() {} }, new Coverage()))
      ?.during === during;
  let steps = Array.from({ length: stepCount }, (_, at) => at + 1);
  while (steps.length > 1) {
    const [early, late] = [steps.slice(0, steps.length >> 1), steps.slice(steps.length >> 1)];
    if (await fails(late)) steps = late;
    else if (await fails(early)) steps = early;
    else break;
  }
  return new Set(steps);
}
