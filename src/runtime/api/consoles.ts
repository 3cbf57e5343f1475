/**
 * /api/v1/console: runs the lines of `kv client`.
 *
 * A session holds its database, and an open MULTI or WATCH. Only the most recently used ones are kept. A line for a
 * lost session is refused: it might be part of a transaction, and must not run alone.
 */
import { isUtf8 } from 'node:buffer';
import { randomUUID } from 'node:crypto';
import type { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { type Answer, json, refusal } from './answer.ts';
import type { Exchange } from './api.ts';
import type { BodyLimit } from './transfer.ts';
import type { CommandHelp, ConsoleHelp, ConsoleOutput, ConsoleReply } from './types.ts';

export const SESSIONS_MAX = 16;
const LINE_LIMIT: BodyLimit = {
  bytesMax: 1024 * 1024,
  code: 'MALFORMED',
  detail: 'a line has at most 1 MiB here',
};

interface Interpreter {
  run(line: string): Promise<ConsoleOutput>;
}

/** The command line supplies this, because the runtime must not import it. */
export interface Grammar {
  readonly commands: readonly CommandHelp[];
  readonly complete: (line: string) => readonly [readonly string[], string];
  readonly open: (client: ApexClient) => Interpreter;
}

export class Consoles {
  readonly #grammar: Grammar;
  readonly #client: ApexClient;
  /** Least recently used first. A session is taken out while it runs a line. */
  readonly #sessions = new Map<string, Interpreter>();

  constructor(grammar: Grammar, client: ApexClient) {
    this.#grammar = grammar;
    this.#client = client;
  }

  help({ query }: Exchange): Answer {
    const { commands: rows, complete } = this.#grammar;
    const commands = rows.map(({ name, words, does, group }) => ({ name, words, does, group }));
    const [completions, typed] = complete(query.get('line') ?? '');
    return json(200, { commands, completions, typed } satisfies ConsoleHelp);
  }

  async run({ transfer, query }: Exchange): Promise<Answer> {
    const body = await transfer.readBody(LINE_LIMIT);
    if ('status' in body) return body;
    if (!isUtf8(body)) return refusal(400, 'MALFORMED', 'the line is not UTF-8; write "\\xHH"');
    const line = body.toString().replace(/\n$/, '');
    if (line.includes('\n')) return refusal(400, 'MALFORMED', 'send one line in each request');
    const given = query.get('session');
    const interpreter =
      given === null ? this.#grammar.open(this.#client) : this.#sessions.get(given);
    if (interpreter === undefined) return json(409, LOST);
    const session = given ?? randomUUID();
    this.#sessions.delete(session);
    const output = await interpreter.run(line);
    this.#sessions.set(session, interpreter);
    if (this.#sessions.size > SESSIONS_MAX)
      this.#sessions.delete(this.#sessions.keys().next().value!);
    return json(200, { ...output, session } satisfies ConsoleReply);
  }
}

const LOST = {
  code: 'SESSION_EXPIRED',
  detail: 'the node no longer knows this console, or it is busy; the line was not run',
  remedy: 'Enter it again. First repeat any SELECT, and any open MULTI or WATCH.',
};
