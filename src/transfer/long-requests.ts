/**
 * Sends the requests that are too long for one frame of the native protocol (ADR 0073).
 *
 * 1. Such a request goes as one MULTI in Redis' protocol, whose long words a node stages (ADR 0132). So it
 *    commits once, and no client sees a part of a value.
 * 2. It has no session. If its outcome is unknown, it is sent again only if the caller says that this is harmless.
 * 3. A refusal for a size names the key and the cluster's limits, whichever protocol has carried the request.
 */
import { type ApexClient, ApexError, type Result } from '../../clients/js/apex_kv.mjs';
import { type Access, CommandError } from '../client/access.ts';
import type { Address } from '../client/address.ts';
import { NodeFault } from '../client/failover.ts';
import { codeOf, readRefusal } from '../client/refusals.ts';
import { RespCaller } from '../client/resp-caller.ts';
import type { RespConnection } from '../client/resp-connection.ts';
import { storeCommand } from '../core/apply/table.ts';
import { type Arguments, latin1Bytes } from '../core/commands/arguments.ts';
import { someKey } from '../core/commands/row.ts';
import { ListReader } from '../core/engine/transactions/payload-reader.ts';
import { encodeCommands, type RespReply, textOf } from '../core/protocol/resp/client.ts';
import { printable } from '../terminal/quoting.ts';
import { argumentsOf, type LongCommands, refusalIn, wordsIn } from './batcher.ts';
import { ClusterConnection } from './connection.ts';
import { type Limits, limitsAt } from './limits.ts';

const NAME_BYTES_SHOWN = 256;
const FOR_SIZE = /proto-max-bulk-len|cannot be longer than \d+ bytes/;

export interface SentCommand {
  readonly database: number;
  readonly words: readonly Uint8Array[];
}

/** A request has failed. Its code and its detail are like those of the client library's errors. */
export class RequestError extends Error {
  readonly code: string;
  readonly detail: string;

  constructor(code: string, detail: string) {
    super(`${code} ${detail}`);
    this.code = code;
    this.detail = detail;
  }
}

export const isFailedRequest = (error: unknown): error is ApexError | RequestError =>
  error instanceof ApexError || error instanceof RequestError;

export class LongRequests {
  readonly #reach: ConstructorParameters<typeof ClusterConnection>;

  /** `timeoutMs` is how long the cluster may be unavailable. */
  constructor(to: readonly Address[], timeoutMs: number, access: Access) {
    this.#reach = [to, timeoutMs, access];
  }

  /** Returns a new connection in Redis' protocol, which the caller closes. */
  connect(): ClusterConnection {
    return new ClusterConnection(...this.#reach);
  }

  limits(): Promise<Limits> {
    const connection = this.connect();
    return limitsAt(connection).finally(() => connection.close());
  }

  /** Sends a batch like the client's `callEncoded`. The revision of a long one only tells whether a command has failed. */
  async call(client: ApexClient, payload: Uint8Array, long: LongCommands, isRepeatable = false) {
    if (long.size > 0) {
      const replies = (await this.send(commandsIn(payload, long), isRepeatable, null))!;
      const value = Buffer.concat(replies.map(({ bytes }) => bytes));
      return { value, revision: Number(replies.every(({ kind }) => kind !== '-')) };
    }
    const result: Pick<Result, 'value' | 'revision'> = await client
      .callEncoded(payload)
      .catch(async (error) => {
        if (error.code !== 'VALUE_TOO_LARGE') throw error;
        throw await this.#tooLarge(longestOf(commandsIn(payload, long)));
      });
    const refusal = result.revision === 0 ? refusalIn(payload, result) : null;
    if (refusal !== null && FOR_SIZE.test(refusal.text))
      throw await this.#tooLarge(refusal.command);
    return result;
  }

  /** Returns the commands' replies, or null if the key `absent` exists. Throws RequestError. */
  async send(commands: readonly SentCommand[], isRepeatable: boolean, absent: Uint8Array | null) {
    const [to, retryForMs, access] = this.#reach;
    const replies = await new RespCaller(to, access, retryForMs)
      .withConnection({ isRepeatable, retryForMs }, (connection) =>
        transact(connection, commands, absent).finally(() => connection.close()),
      )
      .catch((error) => {
        throw error instanceof CommandError ? new RequestError(error.code, error.detail) : error;
      });
    const failed = (Array.isArray(replies) ? replies : [replies]).find((it) => it?.kind === '-');
    const text = failed ? textOf(failed)! : '';
    if (FOR_SIZE.test(text)) throw await this.#tooLarge(longestOf(commands));
    if (replies === null || Array.isArray(replies)) return replies;
    const { code, detail } = readRefusal(text);
    const own =
      code === 'OTHER' ? (text.startsWith('OOM') ? 'QUOTA_EXCEEDED' : 'COMMAND_FAILED') : code;
    throw new RequestError(own, `${nameIn(longestOf(commands))}: ${detail}`);
  }

  async #tooLarge(args: Arguments): Promise<RequestError> {
    const { string, value } = await this.limits();
    const limits = `strings up to ${string.text}, and other values up to ${value.text}`;
    return new RequestError(
      'VALUE_TOO_LARGE',
      `${nameIn(args)} is too large: the cluster takes ${limits}`,
    );
  }
}

