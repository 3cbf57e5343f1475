/**
 * A script: commands from a pipe or a file, one a line.
 *
 * 1. Up to PIPELINE_MAX commands are in flight; their answers come in the order of the lines.
 * 2. Each answer is printed as it comes, so that a program may also talk through a pair of pipes.
 * 3. Only a Lua script may span lines. A subscription runs until a signal ends the process.
 * 4. A failed command does not stop the ones after it; the first failure is the exit status.
 */

import type { Readable } from 'node:stream';
import { malformed } from './grammar.ts';
import { hasCommandAfterCr, linesOf } from './lines.ts';
import { isEndless, listenUntilSignal, type Shell } from './listen.ts';
import { ScriptLines } from './script-lines.ts';

const PIPELINE_MAX = 64;
const WRONG_DATABASE = 'the script stops here, because it would go on in another database';
const CR_IS_DATA = 'CR alone ends no line, so the commands after one were read as data; use LF';

/** Returns the exit status, if a signal has ended a subscription or a wait. */
export async function runScript(input: Readable, shell: Shell): Promise<number | null> {
  const { interpreter, printer, source } = shell;
  const order = new Order();
  const lines = new ScriptLines(source);
  let isWarned = false;
  let signalled: number | null = null;
  for await (const line of linesOf(input)) {
    if (!isWarned && typeof line === 'string' && hasCommandAfterCr(line)) {
      isWarned = true;
      printer.note(CR_IS_DATA);
    }
    if (typeof line !== 'string') lines.spoil();
    const parsed = typeof line === 'string' ? lines.add(line) : malformed(line.reason);
    if (parsed === null) continue;
    if (parsed.action.kind === 'quit') break;
    if (isEndless(parsed)) {
      await order.drained();
      signalled = await listenUntilSignal(parsed, shell);
      if (signalled === null) continue;
      break;
    }
    const isAlone = interpreter.runsAlone(parsed);
    if (isAlone) await order.drained();
    const answered = interpreter.run(parsed, printer.sink);
    await order.push(answered.then((reply) => () => printer.print(parsed, reply)));
    if (isAlone) await order.drained();
    if (parsed.name === 'SELECT' && parsed.action.kind !== 'select') {
      await order.drained();
      printer.note(WRONG_DATABASE);
      break;
    }
  }
  await order.drained();
  if (lines.isOpen) {
    const unclosed = lines.cancel();
    printer.print(unclosed, await interpreter.run(unclosed));
  }
  printer.end(interpreter.end());
  return signalled;
}

/** Runs promised callbacks in push order, even if the promises resolve out of order. */
class Order {
  #tail: Promise<void> = Promise.resolve();
  readonly #open: Promise<void>[] = [];

  /** Resolves when the pipeline has a free slot. */
  async push(next: Promise<() => void>): Promise<void> {
    const before = this.#tail;
    this.#tail = next.then(async (print) => {
      await before;
      print();
    });
    this.#open.push(this.#tail);
    if (this.#open.length >= PIPELINE_MAX) await this.#open.shift();
  }

  drained(): Promise<void> {
    return this.#tail;
  }
}
