/**
 * Signals that must not disturb a node. Log rotation sends SIGHUP or SIGUSR1, and a closed terminal
 * sends SIGHUP even under `nohup`, which Node undoes.
 *
 * Without a listener, SIGUSR1 opens Node's debugger, where any local user can run code.
 * `--disable-sigusr1` would not do: it blocks the signal, so nothing could be logged.
 */
import { constants } from 'node:os';

/** For every command, as early as possible. */
export function keepDebuggerClosed(): void {
  process.on('SIGUSR1', () => {});
}

export const EXIT_SIGNALS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM'];

/** The exit status that a shell reports for a process that the signal has ended. */
export const statusAfter = (signal: NodeJS.Signals): number => 128 + constants.signals[signal];

/** The first signal aborts with its exit status, so that the command can clean up. The second ends the process. */
export function stopSignal(signals = EXIT_SIGNALS): AbortSignal {
  const stop = new AbortController();
  for (const signal of signals) {
    const status = statusAfter(signal);
    process.on(signal, () => (stop.signal.aborted ? process.exit(status) : stop.abort(status)));
  }
  return stop.signal;
}

/**
 * For every command, as early as possible. The kernel drops a signal for which process 1 of a container
 * has no handler. So this ends the process as the default action would, unless the command listens too.
 */
export function obeySignalsAsInit(): void {
  if (process.pid !== 1) return;
  for (const signal of EXIT_SIGNALS) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(statusAfter(signal));
    });
  }
}

export function ignoreSignals(report: (signal: NodeJS.Signals) => void): void {
  for (const signal of ['SIGHUP', 'SIGUSR1'] as const) process.on(signal, report);
  const wasOpen = closeUnaskedDebugger();
  if (wasOpen) report('SIGUSR1');
  // Node opens it by an interrupt, and again when the event loop next polls. That lies between these two.
  setImmediate(() =>
    setImmediate(() => {
      if (closeUnaskedDebugger() && !wasOpen) report('SIGUSR1');
    }),
  );
}

/** A signal during Node's own startup comes before any listener. */
function closeUnaskedDebugger(): boolean {
  const { NODE_OPTIONS = '' } = process.env;
  const flags = [...process.execArgv, NODE_OPTIONS].join(' ');
  // An editor's debugger attaches through a preloaded script, and sets this variable.
  const isAsked = /--inspect(?![-_]p)/.test(flags) || 'VSCODE_INSPECTOR_OPTIONS' in process.env;
  if (isAsked || !process.features.inspector) return false;
  const inspector = process.getBuiltinModule('node:inspector');
  if (inspector.url() === undefined) return false;
  inspector.close();
  return true;
}
