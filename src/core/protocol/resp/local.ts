/** The rows of commands that a node answers by itself. */
import type { Arguments } from '../../commands/arguments.ts';
import { error, type Reply } from '../../commands/replies.ts';
import { type Command, translated } from '../../commands/row.ts';
import type { Call, RespState } from './state.ts';

/** A flag of local rows, above the COMMAND bits: it is for operators, and MONITOR omits it. */
export const ADMIN = 1 << 24;
/** Another: its arguments may hold a password. */
export const SECRET = 1 << 25;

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

export function wrongSubcommand(args: Arguments, parent: string): Reply {
  const cause = `unknown subcommand or wrong number of arguments for '${args.quoted(1)}'`;
  return error(`ERR ${cause}. Try ${parent} HELP.`);
}
