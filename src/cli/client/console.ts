/** The prompt without a terminal, for the dashboard. It never reads files, and bounds its output. */

import { EXIT } from '../../base/exit.ts';
import type { Connector } from '../../client/connector.ts';
import type { ConsoleOutput } from '../../operator/console/types.ts';
import { toByteString } from '../../terminal/quoting.ts';
import { parseLine } from './grammar.ts';
import { Interpreter } from './interpreter.ts';
import { exitOf, remedyOf, shownLines } from './render.ts';
import { EMPTY_TEXT, type Reply } from './reply.ts';
import type { Listener } from './subscription.ts';

const LINES_MAX = 1000;
const CHARACTERS_MAX = 256 * 1024;
const CUT = '… cut here; `kv client` prints everything';

/** Takes the output of a subscription or of a command that waits. */
export interface ConsoleStream {
  /** Ends it. */
  readonly signal: AbortSignal;
  write(answer: ConsoleOutput): void | Promise<void>;
}

export class Console {
  readonly #interpreter: Interpreter;

  constructor(connector: Connector) {
    this.#interpreter = new Interpreter(connector);
  }

  /** Wait for one line before you run the next. */
  async run(line: string, stream: ConsoleStream | null = null): Promise<ConsoleOutput> {
    const keys: Uint8Array[] = [];
    const sink = (page: readonly Uint8Array[]): boolean =>
      keys.push(...page.slice(0, LINES_MAX + 1)) <= LINES_MAX;
    const listener = stream && this.#listenerOf(stream);
    const reply = await this.#interpreter.run(parseLine(toByteString(line)), sink, listener);
    const isListing = reply?.kind === 'keys' && reply.cursor === null;
    return this.#answer(isListing ? { ...reply, keys } : reply);
  }

  #listenerOf(stream: ConsoleStream): Listener {
    return {
      signal: stream.signal,
      waiting: () => void stream.write(this.#answer({ kind: 'text', text: 'waiting…' })),
      subscribed: (text) => void stream.write(this.#answer({ kind: 'text', text })),
      received: async (messages) => {
        for (const message of messages) await stream.write(this.#answer(message));
      },
    };
  }

  #answer(reply: Reply | null): ConsoleOutput {
    const { prompt } = this.#interpreter;
    if (reply === null) return { text: '', isError: false, remedy: null, prompt };
    const isError = exitOf(reply, false) !== EXIT.OK;
    return { text: bounded(shownLines(reply)), isError, remedy: remedyOf(reply), prompt };
  }
}

function bounded(lines: readonly string[]): string {
  if (lines.length === 0) return EMPTY_TEXT;
  const text = lines.slice(0, LINES_MAX).join('\n');
  const isWhole = lines.length <= LINES_MAX && text.length <= CHARACTERS_MAX;
  return isWhole ? text : `${text.slice(0, CHARACTERS_MAX).toWellFormed()}\n${CUT}`;
}
