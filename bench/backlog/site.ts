/** The benchmark's nodes: their memory limit, their peaks, and their files in the page cache. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../src/base/attempt.ts';
import { until } from '../../test/system/harness/cluster.ts';
import { residentBytesMax } from '../../test/system/storms/figures.ts';
import { type Nodes, start } from '../driver/contestant.ts';
import { counterOf, KV, metricsOf, type NodesOptions, nodes } from '../driver/nodes.ts';
import { outputOf, ticksOf } from '../driver/processes.ts';
import { sum } from '../driver/rounds.ts';
import { MIB } from './figures.ts';

/** A start or a catch-up of the full size may take long on a busy machine. This only catches hangs. */
export const READY_WITHIN_MS = 30 * 60_000;
const LOOK_EVERY_MS = 100;
const TICKS_PER_SECOND = 100;

/** The nodes get no quota, and no flag but their memory limit and those in `options`. */
export const startNodes = (memoryMib: number, { flags = [], ...options }: NodesOptions = {}) =>
  start(nodes('backlog', { ...options, flags: ['--memory-limit', `${memoryMib}MiB`, ...flags] }));

/** The highest peak of the resident set among the processes that run now. */
export const peakMibOf = ({ cluster }: Nodes): number =>
  Math.max(...cluster.members.map(({ process }) => residentBytesMax(process!.pid))) / MIB;

export const cpuSecondsOf = (pid: number): number => ticksOf(pid).own / TICKS_PER_SECOND;

export const metricOf = async (server: Nodes, name: string): Promise<number> =>
  counterOf(await metricsOf(server), name);

export const filesOf = ({ cluster }: Nodes): string[] =>
  cluster.ids.flatMap((id) => {
    const directory = cluster.directory(id);
    return readdirSync(directory).map((name) => join(directory, name));
  });

/** A node may remove a file at any time. */
export const mibOf = (files: readonly string[]): number =>
  sum(files.map((file) => statSync(file, { throwIfNoEntry: false })?.size ?? 0)) / MIB;

/** Makes the kernel forget the cached pages of the files. GNU dd does that without root. */
export async function dropCachedPages(files: readonly string[]): Promise<void> {
  const drop = 'dd if="$file" iflag=nocache count=0 status=none || [ ! -e "$file" ] || exit';
  await outputOf('sh', ['-c', `for file; do ${drop}; done`, 'sh', ...files]);
}

/** A command of `kv`, which must end with status 0. */
export class Tool {
  /** The peak of its resident set, up to its last 100 ms. */
  readonly peakMib: Promise<number>;
  /** The CPU time of all its threads and the peak of its resident set so far, at most 100 ms old. */
  usage = { cpuSeconds: 0, peakMib: 0 };
  readonly #child: ChildProcess;
  #output = '';

  constructor(...args: string[]) {
    const child = spawn(KV, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    this.#child = child;
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (piece) => {
        this.#output += piece;
      });
    }
    const timer = setInterval(() => {
      const peakMib = (attempt(() => residentBytesMax(child.pid!)) ?? 0) / MIB;
      this.usage = {
        cpuSeconds: attempt(() => cpuSecondsOf(child.pid!)) ?? this.usage.cpuSeconds,
        peakMib: Math.max(this.usage.peakMib, peakMib),
      };
    }, LOOK_EVERY_MS);
    this.peakMib = once(child, 'close').then(([status]) => {
      clearInterval(timer);
      if (status === 0) return this.usage.peakMib;
      throw new Error(`kv ${args.join(' ')} has ended with status ${status}:\n${this.#output}`);
    });
  }

  async untilSaid(words: RegExp): Promise<void> {
    const isOver = async () => words.test(this.#output) || this.#child.exitCode !== null;
    await Promise.race([this.peakMib, until(`${words}`, READY_WITHIN_MS, isOver)]);
  }

  stop(): Promise<number> {
    this.#child.kill('SIGTERM');
    return this.peakMib;
  }

  [Symbol.dispose](): void {
    this.peakMib.catch(() => {});
    this.#child.kill('SIGKILL');
  }
}
