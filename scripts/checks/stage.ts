/**
 * One check as it runs: a command of its own, and how to read its result.
 *
 * A test runner counts its tests; every other tool counts as one check. A stage that exits with an
 * error has at least one failure, whatever its report says. A stage has a process group of its
 * own, and what it leaves running there is killed, so that it cannot load the next stage.
 */
import { spawn } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

export interface Tally {
  readonly passed: number;
  readonly failed: number;
}

/**
 * When a stage runs.
 *
 * - `shared`: first, two at a time.
 * - `alone`: then one at a time, because they need both cores or start real processes.
 * - `background`: beside those, on the CPU time that they leave. These must not depend on timing.
 *   They run one at a time, and two at a time once those have ended.
 * - `last`: one at a time, after all others.
 */
export type Turn = 'shared' | 'alone' | 'background' | 'last';

export interface Stage {
  readonly name: string;
  readonly command: readonly [string, ...string[]];
  readonly turn: Turn;
  /** How to read a test runner's counts; null for other tools. */
  readonly report: Report | null;
  /** Any output of this stage is a warning, which is shown even if the stage passes. */
  readonly warns?: true;
  /** In the background: a tool gives up if it waits too long, so it gets a tenth of a busy machine. */
  readonly hasDeadlines?: true;
  /** The name of an earlier stage that must have ended first. */
  readonly after?: string;
  /** The stage's part of its list's budget. In the background, that is CPU time. */
  readonly budgetSeconds?: number;
  /** Why this machine cannot run the check. */
  readonly skipped?: string;
  /** The flags with which `npm run check -- NAME` runs the same again. */
  readonly flags?: readonly string[];
}

export interface Report {
  /** The file that the runner writes it to; null for its standard output. */
  readonly file: string | null;
  readonly tally: (text: string) => Tally;
  /** The runner's output is meant for people too. */
  readonly isShown?: true;
}

export interface Outcome extends Tally {
  readonly stage: Stage;
  readonly seconds: number;
  /** The CPU time of the stage, and of the processes that it has waited for. */
  readonly cpuSeconds: number;
  /** Everything that the stage printed, both streams in the order of arrival. */
  readonly output: string;
  /** A signal has stopped the stage. It has passed nothing, and has failed if it had said so. */
  readonly isCut?: true;
}

/** Linux may share the CPU among sessions first. Each stage has its own, and this lowers that too. */
const LOW_PRIORITY = 'echo "$0" 2>/dev/null >/proc/self/autogroup; exec nice -n "$0" "$@"';

/** bin/kv uses the same folder. Without it, each process that runs the sources compiles them. */
const COMPILE_CACHE = join(import.meta.dirname, '../../node_modules/.cache/kv');

/** A stage that still runs this long after it was told to stop is killed. */
const CLEAN_UP_WITHIN_MS = 30_000;

/** Test runners, the search at the limits and the simulator mark a failure like this, and go on. */
const FAILURE_MARK = /\bFAIL|[✖×]|\bFINDING\b|^seed \d+ {2}(?!passed)/m;

export interface RunOptions {
  /** The stage's output also appears while it runs. */
  readonly isShown?: boolean;
  /** Its reason is a signal, which the stage gets. Ctrl-C does not reach another session. */
  readonly stop?: AbortSignal;
}

