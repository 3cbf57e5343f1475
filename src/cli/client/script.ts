/**
 * A script: commands from a pipe or a file, one a line.
 *
 * 1. Up to PIPELINE_MAX commands are in flight; their answers come in the order of the lines.
 * 2. Each answer is printed as it comes, so that a program may also talk through a pair of pipes.
 * 3. A failed command does not stop the ones after it; the first failure is the exit status.
 */
import type { Readable } from 'node:stream';
import type { Client } from '../../client/client.ts';
import { mistake, type Parsed, parseLine } from './grammar.ts';
import { linesOf } from './lines.ts';
import type { Printer } from './printer.ts';

const PIPELINE_MAX = 64;

export async function runScript(input: Readable, client: Client, printer: Printer): Promise<void> {
  const order = new Order();
  for await (const line of linesOf(input)) {
    const parsed = typeof line === 'string' ? parseLine(line) : mistake('MALFORMED', line.reason);
    if (parsed.kind === 'quit') break;
    await order.push(begin(parsed, client, printer));
  }
  await order.drained();
  printer.end();
}

/** Starts the command. Resolves to a function that prints its answer. */
function begin(parsed: Parsed, client: Client, printer: Printer): Promise<() => void> {
  switch (parsed.kind) {
    case 'request':
      return client.call(parsed.request).then((answer) => () => printer.answer(parsed, answer));
    case 'mistake':
      return Promise.resolve(() => printer.mistake(parsed));
    case 'help':
      return Promise.resolve(() => printer.help(parsed.text));
    default:
      return Promise.resolve(() => {});
  }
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
