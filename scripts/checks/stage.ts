/**
 * One stage of `npm test`: a command of its own, and how to read its result.
 *
 * A test runner counts its tests; every other tool counts as one check. A stage that exits with an
 * error has at least one failure, whatever its report says.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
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
 *   They run one at a time.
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
}

export interface Report {
  /** The file that the runner writes it to; null for its standard output. */
  readonly file: string | null;
  readonly tally: (text: string) => Tally;
}

export interface Outcome extends Tally {
  readonly stage: Stage;
  readonly seconds: number;
  /** Everything that the stage printed, both streams in the order of arrival. */
  readonly output: string;
}

/** Linux may share the CPU among sessions first. So the stage gets its own, and lowers that too. */
const LOW_PRIORITY = 'echo "$0" 2>/dev/null >/proc/self/autogroup; exec nice -n "$0" "$@"';

/** bin/kv uses the same folder. Without it, each process that runs the sources compiles them. */
const COMPILE_CACHE = join(import.meta.dirname, '../../node_modules/.cache/kv');

/** With `isShown`, the stage's output also appears while it runs. */
export function runStage(stage: Stage, isShown = false): Promise<Outcome> {
  const began = performance.now();
  const detached = stage.turn === 'background';
  const [program, ...args] = detached
    ? ['sh', '-c', LOW_PRIORITY, stage.hasDeadlines ? '10' : '19', ...stage.command]
    : stage.command;
  const child = spawn(program, args, {
    detached,
    stdio: ['ignore', 'pipe', 'pipe'],
    // Output is indented and saved in logs, so turn off escape codes.
    env: {
      NODE_COMPILE_CACHE: COMPILE_CACHE,
      ...process.env,
      NO_COLOR: '1',
      FORCE_COLOR: undefined,
    },
  });
  if (detached) endWithThisProcess(child);
  const stdout: Buffer[] = [];
  const output: Buffer[] = [];
  child.stdout.on('data', (chunk: Buffer) => {
    stdout.push(chunk);
    output.push(chunk);
  });
  child.stderr.on('data', (chunk: Buffer) => output.push(chunk));
  if (isShown) for (const stream of [child.stdout, child.stderr]) stream.pipe(process.stdout);

  return new Promise((resolve) => {
    const finish = (succeeded: boolean, complaint: string) => {
      const result = evaluate(stage.report, succeeded, textOf(stdout));
      const seconds = (performance.now() - began) / 1000;
      const text = [textOf(output), complaint, result.complaint].filter((part) => part !== '');
      resolve({ ...result.tally, stage, seconds, output: text.join('\n') });
    };
    child.on('error', (error) => finish(false, `${program}: ${error.message}`));
    child.on('close', (code, signal) => finish(code === 0, signal === null ? '' : `${signal}`));
  });
}

/** Ctrl-C does not reach another session. */
function endWithThisProcess(child: ChildProcess): void {
  const passOn = (signal: NodeJS.Signals): void => {
    process.kill(-child.pid!, signal);
    process.kill(process.pid, signal);
  };
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.once(signal, passOn);
    child.once('exit', () => process.off(signal, passOn));
  }
}

export function statusOf({ stage, failed, output }: Outcome): 'ok' | 'warn' | 'FAIL' {
  if (failed > 0) return 'FAIL';
  return stage.warns === true && output !== '' ? 'warn' : 'ok';
}

function textOf(chunks: readonly Buffer[]): string {
  return Buffer.concat(chunks).toString();
}

interface Evaluation {
  readonly tally: Tally;
  readonly complaint: string;
}

function evaluate(report: Report | null, succeeded: boolean, stdout: string): Evaluation {
  if (report === null) return { tally: one(succeeded), complaint: '' };
  try {
    const tally = report.tally(report.file === null ? stdout : take(report.file));
    // A runner that succeeds without running a test counts as failed.
    const proved = succeeded && tally.passed + tally.failed > 0;
    const failed = proved ? tally.failed : Math.max(1, tally.failed);
    return { tally: { ...tally, failed }, complaint: '' };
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
