/** The rows of commands that a node answers by itself. */
import type { Reply } from '../../commands/replies.ts';
import { type Command, translated } from '../../commands/row.ts';
import type { Call, RespState } from './state.ts';

/** It may change the connection's state, and add a request for the store to `call`. */
export type Answer = (call: Call, state: RespState) => Reply;

/** A row of the whole table. A command on keys fits too, since it uses only part of the call. */
export type AnyCommand = Command<Answer>;

type Rows = Parameters<typeof translated<Answer>>[2];

export const localCommands = (group: string, rows: Rows): readonly AnyCommand[] =>
  translated<Answer>(group, 0, rows);
