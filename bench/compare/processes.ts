/** Starts the processes of a comparison, reads their CPU time and stops them by id. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import net from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { HOST } from '../ports.ts';

/** USER_HZ, the same on every Linux that Node runs on. */
export const TICKS_PER_SECOND = 100;
/** Outside the port range of our own nodes. */
export const PEER_PORTS = { from: 31_000, below: 32_700 };
const STOP_WITHIN_MS = 10_000;
const READY_WITHIN_MS = 30_000;
const POLL_EVERY_MS = 50;

/** Whether a program can be started. */
export function isInstalled(program: string, versionFlag = '--version'): boolean {
  return spawnSync(program, [versionFlag], { stdio: 'ignore' }).error === undefined;
}

export class Daemon {
  readonly #child: ChildProcess;
  readonly #said: string[] = [];

  constructor(program: string, args: readonly string[]) {
    this.#child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] });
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

  /** Includes its children that have ended: Redis forks to rewrite its log. */
  cpuTicks(): number {
    return this.isRunning ? cpuTicksOf(this.pid, true) : 0;
  }

  /** Its last lines of output, to explain an exit. */
  lastOutput(): string {
    return this.#said.join('').trimEnd().split('\n').slice(-3).join('\n');
  }

  /** Sends SIGTERM, then SIGKILL after a timeout. */
  async stop(): Promise<void> {
    if (!this.isRunning) return;
    const ended = new Promise((resolve) => this.#child.once('exit', resolve));
    this.#child.kill('SIGTERM');
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), STOP_WITHIN_MS);
    await ended;
    clearTimeout(timer);
  }
}

/** User and system: fields 14 and 15 of proc(5), and 16 and 17 of children that have ended. */
function ticksOf(pid: number | 'self'): { own: number; children: number } {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ').map(Number);
  return { own: fields[11]! + fields[12]!, children: fields[13]! + fields[14]! };
}

export function cpuTicksOf(pid: number | 'self', withChildren = false): number {
  const { own, children } = ticksOf(pid);
  return withChildren ? own + children : own;
}

/**
 * The CPU time of a process's threads, and of its children that have ended. Ticks are too coarse
 * for a run of a second, so threads count in nanoseconds. A thread that has ended is left out.
 */
export function cpuMicrosOf(pid: number): number {
  let micros = (ticksOf(pid).children * 1e6) / TICKS_PER_SECOND;
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    micros +=
      Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10) / 1000;
  }
  return micros;
}

/** Bytes that a process and its ended children have sent to the disk. */
export function writtenBytesOf(pid: number): number {
  return Number(/^write_bytes: (\d+)$/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))![1]);
}

/** Polls `isReady`. Rejects if a daemon exits first, or on timeout. */
export async function untilReady(
  what: string,
  daemons: readonly Daemon[],
  isReady: () => Promise<boolean>,
): Promise<void> {
  const deadline = performance.now() + READY_WITHIN_MS;
  while (!(await isReady())) {
    const ended = daemons.find(({ isRunning }) => !isRunning);
    if (ended !== undefined) throw new Error(`${what} ended: ${ended.lastOutput()}`);
    if (performance.now() > deadline) throw new Error(`${what} does not become ready`);
    await sleep(POLL_EVERY_MS);
  }
}

/** Whether the reply to `question` on `port` starts with `answer`. */
export function answers(port: number, question: string, answer: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = net.connect({ host: HOST, port });
    const end = (isAnswer: boolean) => {
      socket.destroy();
      resolve(isAnswer);
    };
    socket.setTimeout(1000, () => end(false));
    socket.on('error', () => end(false));
    socket.once('data', (chunk) => end(`${chunk}`.startsWith(answer)));
    socket.once('connect', () => socket.write(question));
  });
}
