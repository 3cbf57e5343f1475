/** Runs seeds one after the other, and reports their findings and what they have covered. */
import { FEATURE_LEVEL_MAX } from '../../../src/core/capabilities.ts';
import { Coverage } from './coverage.ts';
import { Plan } from './plan.ts';
import { type Finding, type RunOptions, runPlan } from './run.ts';
import { Subject } from './subject.ts';

export interface Search extends Omit<RunOptions, 'trace'> {
  readonly firstSeed: number;
  readonly seedsMax: number;
  /** No seed but the first starts after this time. */
  readonly seconds: number;
  readonly isTraced: boolean;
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
  const finding = await runPlan(new Plan(seed, options.levelMax), subject, options, coverage);
  if (finding !== null) subject = null;
  return finding;
}

export const closeSubject = async (): Promise<unknown> => await subject?.close();

/** Returns the seeds that have a finding. */
export async function search(asked: Search): Promise<number[]> {
  const endAt = performance.now() + asked.seconds * 1000;
  const coverage = new Coverage();
  const failed: number[] = [];
  let seed = asked.firstSeed;
  do {
    const start = performance.now();
    const trace = (line: string) =>
      asked.isTraced && console.log(`${secondsSince(start).padStart(6)} s  ${line}`);
    const options = { ...asked, trace };
    const finding = await runSeed(`${seed}`, options, coverage);
    console.log(
      `seed ${seed}: ${finding === null ? 'ok' : 'FINDING'} after ${secondsSince(start)} s`,
    );
    if (finding !== null) {
      failed.push(seed);
      await report(`${seed}`, finding, options);
    }
  } while (++seed < asked.firstSeed + asked.seedsMax && performance.now() < endAt);
  console.log(`\n${coverage.lines().join('\n')}\n`);
  return failed;
}

async function report(seed: string, finding: Finding, options: RunOptions): Promise<void> {
  console.log(`  ${finding.fault.replaceAll('\n', '\n    ')}\n  during ${finding.during}`);
  // The cause of a known fault need not be searched for.
  const isShrunk = options.without === null && finding.step === null && options.steps === null;
  const steps = isShrunk ? await shrink(seed, finding, options) : options.steps;
  let number = 0;
  for (const { label, text } of steps === null ? [] : new Plan(seed, options.levelMax).steps()) {
    if (steps!.has(++number)) console.log(`  after step ${number}, ${label}: ${text}`);
  }
  const only = steps === null ? '' : ` APEX_TEST_STEPS=${[...steps]}`;
  const without = options.without === null ? '' : ` APEX_TEST_WITHOUT=${options.without}`;
  const level =
    options.levelMax === FEATURE_LEVEL_MAX ? '' : ` APEX_TEST_LEVEL=${options.levelMax}`;
  const flags = `--size ${options.isShort ? 'short' : 'full'} --seed ${seed} --seconds 1`;
  console.log(
    `  repeat it: APEX_TEST_TRACE=1${only}${without}${level} npm run check -- limits ${flags}`,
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
