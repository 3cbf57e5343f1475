/** The rows of commands that a node answers by itself. */
import { type Arguments, QUOTED_BYTES_MAX } from '../../commands/arguments.ts';
import { isRetriedByClients } from '../../commands/failures.ts';
import { badSubcommand, error, type Reply, refusal } from '../../commands/replies.ts';
import { COMMAND, type Command, translated } from '../../commands/row.ts';
import type { Refusal } from '../logins.ts';
import { absenceError } from './absent.ts';
import type { Call, RespState } from './state.ts';

export const { ADMIN, SECRET, BEFORE_LOGIN, REVEALS } = COMMAND;

/** The answer of a command whose password is being checked. It runs again later (logins.ts). */
export const WAIT: Reply = () => {};

/** The traits of a command that a client needs to connect to a Sentinel and to ask it. */
export const OF_SENTINEL = { findsMaster: true, passesPause: true } as const;

/** It may change the connection's state, and add a request for the store to `call`. */
export type Answer = (call: Call, state: RespState) => Reply;

/** A row of the whole table. A command on keys fits too, since it uses only part of the call. */
export type AnyCommand = Command<Answer>;

type Rows = Parameters<typeof translated<Answer>>[2];

export const localCommands = (group: string, rows: Rows): readonly AnyCommand[] =>
  translated<Answer>(group, 0, rows);

/** For a reply that is large or acts on the node: later commands are parsed only after it. */
export function inOrder(call: Call, reply: Reply): Reply {
  call.blocks = true;
  return reply;
}

/** Clients retry some codes by themselves, so the node chooses their words (retry-words.ts). */
export function refuse(call: Call, { code, text }: Refusal): Reply {
  if (isRetriedByClients(code)) call.failure = code;
  return text === null ? refusal(code) : error(text);
}

/** Returns the error for a timeout in milliseconds, or null if it is valid. */
export function timeoutFault(ms: number | null): Reply | null {
  if (ms === null) return error('ERR timeout is not an integer or out of range');
  return ms < 0 ? error('ERR timeout is negative') : null;
}

export const wrongSubcommand = (args: Arguments, parent: string): Reply =>
  error(badSubcommand(args, parent));

export function unknownCommand(args: Arguments): Reply {
  const advice = absenceError(args.quoted(0));
  if (advice !== null) return error(advice);
  let words = '';
  for (let word = 1; word < args.count && words.length < QUOTED_BYTES_MAX; word++) {
    words += `'${args.quoted(word, QUOTED_BYTES_MAX - words.length)}' `;
  }
  return error(`ERR unknown command '${args.quoted(0)}', with args beginning with: ${words}`);
}
