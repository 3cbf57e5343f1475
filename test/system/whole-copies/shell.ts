/**
 * Runs commands of `kv` in other processes, because each has its own output, status and signals.
 * A process runs many commands in turn, which saves the second that it takes to load the sources.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { Message } from './shell-child.ts';

/** No command of a seed takes this long, unless it hangs. */
const HANG_MS = 120_000;

export interface Run {
  readonly line: string;
  /** All that the command has written to both streams so far. */
  text: string;
  /** It is null while the command runs. */
  status: number | null;
  cpuMicros: number;
  /** The number of times that it has read a value from a file. */
  coldReads: number;
  /** It rejects if the command crashes or hangs. */
  readonly ended: Promise<Run>;
  /** Sends SIGTERM, and waits for the end. */
  stop(): Promise<Run>;
}

const idle: ChildProcess[] = [];
const busy = new Set<ChildProcess>();

function newChild(): ChildProcess {
  // A variable of the developer's shell must not name another cluster or login.
  const variables = Object.entries(process.env).filter(([name]) => !/^APEX_(?!TEST_)/.test(name));
  return fork(join(import.meta.dirname, 'shell-child.ts'), {
    env: Object.fromEntries(variables),
    execArgv: [],
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
}

export function start(args: readonly string[], isCold: boolean): Run {
  const child = idle.pop() ?? newChild();
  const { promise, resolve, reject } = Promise.withResolvers<Run>();
  const stop = () => {
    if (run.status === null) child.kill('SIGTERM');
    return promise;
  };
  const run: Run = {
    line: `kv ${args.join(' ')}`,
    text: '',
    status: null,
    cpuMicros: 0,
    coldReads: 0,
    ended: promise,
    stop,
  };
  const timer = setTimeout(() => child.kill('SIGKILL'), HANG_MS);
  const onExit = (): void => {
    clearTimeout(timer);
    run.status = -1;
    reject(new Error(`${run.line} has crashed, or did not end:\n${run.text}`));
  };
  const onMessage = (message: Message): void => {
    if ('text' in message) {
      run.text += message.text;
      return;
    }
    clearTimeout(timer);
    child.off('exit', onExit).off('message', onMessage);
    if (busy.delete(child)) idle.unshift(child);
    run.status = message.status;
    run.cpuMicros = message.cpuMicros;
    run.coldReads = message.coldReads;
    resolve(run);
  };
  // A seed that has failed no longer waits for its commands.
  promise.catch(() => {});
  busy.add(child);
  child.on('exit', onExit).on('message', onMessage).send({ args, isCold });
  return run;
}

/** Kills the commands that still run. */
export function killCommands(): void {
  for (const child of busy) child.kill('SIGKILL');
  busy.clear();
}

export async function closeShells(): Promise<void> {
  killCommands();
  const exits = idle.map((child) => once(child, 'exit'));
  for (const child of idle.splice(0)) child.disconnect();
  await Promise.all(exits);
}
