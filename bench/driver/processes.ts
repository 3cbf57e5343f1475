/** Starts other programs, and reads from /proc what a process has used. Linux only. */
import {
  type ChildProcess,
  execFile,
  type SpawnOptions,
  spawn,
  spawnSync,
} from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

/** USER_HZ is 100 on every Linux that Node runs on. */
const MICROS_PER_TICK = 10_000;
const STOP_WITHIN_MS = 10_000;
const READY_WITHIN_MS = 30_000;
const POLL_EVERY_MS = 50;

/** Whether a program can be started. */
export function isInstalled(program: string, versionFlag = '--version'): boolean {
  return spawnSync(program, [versionFlag], { stdio: 'ignore' }).error === undefined;
}

export const flagsOf = (dashes: '-' | '--', values: Readonly<Record<string, string | number>>) =>
  Object.entries(values).flatMap(([name, value]) => [dashes + name, `${value}`]);

/** Returns the last line of the program's stdout. Rejects if the program fails. */
export async function outputOf(program: string, args: readonly string[], cwd?: string) {
  const { stdout } = await promisify(execFile)(program, args, { cwd });
  return stdout.trimEnd().split('\n').at(-1)!;
}

/** The Go program for watches has figures of its own instead of these. */
export type GeneratorFigures = Readonly<
  Record<'ops' | 'opsPerSecond' | 'p50us' | 'p99us' | 'errors' | 'clientCpuSeconds', number>
>;

/** Runs a load generator whose last line is a JSON object. Rejects if that counts errors. */
export async function lastJsonOf(program: string, args: readonly string[]) {
  const figures: GeneratorFigures = JSON.parse(await outputOf(program, args));
  if (figures.errors > 0) throw new Error(`${figures.errors} requests failed`);
  return figures;
}

export class Daemon {
  readonly #child: ChildProcess;
  readonly #said: string[] = [];

  constructor(program: string, args: readonly string[], options: SpawnOptions = {}) {
    this.#child = spawn(program, args, { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
    for (const stream of [this.#child.stdout!, this.#child.stderr!]) {
      stream.on('data', (chunk: Buffer) => {
        this.#said.push(`${chunk}`);
        if (this.#said.length > 20) this.#said.shift();
      });
    }
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  get pid(): number {
    return this.#child.pid!;
  }

  /** Its last lines of output, to explain an exit. */
  lastOutput(): string {
    return this.#said.join('').trimEnd().split('\n').slice(-3).join('\n');
  }

  /** Sends SIGTERM, then SIGKILL after a timeout. */
  async stop(): Promise<void> {
    if (!this.isRunning) return;
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), STOP_WITHIN_MS);
    this.#child.kill('SIGTERM');
    await once(this.#child, 'exit');
    clearTimeout(timer);
  }
}

/** Polls until `probe` neither rejects nor returns false. Rejects if a daemon exits first. */
export async function untilReady(
  what: string,
  daemons: readonly Daemon[],
  probe: () => Promise<unknown>,
): Promise<void> {
  const deadline = performance.now() + READY_WITHIN_MS;
  while ((await probe().catch(() => false)) === false) {
    const ended = daemons.find(({ isRunning }) => !isRunning);
    if (ended !== undefined) throw new Error(`${what} ended: ${ended.lastOutput()}`);
    if (performance.now() > deadline) throw new Error(`${what} does not become ready`);
    await sleep(POLL_EVERY_MS);
  }
}

const procFile = (pid: number, name: string): string =>
  readFileSync(`/proc/${pid}/${name}`, 'utf8');

/** User and system: fields 14 and 15 of proc(5), and 16 and 17 of children that have ended. */
export function ticksOf(pid: number): { own: number; children: number } {
  const fields = procFile(pid, 'stat').split(') ')[1]!.split(' ').map(Number);
  return { own: fields[11]! + fields[12]!, children: fields[13]! + fields[14]! };
}

/**
 * The CPU time of a process's threads, and of its children that have ended: Redis forks to rewrite
 * its log. Ticks are too coarse for a run of a second, so threads count in nanoseconds. A thread that
 * has ended is left out.
 */
export function cpuMicrosOf(pid: number): number {
  let micros = ticksOf(pid).children * MICROS_PER_TICK;
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    micros += Number.parseInt(procFile(pid, `task/${thread}/schedstat`), 10) / 1000;
  }
  return micros;
}

/** The same with the children that still run. PostgreSQL has a process for each connection. */
export function familyCpuMicrosOf(pid: number): number {
  for (;;) {
    const childrenOf = () => procFile(pid, `task/${pid}/children`);
    const children = childrenOf();
    try {
      const family = [pid, ...(children.match(/\d+/g) ?? []).map(Number)];
      return family.reduce((micros, each) => micros + cpuMicrosOf(each), 0);
    } catch (error) {
      // A child that has just ended now counts for its parent.
      if (childrenOf() === children) throw error;
    }
  }
}

/** The CPU time of a process's main thread alone, which is much cheaper to read. */
export const mainThreadMicrosOf = (pid: number): number =>
  Number.parseInt(procFile(pid, 'schedstat'), 10) / 1000;

/** Returns the CPU time of a process's threads, and of V8's compilers and collectors among them, once none has work. */
export async function idleMicrosOf(pid: number): Promise<{ all: number; workers: number }> {
  const threads = readdirSync(`/proc/${pid}/task`);
  const micros = { all: 0, workers: 0 };
  for (const thread of threads) {
    const statOf = () => procFile(pid, `task/${thread}/stat`);
    let stat = statOf();
    for (; stat.includes(') R '); stat = statOf()) await sleep(1);
    const own = Number.parseInt(procFile(pid, `task/${thread}/schedstat`), 10) / 1000;
    micros.all += own;
    if (stat.includes('V8Worker')) micros.workers += own;
  }
  return micros;
}

/**
 * A clock that advances by the CPU time of the whole machine. It subtracts idle, iowait and steal from
 * the time that has passed, because the kernel measures those, whereas it only samples the busy time.
 */
export function machineCpuMicros(): number {
  const [all, ...cores] = readFileSync('/proc/stat', 'utf8').match(/^cpu.*/gm)!;
  const [, , , idle, iowait, , , steal] = all.match(/\d+/g)!.map(Number);
  return 1000 * performance.now() * cores.length - (idle! + iowait! + steal!) * MICROS_PER_TICK;
}

/** Bytes that a process and its ended children have sent to the disk. */
export const writtenBytesOf = (pid: number): number =>
  Number(/^write_bytes: (\d+)$/m.exec(procFile(pid, 'io'))![1]);

export const residentMibOf = (pid: number): number =>
  Number(/VmRSS:\s*(\d+)/.exec(procFile(pid, 'status'))![1]) / 1024;
