/**
 * Runs the program of `kv lock` in a session of its own, so that a signal reaches its children too.
 * The run lasts until all its processes have ended (processes.ts). None of them outlives a lost lock,
 * or a `kv lock` that is killed.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApexError, Lease } from '../../../clients/js/apex_kv.mjs';
import { note } from '../../terminal/output.ts';
import { escapeControls } from '../../terminal/quoting.ts';
import { statusAfter } from '../serve/signals.ts';
import { ignores, newMark, Processes } from './processes.ts';

export const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const;
const PASSED_ON = [...STOP_SIGNALS, 'SIGUSR1', 'SIGUSR2', 'SIGWINCH'] as const;

/** As a shell has them. */
const [NOT_EXECUTABLE, NOT_FOUND] = [126, 127];

/**
 * It reads the group's id, and `ended` once that group is empty. If its input ends without `done`,
 * `kv lock` has died. It then kills the group, and the processes with the mark that is its argument.
 * Those may fork meanwhile, so it repeats that.
 */
const WATCHDOG = `trap '' INT TERM HUP QUIT USR1 USR2
group=ended
while read -r line; do [ "$line" = done ] && exit; group=$line; done
[ "$group" = ended ] || kill -s KILL -- "-$group"
for round in 1 2 3; do
  for file in $(grep -ls "$1=" /proc/[0-9]*/environ); do
    file=\${file#/proc/}; kill -s KILL "\${file%/*}"
  done
done`;

const POLL_MS = 50;
/** A wait for children gets a note after this many polls. */
const QUIET_POLLS = 40;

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
  const mark = newMark();
  const watchdog = spawn('/bin/sh', ['-c', WATCHDOG, 'sh', mark], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  // An image without a shell has no watchdog.
  watchdog.on('error', () => {}).stdin.on('error', () => {});
  const { name: APEX_LOCK_NAME, token } = lease;
  const env = { ...process.env, APEX_LOCK_NAME, APEX_LOCK_TOKEN: `${token}`, [mark]: '1' };
  let timer: NodeJS.Timeout | undefined;
  let run: Run | null = null;
  let loss: ApexError | null = null;
  const stop = (cause: ApexError) => {
    loss = cause;
    // A paused program must not run again, because another may have the lock by now.
    if (pauseForMs === 0) run?.processes.signalAll('SIGTERM');
    timer = setTimeout(() => run?.kill(), pauseForMs === 0 ? killAfterMs : 0);
  };
  for (const signal of PASSED_ON) process.on(signal, () => run?.passOn(signal));
  // Ctrl-Z would stop the renewals, but not the program.
  process.on('SIGTSTP', () => {});
  void untilLost(lease, pauseForMs, (signal) => run?.processes.signalAll(signal)).then(stop);
  try {
    const child = spawn(file!, args, { detached: true, stdio: 'inherit', env });
    if (child.pid !== undefined) {
      run = new Run(new Processes(child.pid, mark, () => watchdog.stdin.write('ended\n')));
      watchdog.stdin.write(`${child.pid}\n`);
    }
    const [status, signal] = await once(child, 'exit');
    await run!.untilChildrenEnd();
    if (!lease.isHeld) loss ??= lease.signal.reason;
    return loss ?? status ?? statusAfter(signal);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    process.stderr.write(
      `cannot run "${escapeControls(file!)}": ${code === 'ENOENT' ? 'not found' : code}\n`,
    );
    return code === 'ENOENT' ? NOT_FOUND : NOT_EXECUTABLE;
  } finally {
    clearTimeout(timer);
    run = null;
    await new Promise((resolve) => watchdog.stdin.end('done\n', () => resolve(null)));
  }
}

class Run {
  readonly processes: Processes;
  #hasProgramEnded = false;
  #isKilled = false;
  /** The latest signal that has asked the running program to stop. */
  #stopSignal: NodeJS.Signals | null = null;

  constructor(processes: Processes) {
    this.processes = processes;
  }

  /** While the program runs, it is left to look after the children that are not in its group. */
  passOn(signal: NodeJS.Signals): void {
    const { processes } = this;
    processes.list();
    processes.signal(-processes.leader, signal);
    if (this.#hasProgramEnded) this.#passOnToRest(signal);
    else if (STOP_SIGNALS.some((it) => it === signal)) this.#stopSignal = signal;
  }

  kill(): void {
    this.#isKilled = true;
    this.processes.signalAll('SIGKILL');
  }

  /** Call it when the program itself has ended. */
  async untilChildrenEnd(): Promise<void> {
    this.#hasProgramEnded = true;
    if (this.#stopSignal !== null) this.#passOnToRest(this.#stopSignal);
    for (let polls = 0; this.processes.isAnyLeft; polls++) {
      if (this.#isKilled) this.kill();
      if (polls === QUIET_POLLS) {
        const ids = this.processes.list().map(({ id }) => id);
        note(`the program has ended; the lock is held until its children end: ${ids.join(' ')}`);
      }
      await sleep(POLL_MS);
    }
  }

  /** A shell's background jobs ignore the keyboard's signals, so Ctrl-C would never end the wait. */
  #passOnToRest(signal: NodeJS.Signals): void {
    const { processes } = this;
    const isOfKeyboard = signal === 'SIGINT' || signal === 'SIGQUIT';
    for (const it of processes.list()) {
      if (isOfKeyboard && ignores(it, signal)) processes.signal(it.id, 'SIGTERM');
      else if (it.group !== processes.leader) processes.signal(it.id, signal);
    }
  }
}
