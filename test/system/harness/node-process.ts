/**
 * One node process, started with ./build/kv unless it is another version.
 *
 * Signals go only through the child's handle, never by name or saved id. All remaining nodes are
 * killed when this script exits.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

export const LAUNCHER = fileURLToPath(new URL('../../../build/kv', import.meta.url));
export const MAIN = fileURLToPath(new URL('../../../src/main.ts', import.meta.url));

/** A file and its first arguments. */
export type Program = readonly [file: string, ...args: string[]];
export const CURRENT: Program = [LAUNCHER];
/** The sources, without the launcher and its flags for Node. */
export const SOURCES: Program = [process.execPath, MAIN];

const STOP_WITHIN_MS = 30_000;

const running = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

export interface LogLine {
  readonly level: string;
  readonly event: string;
  readonly msg: string;
  readonly code?: string;
}

export interface Ended {
  readonly status: number | null;
  readonly signal: NodeJS.Signals | null;
}

export class NodeProcess {
  readonly id: number;
  readonly logFile: string;
  readonly ended: Promise<Ended>;
  readonly #child: ChildProcess;

  /** `folder` is the working directory, and the default for `--wal-dir`. */
  constructor(
    id: number,
    args: readonly string[],
    at: { logFile: string; folder: string; env?: NodeJS.ProcessEnv | undefined },
    [file, ...before]: Program = CURRENT,
  ) {
    this.id = id;
    this.logFile = at.logFile;
    const log = openSync(at.logFile, 'a');
    this.#child = spawn(file, [...before, ...args], {
      stdio: ['ignore', log, log],
      cwd: at.folder,
      env: at.env,
    });
    closeSync(log);
    running.add(this.#child);
    this.ended = once(this.#child, 'exit').then(([status, signal]) => {
      running.delete(this.#child);
      return { status, signal };
    });
  }

  get pid(): number {
    return this.#child.pid!;
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  signal(signal: NodeJS.Signals): void {
    if (this.isRunning) this.#child.kill(signal);
  }

  async end(signal: NodeJS.Signals): Promise<Ended> {
    this.signal(signal);
    return await this.ended;
  }

  /** Sends SIGTERM, then SIGKILL after a timeout. */
  async stop(): Promise<Ended> {
    const timer = setTimeout(() => this.signal('SIGKILL'), STOP_WITHIN_MS);
    return await this.end('SIGTERM').finally(() => clearTimeout(timer));
  }
}

/** A node's log across all its process runs. Skips lines that are not JSON objects. */
export function readLog(file: string): LogLine[] {
  const lines: LogLine[] = [];
  for (const line of readFileSync(file, 'utf8').split('\n')) {
    if (line.startsWith('{')) lines.push(JSON.parse(line) as LogLine);
  }
  return lines;
}
