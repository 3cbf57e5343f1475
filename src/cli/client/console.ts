/** The prompt without a terminal, for the dashboard. It never reads files, and bounds its output. */

import { EXIT } from '../../base/exit.ts';
import type { Connector } from '../../client/connector.ts';
import { VALUE_BYTES_MAX } from '../../core/types.ts';
import type { ConsoleOutput } from '../../operator/console/types.ts';
import { printable, toByteString } from '../../terminal/quoting.ts';
import { type Parsed, parseLine } from './grammar.ts';
import { Interpreter } from './interpreter.ts';
import { exitOf, remedyOf, shownLines } from './render.ts';
import { EMPTY_TEXT, type Reply } from './reply.ts';
import type { Listener } from './subscription.ts';

const LINES_MAX = 1000;
const CHARACTERS_MAX = 256 * 1024;
const START_BYTES = 1024;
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
    const parsed = parseLine(toByteString(line));
    const reply = await (this.#get(parsed) ?? this.#interpreter.run(parsed, sink, listener));
    const isListing = reply?.kind === 'keys' && reply.cursor === null;
    return this.#answer(isListing ? { ...reply, keys } : reply);
  }

  /**
   * A GET in its own frame would bring a long string into the node's memory. As a step it has a limit, beyond which
   * the size and the start are shown. Null: it is another command.
   */
  #get({ action, ...parsed }: Parsed): Promise<Reply | null> | null {
    if (action.kind !== 'steps' || action.request?.op !== 'get') return null;
    const { key } = action.request;
    const run = (changes: Partial<typeof action>) =>
      this.#interpreter.run({ ...parsed, action: { ...action, request: null, ...changes } });
    return run({}).then((reply) => {
      if (reply?.kind !== 'refused' || reply.code !== 'TRANSACTION_TOO_LARGE') return reply;
      return run({
        steps: [
          { op: 'length', key },
          { op: 'getRange', key, start: 0, end: START_BYTES - 1 },
        ],
        reply: ([length, start]) => ({
          kind: 'text',
          text: `${printable(start!.value ?? new Uint8Array(0))}\n… of ${length!.value ?? 0} bytes; \`kv client\` prints everything`,
        }),
      });
    });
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
    return {
      text: bounded(shownLines(cut(reply) as Reply)),
      isError,
      remedy: remedyOf(reply),
      prompt,
    };
  }
}

/** Shortens each value to just above what can be shown, because its text may be four times as long. */
function cut(part: unknown): unknown {
  if (part instanceof Uint8Array)
    return part.length > VALUE_BYTES_MAX ? part.subarray(0, CHARACTERS_MAX + 1) : part;
  if (Array.isArray(part)) return part.map(cut);
  if (part instanceof Map) return new Map(cut([...part]) as [unknown, unknown][]);
  const isPlain = part?.constructor === Object;
  return isPlain ? Object.fromEntries(cut(Object.entries(part)) as [string, unknown][]) : part;
}

function bounded(lines: readonly string[]): string {
  if (lines.length === 0) return EMPTY_TEXT;
  const text = lines.slice(0, LINES_MAX).join('\n');
  const isWhole = lines.length <= LINES_MAX && text.length <= CHARACTERS_MAX;
  return isWhole ? text : `${text.slice(0, CHARACTERS_MAX).toWellFormed()}\n${CUT}`;
}