export function runStage(stage: Stage, { isShown, stop }: RunOptions = {}): Promise<Outcome> {
  const began = performance.now();
  const [program, ...args] =
    stage.turn === 'background'
      ? ['sh', '-c', LOW_PRIORITY, stage.hasDeadlines ? '10' : '19', ...stage.command]
      : stage.command;
  const child = spawn(program, args, {
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
    // Output is indented and saved in logs, so turn off escape codes.
    env: {
      NODE_COMPILE_CACHE: COMPILE_CACHE,
      ...process.env,
      NO_COLOR: '1',
      FORCE_COLOR: undefined,
    },
  });
  const stdout: Buffer[] = [];
  const output: Buffer[] = [];
  /** What follows a signal is about the signal. */
  let outputBeforeStop: string | null = null;
  const passOn = (): void => {
    outputBeforeStop = textOf(output);
    signalGroup(child.pid, stop!.reason);
    setTimeout(() => child.kill('SIGKILL'), CLEAN_UP_WITHIN_MS).unref();
  };
  stop?.addEventListener('abort', passOn);
  let cpuSeconds = 0;
  child.on('exit', () => {
    cpuSeconds = newCpuSecondsOfChildren();
    stop?.removeEventListener('abort', passOn);
    signalGroup(child.pid, 'SIGKILL');
  });
  child.stdout.on('data', (chunk: Buffer) => {
    stdout.push(chunk);
    output.push(chunk);
  });
  child.stderr.on('data', (chunk: Buffer) => output.push(chunk));
  if (isShown) for (const stream of [child.stdout, child.stderr]) stream.pipe(process.stdout);

  return new Promise((resolve) => {
    const finish = (succeeded: boolean, complaint: string) => {
      const seconds = (performance.now() - began) / 1000;
      if (outputBeforeStop !== null) {
        const tally = { passed: 0, failed: FAILURE_MARK.test(outputBeforeStop) ? 1 : 0 };
        return resolve({
          ...tally,
          stage,
          seconds,
          cpuSeconds,
          output: outputBeforeStop,
          isCut: true,
        });
      }
      const result = evaluate(stage, succeeded, textOf(stdout));
      const text = [textOf(output), complaint, result.complaint].filter((part) => part !== '');
      resolve({ ...result.tally, stage, seconds, cpuSeconds, output: text.join('\n') });
    };
    child.on('error', (error) => finish(false, `${program}: ${error.message}`));
    child.on('close', (code, signal) => finish(code === 0, signal === null ? '' : `${signal}`));
  });
}

function signalGroup(pid: number | undefined, signal: NodeJS.Signals): void {
  if (pid === undefined) return;
  try {
    process.kill(-pid, signal);
  } catch (error) {
    // The group is usually empty when its first process has ended.
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

const STATISTICS = '/proc/self/stat';
const TICKS_PER_SECOND = 100;
let countedTicks = 0;

/** Linux adds a child's CPU time to its parent's statistics when the parent learns of its exit. */
function newCpuSecondsOfChildren(): number {
  if (!existsSync(STATISTICS)) return 0;
  const fields = readFileSync(STATISTICS, 'utf8').split(') ').at(-1)!.split(' ');
  const before = countedTicks;
  // These are the fields cutime and cstime of proc_pid_stat(5).
  countedTicks = Number(fields[13]) + Number(fields[14]);
  return (countedTicks - before) / TICKS_PER_SECOND;
}

export type Status = 'ok' | 'skip' | 'warn' | 'cut' | 'FAIL';

export function statusOf({ stage, failed, output, isCut }: Outcome): Status {
  if (failed > 0) return 'FAIL';
  if (isCut) return 'cut';
  if (stage.skipped !== undefined) return 'skip';
  return stage.warns === true && output !== '' ? 'warn' : 'ok';
}

function textOf(chunks: readonly Buffer[]): string {
  return Buffer.concat(chunks).toString();
}

interface Evaluation {
  readonly tally: Tally;
  readonly complaint: string;
}

function evaluate({ report, skipped }: Stage, succeeded: boolean, stdout: string): Evaluation {
  if (skipped !== undefined) return { tally: { passed: 0, failed: 0 }, complaint: '' };
  if (report === null) return { tally: one(succeeded), complaint: '' };
  try {
    const tally = report.tally(report.file === null ? stdout : take(report.file));
    // A runner that succeeds without running a test counts as failed.
    const proved = succeeded && tally.passed + tally.failed > 0;
    const failed = proved ? tally.failed : Math.max(1, tally.failed);
    const complaint =
      succeeded && !proved
        ? 'No test has run. Some tests exist only with --size full or large.'
        : '';
    return { tally: { ...tally, failed }, complaint };
  } catch (error) {
    return { tally: one(false), complaint: `the report cannot be read: ${error}` };
  }
}

function one(succeeded: boolean): Tally {
  return succeeded ? { passed: 1, failed: 0 } : { passed: 0, failed: 1 };
}

/** Deletes the report after reading it, so that the next run cannot find a stale one. */
function take(file: string): string {
  const text = readFileSync(file, 'utf8');
  rmSync(file);
  return text;
}
