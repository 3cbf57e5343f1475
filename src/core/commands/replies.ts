/**
 * A reply is a function that turns the store's rows into Redis' bytes.
 *
 * A command chooses its reply when it is parsed, and the node keeps it with the request. Common
 * commands use the constants here, so they allocate nothing. Others make a closure.
 */

import type { ErrorCode } from '../../base/errors.ts';
import { STATUS } from '../types.ts';
import type { Arguments } from './arguments.ts';
import { failureText, statusCode } from './failures.ts';
import type { Rows } from './result-reader.ts';
import type { RespWriter } from './writer.ts';

export type Reply = (out: RespWriter, rows: Rows) => void;

/** Replies that read no rows. */
export const literal =
  (bytes: string): Reply =>
  (out) =>
    out.raw(bytes);

export const error =
  (text: string): Reply =>
  (out) =>
    out.error(text);

export const refusal = (code: ErrorCode): Reply => error(failureText(code));

export const wrongArity = (name: string): Reply =>
  error(`ERR wrong number of arguments for '${name}' command`);

export const badSubcommand = (args: Arguments, command: string): string =>
  `ERR unknown subcommand or wrong number of arguments for '${args.quoted(1)}'. Try ${command} HELP.`;

export const OK: Reply = (out) => out.raw('+OK\r\n');
export const NULL: Reply = (out) => out.null();
export const SYNTAX_ERROR_TEXT = 'ERR syntax error';
export const NOT_AN_INTEGER_TEXT = failureText('NOT_AN_INTEGER');
export const WRONG_TYPE_TEXT = failureText('WRONG_TYPE');
export const WRONG_TYPE = error(WRONG_TYPE_TEXT);
export const SYNTAX_ERROR = error(SYNTAX_ERROR_TEXT);
export const NOT_AN_INTEGER = error(NOT_AN_INTEGER_TEXT);

/** All replies that the store has encoded. */
export const REPLIES: Reply = (out, rows) => out.copy(rows.source, rows.at, rows.end - rows.at);

/** The next of the replies that the store has encoded. */
export const NEXT_REPLY: Reply = (out, rows) => {
  const { at } = rows;
  rows.skipReply();
  out.copy(rows.source, at, rows.at - at);
};

/** The value, or null for a missing key. */
export const VALUE: Reply = (out, rows) => {
  if (rows.next() === STATUS.VALUE) out.bulk(rows.source, rows.valueAt, rows.valueBytes);
  else if (rows.status === STATUS.WRONG_TYPE) out.error(WRONG_TYPE_TEXT);
  else out.null();
};

/** The row's number, 0 for a missing key, or the row's error. */
export const NUMBER: Reply = (out, rows) => {
  const status = rows.next();
  if (status === STATUS.VALUE) out.digits(rows.source, rows.valueAt, rows.valueBytes);
  else if (status === STATUS.NOT_FOUND) out.integer(0);
  else out.error(failureText(statusCode(status)));
};

/** How many rows found or changed their key. */
export const COUNT: Reply = (out, rows) => {
  let count = 0;
  while (rows.hasMore)
    if (rows.next() <= STATUS.VALUE || rows.status === STATUS.WRONG_TYPE) count++;
  out.integer(count);
};

/** Chooses by whether the first row found or changed its key. */
export const either =
  (found: Reply, missing: Reply): Reply =>
  (out, rows) =>
    (rows.next() <= STATUS.VALUE ? found : missing)(out, rows);

export const SKIPPED_TEXT = 'NOLEASE Not run, because an earlier LEASE GUARD or ATTACH has failed.';
