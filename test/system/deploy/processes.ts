/** What the deployment tests share: running commands, waiting, and cleaning up. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

export const REPOSITORY = join(import.meta.dirname, '../../..');
export const SYSTEM_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
/** Only catches hangs. */
const WAIT_MS = 180_000;

export interface Started {
  readonly child: ChildProcess;
  /** Both streams so far. */
  output(): string;
  /** The exit status; null after a signal. */
  readonly ended: Promise<number | null>;
}

export function start([program, ...args]: readonly string[], env = process.env): Started {
  const child = spawn(program!, args, { cwd: REPOSITORY, env, stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => {
      output += text;
    });
  }
  return { child, output: () => output, ended: once(child, 'close').then(([status]) => status) };
}

/** Returns the output. Throws unless the command exits with 0. */
export async function run(command: readonly string[], env = process.env): Promise<string> {
  const { ended, output } = start(command, env);
  const status = await ended;
  if (status !== 0) throw new Error(`status ${status} from: ${command.at(-1)}\n${output()}`);
  return output();
}

/** Signals process 1 of the namespace that `unshare --fork` made, and waits for the exit status. */
export function signalInit(
  { child, ended }: Started,
  signal: NodeJS.Signals,
): Promise<number | null> {
  const pid = child.exitCode === null && child.signalCode === null ? initOf(child) : 0;
  if (pid > 0) process.kill(pid, signal);
  return ended;
}

/** 0 before the fork. */
export const initOf = ({ pid }: ChildProcess): number =>
  Number(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'));

/** Retries `attempt` until it no longer throws. */
export async function eventually<Result>(attempt: () => Promise<Result>): Promise<Result> {
  const deadline = performance.now() + WAIT_MS;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
    await sleep(200);
  }
}

export async function step(name: string, work: () => Promise<unknown>): Promise<void> {
  const began = performance.now();
  await work();
  console.log(`ok  ${name} (${((performance.now() - began) / 1000).toFixed(1)} s)`);
}

export type Defer = (cleanup: () => unknown) => void;

/** Runs `test` as root in a new folder. Cleanups run in reverse order, also after Ctrl-C. */
export async function runTest(
  tools: readonly string[],
  test: (folder: string, defer: Defer) => Promise<void>,
): Promise<never> {
  const cleanups: (() => unknown)[] = [];
  const interrupted = Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
  try {
    if (process.getuid?.() !== 0) throw new Error('this test makes namespaces, so it needs root');
    for (const tool of tools) {
      const status = await start(['sh', '-c', `command -v ${tool}`]).ended;
      if (status !== 0) throw new Error(`${tool} is not installed`);
    }
    const folder = mkdtempSync(join(tmpdir(), 'apex-kv-deploy-'));
    cleanups.push(() => rmSync(folder, { recursive: true }));
    await Promise.race([
      test(folder, (cleanup) => cleanups.push(cleanup)),
      interrupted.then(() => Promise.reject(new Error('interrupted'))),
    ]);
  } catch (error) {
    console.error('FAIL', error);
    process.exitCode = 1;
  }
  for (const cleanup of cleanups.reverse()) await cleanup();
  return process.exit();
}
