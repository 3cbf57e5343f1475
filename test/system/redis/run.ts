/** Runs a program to its end. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { demand } from '../harness/verdict.ts';

/** Only catches hangs. Installing and compiling the clients takes longest. */
const RUN_MS_MAX = 600_000;

export type CommandLine = readonly [program: string, ...args: string[]];

export interface RunOptions {
  readonly cwd?: string;
  readonly input?: Uint8Array;
  readonly env?: Readonly<Record<string, string>>;
  /** Kills the program, whose status is then null. */
  readonly stop?: AbortSignal;
}

export interface Ran {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export async function run([program, ...args]: CommandLine, options: RunOptions = {}): Promise<Ran> {
  const env = { ...process.env, ...options.env };
  const child = spawn(program, args, { cwd: options.cwd, env, timeout: RUN_MS_MAX });
  options.stop?.addEventListener('abort', () => child.kill('SIGKILL'));
  // A program may end without reading its input. Its status tells why.
  child.stdin.on('error', () => {}).end(options.input);
  const [[status], stdout, stderr] = await Promise.all([
    once(child, 'close'),
    text(child.stdout),
    text(child.stderr),
  ]);
  return { status, stdout, stderr };
}

/** Demands status 0 and returns the output. */
export async function output(command: CommandLine, options: RunOptions = {}): Promise<string> {
  const { status, stdout, stderr } = await run(command, options);
  demand(status === 0, `${command.join(' ')} ended with ${status}:\n${stdout}${stderr}`);
  return stdout;
}