function commandsIn(payload: Uint8Array, long: LongCommands): SentCommand[] {
  const list = new ListReader(storeCommand);
  list.begin(payload, 0, payload.length);
  return Array.from({ length: list.commands }, (_, at) => {
    list.nextCommand();
    return { database: list.database, words: long.get(at) ?? wordsIn(list.args) };
  });
}

/** The command with the longest word. Its words are cut to what a message shows. */
function longestOf(commands: readonly SentCommand[]): Arguments {
  const sizes = commands.map(({ words }) =>
    words.reduce((most, it) => Math.max(most, it.length), 0),
  );
  const { words } = commands[sizes.indexOf(sizes.reduce((a, b) => Math.max(a, b)))]!;
  return argumentsOf(words.map((word) => word.subarray(0, NAME_BYTES_SHOWN)));
}

function nameIn(args: Arguments): string {
  const command = storeCommand(args);
  let name = `the value of ${command?.name.toUpperCase().replace('|', ' ')}`;
  const takeFirst = (_: unknown, word: number): boolean => {
    name = `the key ${printable(args.view(word).subarray(0, NAME_BYTES_SHOWN))}`;
    return true;
  };
  if (command !== null) someKey(command, args, takeFirst);
  return name;
}

/** Returns one error in place of the replies if the transaction has not run. Throws NodeFault. */
async function transact(
  connection: RespConnection,
  commands: readonly SentCommand[],
  absent: Uint8Array | null,
): Promise<RespReply[] | RespReply | null> {
  const read = async (count: number, isSent: boolean): Promise<RespReply[]> => {
    const replies = await connection.read(count);
    const error = replies.find(({ kind }) => kind === '-');
    const code = error && codeOf(error);
    if (code === 'UNAVAILABLE' || code === 'UNCERTAIN')
      throw new NodeFault('refused', code, textOf(error!)!);
    if (error !== undefined || replies.length === count) return error ? [error] : replies;
    throw new NodeFault(isSent ? 'unanswered' : 'unsent', 'UNAVAILABLE', connection.lostBecause!);
  };
  let { database } = commands[0]!;
  const start =
    absent === null
      ? []
      : [
          ['WATCH', absent],
          ['EXISTS', absent],
        ];
  connection.write(encodeCommands([['SELECT', `${database}`], ...start]));
  const ready = (await read(1 + start.length, false)).at(-1)!;
  if (ready.kind === '-') return ready;
  if (textOf(ready) === '1') return null;
  /** For each queued command: whether it is one of the caller's. */
  const isOwn: boolean[] = [];
  connection.write(encodeCommands([['MULTI']]));
  for (const command of commands) {
    if (command.database !== database) {
      database = command.database;
      connection.write(encodeCommands([['SELECT', `${database}`]]));
      isOwn.push(false);
    }
    isOwn.push(true);
    // Encoding would copy the long words.
    connection.write(latin1Bytes(`*${command.words.length}`));
    for (const word of command.words)
      for (const bytes of [latin1Bytes(`\r\n$${word.length}\r\n`), word]) connection.write(bytes);
    connection.write(latin1Bytes('\r\n'));
  }
  const queued = (await read(1 + isOwn.length, false)).at(-1)!;
  if (queued.kind === '-') return queued;
  connection.write(encodeCommands([['EXEC']]));
  const [done] = await read(1, true);
  if (done!.kind === '-') return done!;
  return done!.items.length === 0 ? null : done!.items.filter((_, at) => isOwn[at]);
}
