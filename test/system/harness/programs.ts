/** Runs other programs, to their end or beside a test. Those that remain are killed at the exit. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { join } from 'node:path';
import { until } from './cluster.ts';
import { PATIENCE_MS } from './redis-server.ts';
import { demand } from './verdict.ts';

export const REPOSITORY = join(import.meta.dirname, '../../..');

/** Only catches hangs. Installing and compiling the clients takes longest. */
const RUN_MS_MAX = 600_000;
const QUOTED_CHARACTERS_MAX = 4000;

/** A program and its arguments. */
export type CommandLine = readonly string[];

export interface RunOptions {
  /** The default is the repository. */
  readonly cwd?: string;
  /** These are added to this process's variables. `undefined` removes a variable. */
  readonly env?: NodeJS.ProcessEnv;
  /** The standard input, which is empty by default. `null` leaves it open for `child.stdin`. */
  readonly input?: string | Uint8Array | null;
}

export interface Ran {
  /** It is null after a signal, and negative if the program could not be started. */
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
  /** Both streams, in the order of their arrival. */
  readonly output: string;
}

const running = new Set<Started>();
process.on('exit', () => {
  for (const started of running) started.signal('SIGKILL');
});

/** A program that runs beside the test. Its three texts grow while it runs. */
export class Started {
  readonly command: CommandLine;
  readonly child: ChildProcessWithoutNullStreams;
  /** The exit status, once both streams have ended. */
  readonly ended: Promise<number | null>;
  stdout = '';
  stderr = '';
  output = '';

  constructor(command: CommandLine, { cwd = REPOSITORY, env, input = '' }: RunOptions = {}) {
    this.command = command;
    this.child = spawn(command[0]!, command.slice(1), { cwd, env: { ...process.env, ...env } });
    const collectInto = (stream: 'stdout' | 'stderr') => (text: string) => {
      this[stream] += text;
      this.output += text;
    };
    this.child.stdout.setEncoding('utf8').on('data', collectInto('stdout'));
    this.child.stderr.setEncoding('utf8').on('data', collectInto('stderr'));
    this.child.on('error', ({ message }) => collectInto('stderr')(message));
    // A program may end without reading its input. Its status tells why.
    this.child.stdin.on('error', () => {});
    if (input !== null) this.child.stdin.end(input);
    running.add(this);
    this.ended = new Promise((resolve) => this.child.on('close', resolve));
    void this.ended.then(() => running.delete(this));
  }

  /** It stays true until all output has arrived. */
  get isRunning(): boolean {
    return running.has(this);
  }

  signal(signal: NodeJS.Signals): void {
    if (this.child.pid !== undefined) this.child.kill(signal);
  }

  end(signal: NodeJS.Signals): Promise<number | null> {
    this.signal(signal);
    return this.ended;
  }

  /** Kills the program, and does not wait for children of its own that still hold its streams. */
  async kill(): Promise<void> {
    this.signal('SIGKILL');
    this.child.stdout.destroy();
    this.child.stderr.destroy();
    await this.ended;
  }

  /** Waits until the output matches, from the character `from` on. Fails if the program ends first. */
  async untilSaid(pattern: RegExp, from = 0, withinMs = PATIENCE_MS): Promise<void> {
    await until(`it says ${pattern}`, withinMs, async () => {
      if (pattern.test(this.output.slice(from))) return true;
      demand(this.isRunning, `it has ended before it said ${pattern}`);
      return false;
    }).catch(({ message }) => demand(false, this.#describe(message)));
  }

  /** Waits for the status 0, and returns both streams. */
  async succeed(): Promise<string> {
    const status = await this.ended;
    demand(status === 0, this.#describe(`it has ended with ${status}`));
    return this.output;
  }

  #describe(fault: string): string {
    return `${this.command.join(' ')}: ${fault}\n${this.output.slice(-QUOTED_CHARACTERS_MAX)}`;
  }
}

/** Runs a program to its end, whatever its status. */
export async function run(command: CommandLine, options: RunOptions = {}): Promise<Ran> {
  const started = new Started(command, options);
  const timer = setTimeout(() => started.kill(), RUN_MS_MAX);
  const status = await started.ended;
  clearTimeout(timer);
  return { status, stdout: started.stdout, stderr: started.stderr, output: started.output };
}

/** Runs a program that must end with the status 0. */
export async function succeed(command: CommandLine, options: RunOptions = {}): Promise<Ran> {
  const ran = await run(command, options);
  demand(ran.status === 0, `${command.join(' ')} ended with ${ran.status}:\n${ran.output}`);
  return ran;
}

/** The standard output of a program that must end with the status 0. */
export async function output(command: CommandLine, options: RunOptions = {}): Promise<string> {
  return (await succeed(command, options)).stdout;
}
