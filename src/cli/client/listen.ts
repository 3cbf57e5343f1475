/** Runs a command of the shell, and prints a subscription's messages as they come. */

import { once } from 'node:events';
import { EXIT_SIGNALS, statusAfter } from '../serve/signals.ts';
import type { ValueSource } from './arguments.ts';
import type { Parsed } from './grammar.ts';
import type { Interpreter } from './interpreter.ts';
import type { Printer } from './printer.ts';

/** What the prompt, a script and a single command each need to parse, run and print. */
export interface Shell {
  readonly source: ValueSource;
  readonly interpreter: Interpreter;
  readonly printer: Printer;
}

/** Whether the command may run until the user stops it. */
export const isEndless = ({ action }: Parsed): boolean =>
  action.kind === 'subscribe' || (action.kind === 'call' && action.waits);

/** `signal` ends a subscription or a wait. */
export async function runAndPrint(
  parsed: Parsed,
  shell: Shell,
  signal: AbortSignal,
): Promise<void> {
  const { interpreter, printer } = shell;
  const reply = await interpreter.run(parsed, printer.sink, {
    signal,
    waiting: () => printer.stdout.isTTY && printer.note('waiting; Ctrl-C stops'),
    subscribed: (text) => printer.note(`${text}; Ctrl-C stops`),
    received: async (messages) => {
      for (const message of messages) printer.print(parsed, message);
      const { stdout } = printer;
      if (stdout.writableNeedDrain) await once(stdout, 'drain', { signal }).catch(() => {});
    },
  });
  printer.print(parsed, reply);
}

/**
 * The same without a prompt. A signal lets the output end properly. Returns the exit status for
 * that signal, or null if none came.
 */
export async function listenUntilSignal(parsed: Parsed, shell: Shell): Promise<number | null> {
  const stop = new AbortController();
  const abort = (name: NodeJS.Signals): void => stop.abort(statusAfter(name));
  for (const name of EXIT_SIGNALS) process.once(name, abort);
  await runAndPrint(parsed, shell, stop.signal);
  for (const name of EXIT_SIGNALS) process.off(name, abort);
  return stop.signal.reason ?? null;
}
