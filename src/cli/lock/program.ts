/**
 * Runs the program of `kv lock` in a process group of its own, so that a signal reaches its children too.
 * No part of that group outlives a lost lock, or a `kv lock` that is killed.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApexError, Lease } from '../../../clients/js/apex_kv.mjs';
import { escapeControls } from '../../terminal/quoting.ts';

export const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const;
const PASSED_ON = [...STOP_SIGNALS, 'SIGUSR1', 'SIGUSR2', 'SIGWINCH'] as const;

/** As a shell has them. */
const [NOT_EXECUTABLE, NOT_FOUND, SIGNAL_BASE] = [126, 127, 128];

/** It reads the group's id. If its input then ends without a second line, `kv lock` has died. */
const WATCHDOG = 'read -r group || exit; read -r _ || kill -s KILL -- "-$group"';

export const statusAfter = (signal: NodeJS.Signals): number =>
  SIGNAL_BASE + constants.signals[signal];

export interface Patience {
  readonly killAfterMs: number;
  /** How long to wait for a lock that could not be renewed. */
  readonly pauseForMs: number;
}

/** Resolves when the lock is abandoned, with the cause. `send` pauses the program meanwhile. */
export async function untilLost(
  lease: Lease,
  pauseForMs: number,
  send: (signal: NodeJS.Signals) => void,
): Promise<ApexError> {
  for (;;) {
    const { signal } = lease;
    if (!signal.aborted) await once(signal, 'abort');
    if (pauseForMs === 0) return signal.reason;
    send('SIGSTOP');
    if (!(await Promise.race([lease.regained(), sleep(pauseForMs, false)]))) return signal.reason;
    send('SIGCONT');
  }
}

/** Returns the program's exit status, or why the lock was lost. */
export async function runGuarded(
  [file, ...args]: readonly string[],
  lease: Lease,
  { killAfterMs, pauseForMs }: Patience,
): Promise<number | ApexError> {
  if (!lease.isHeld) return lease.signal.reason;
  const watchdog = spawn('/bin/sh', ['-c', WATCHDOG], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  // An image without a shell has no watchdog.
  watchdog.on('error', () => {}).stdin.on('error', () => {});
  const env = { ...process.env, APEX_LOCK_NAME: lease.name, APEX_LOCK_TOKEN: `${lease.token}` };
  let timer: NodeJS.Timeout | undefined;
  let group: number | undefined;
  const send = (signal: NodeJS.Signals) => signalGroup(group, signal);
  let loss: ApexError | null = null;
  const stop = (cause: ApexError) => {
    loss = cause;
    // A paused program must not run again, because another may have the lock by now.
    send(pauseForMs === 0 ? 'SIGTERM' : 'SIGKILL');
    timer = setTimeout(send, killAfterMs, 'SIGKILL');
  };
  for (const signal of PASSED_ON) process.on(signal, send);
  // Ctrl-Z would stop the renewals, but not the program.
  process.on('SIGTSTP', () => {});
  void untilLost(lease, pauseForMs, send).then(stop);
  try {
    const child = spawn(file!, args, { detached: true, stdio: 'inherit', env });
    group = child.pid;
    if (group !== undefined) watchdog.stdin.write(`${group}\n`);
    const [status, signal] = await once(child, 'exit');
    if (!lease.isHeld) loss ??= lease.signal.reason;
    if (loss !== null) send('SIGKILL');
    return loss ?? status ?? statusAfter(signal);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    process.stderr.write(
      `cannot run "${escapeControls(file!)}": ${code === 'ENOENT' ? 'not found' : code}\n`,
    );
    return code === 'ENOENT' ? NOT_FOUND : NOT_EXECUTABLE;
  } finally {
    clearTimeout(timer);
    const lastLine = group === undefined ? '' : '\n';
    group = undefined;
    await new Promise((resolve) => watchdog.stdin.end(lastLine, () => resolve(null)));
  }
}

function signalGroup(group: number | undefined, signal: NodeJS.Signals): void {
  try {
    if (group !== undefined) process.kill(-group, signal);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // ESRCH: the group has ended.
    if (code !== 'ESRCH') process.stderr.write(`cannot send ${signal} to the program: ${code}\n`);
  }
}
