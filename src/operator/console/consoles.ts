/**
 * /api/v1/console: runs the lines of `kv client`.
 *
 * A session belongs to its caller, and holds its database and an open MULTI or WATCH. Only the most
 * recently used ones are kept. A line for a lost session is refused: it might be part of a
 * transaction, and must not run alone.
 */
import { isUtf8 } from 'node:buffer';
import { randomUUID } from 'node:crypto';
import { remember } from '../../base/lists.ts';
import { splitCommands } from '../../client/command-text.ts';
import type { Connector } from '../../client/connector.ts';
import { type Answer, json, LOGIN_ENDED, malformed, refusal } from '../http/answer.ts';
import type { Caller } from '../http/callers.ts';
import type { LocalConnectors } from '../http/connectors.ts';
import type { Exchange } from '../http/route.ts';
import type { BodyLimit } from '../http/transfer.ts';
import { ConsoleStream } from './console-stream.ts';
import type { CommandHelp, ConsoleHelp, ConsoleOutput, ConsoleReply } from './types.ts';

export const SESSIONS_MAX = 16;
const RUNNING_MAX = 32;
const LINE_LIMIT: BodyLimit = {
  bytesMax: 1024 * 1024,
  code: 'MALFORMED',
  detail: 'a line has at most 1 MiB here',
};

interface Interpreter {
  /** A subscription writes to `stream`, and returns when that ends. */
  run(line: string, stream: ConsoleStream): Promise<ConsoleOutput>;
}

/** The command line supplies this, because the runtime must not import it. */
export interface Grammar {
  readonly commands: readonly CommandHelp[];
  readonly complete: (line: string) => readonly [readonly string[], string];
  readonly open: (connector: Connector) => Interpreter;
}

export class Consoles {
  readonly #grammar: Grammar;
  readonly #connectors: LocalConnectors;
  /** By caller and session, least recently used first. A session is taken out while it runs a line. */
  readonly #sessions = new Map<string, Interpreter>();
  readonly #running = new Set<ConsoleStream>();

  constructor(grammar: Grammar, connectors: LocalConnectors) {
    this.#grammar = grammar;
    this.#connectors = connectors;
  }

  help({ query }: Exchange): Answer {
    const { commands: rows, complete } = this.#grammar;
    const commands = rows.map(({ name, words, does, group }) => ({ name, words, does, group }));
    const [completions, typed] = complete(query.get('line') ?? '');
    return json(200, { commands, completions, typed } satisfies ConsoleHelp);
  }

  async run(exchange: Exchange, caller: Caller): Promise<Answer | null> {
    const body = await exchange.transfer.readBody(LINE_LIMIT);
    if ('status' in body) return body;
    if (!isUtf8(body)) return malformed('the line is not UTF-8; write "\\xHH"');
    const [line, another] = splitCommands(body.toString().replace(/\n$/, ''));
    if (another !== undefined) return malformed('send one command in each request');
    if (!caller.isValid()) return LOGIN_ENDED;
    if (this.#running.size >= RUNNING_MAX) {
      return refusal(503, 'OVERLOADED', `${RUNNING_MAX} consoles run a command or a subscription`);
    }
    return await this.#runLine(line!, exchange, caller);
  }

  close(): void {
    for (const stream of this.#running) stream.stop('UNAVAILABLE');
  }

  async #runLine(line: string, { query, response }: Exchange, caller: Caller) {
    const given = query.get('session');
    const session = given ?? randomUUID();
    const key = `${caller.id}\n${session}`;
    const interpreter =
      given === null
        ? this.#grammar.open(this.#connectors.of(caller, true))
        : this.#sessions.get(key);
    if (interpreter === undefined) return json(409, LOST);
    this.#sessions.delete(key);
    const stream = new ConsoleStream(response, caller, session, () => this.#keep(key, interpreter));
    this.#running.add(stream);
    const output = await interpreter.run(line, stream).finally(() => this.#running.delete(stream));
    if (stream.isOpen) {
      stream.end(output);
      return null;
    }
    this.#keep(key, interpreter);
    return json(200, { ...output, session } satisfies ConsoleReply);
  }

  #keep(key: string, interpreter: Interpreter): void {
    remember(this.#sessions, [key, interpreter], SESSIONS_MAX);
  }
}

const LOST = {
  code: 'SESSION_EXPIRED',
  detail: 'the node no longer knows this console, or it is busy; the line was not run',
  remedy: 'Enter it again. First repeat any SELECT, and any open MULTI or WATCH.',
};
