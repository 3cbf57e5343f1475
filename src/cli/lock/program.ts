/**
 * Runs the program of `kv lock` in a process group of its own, so that a signal reaches its children too.
 * No part of that group outlives a lost lock, or a `kv lock` that is killed.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import type { Lease } from '../../../clients/js/apex_kv.mjs';
import { EXIT } from '../../base/errors.ts';
import { escapeControls } from '../client/quoting.ts';

export const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const;
const PASSED_ON = [...STOP_SIGNALS, 'SIGUSR1', 'SIGUSR2', 'SIGWINCH'] as const;

/** As a shell has them. */
const [NOT_EXECUTABLE, NOT_FOUND, SIGNAL_BASE] = [126, 127, 128];

/** It reads the group's id. If its input then ends without a second line, `kv lock` has died. */
const WATCHDOG = 'read -r group || exit; read -r _ || kill -s KILL -- "-$group"';

export const statusAfter = (signal: NodeJS.Signals): number =>
  SIGNAL_BASE + constants.signals[signal];

/** Returns the program's exit status. */
export async function runGuarded(
  [file, ...args]: readonly string[],
  lease: Lease,
  killAfterMs: number,
): Promise<number> {
  if (!lease.isHeld) return EXIT.ERROR;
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
  const stop = () => {
    send('SIGTERM');
    timer = setTimeout(send, killAfterMs, 'SIGKILL');
  };
  for (const signal of PASSED_ON) process.on(signal, send);
  // Ctrl-Z would stop the renewals, but not the program.
  process.on('SIGTSTP', () => {});
  lease.signal.addEventListener('abort', stop);
  try {
    const child = spawn(file!, args, { detached: true, stdio: 'inherit', env });
    group = child.pid;
    if (group !== undefined) watchdog.stdin.write(`${group}\n`);
    const [status, signal] = await once(child, 'exit');
    if (!lease.isHeld) send('SIGKILL');
    return status ?? statusAfter(signal);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    process.stderr.write(
      `cannot run "${escapeControls(file!)}": ${code === 'ENOENT' ? 'not found' : code}\n`,
    );
    return code === 'ENOENT' ? NOT_FOUND : NOT_EXECUTABLE;
  } finally {
    lease.signal.removeEventListener('abort', stop);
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
