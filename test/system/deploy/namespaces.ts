/** Processes in the namespaces that stand for machines and containers. */
import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { RunOptions, Started } from '../harness/programs.ts';

export const SYSTEM_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** The options for a program that inherits no variable of this process. */
export function onlyVariables(variables: NodeJS.ProcessEnv): RunOptions {
  const removed = Object.keys(process.env).map((name) => [name, undefined]);
  return { env: { ...Object.fromEntries(removed), ...variables } };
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

/** The id of that process 1, as this process sees it. It is 0 before the fork. */
export const initOf = ({ pid }: ChildProcess): number =>
  Number(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'));
