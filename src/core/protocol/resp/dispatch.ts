/**
 * Turns one parsed command into one row of the outbox.
 *
 * 1. Every command gets exactly one row, so replies keep their order. A row without an operation
 *    is answered by the node.
 * 2. A command becomes the request that a native client would send. A single GET, SET, DEL, INCR or
 *    APPEND needs no transaction, so it also works below feature level 3.
 * 3. Plain GET and SET skip the table and the payload.
 */
import { CONDITION, EXPIRY, TX, TX_BYTES_MAX } from '../../transaction.ts';
import { KEY_BYTES_MAX } from '../../types.ts';
import type { ProtocolOut } from '../requests.ts';
import { REQUEST } from '../wire.ts';
import { type Arguments, QUOTED_BYTES_MAX } from './arguments.ts';
import type { Command } from './command.ts';
import { abortQueue, endTransaction, enqueue } from './commands/multi.ts';
import { guardMissingKeys } from './commands/watch.ts';
import { error, OK, type Reply, refusal, VALUE, wrongArity } from './replies.ts';
import { RESP_FLAG, type RespState } from './state.ts';
import { findAmong, findEntry } from './table.ts';

/** A local command with longer words blocks, because its reply may keep a copy of them. */
const LOCAL_BYTES_MAX = 1024;

const GET = 0x67_65_74;
const SET = 0x73_65_74;

/** Returns false if the connection must be closed. */
export function dispatch(state: RespState, out: ProtocolOut): boolean {
  const { call } = out;
  const { args } = call;
  if (state.queue === null && state.watch === null && tryGetOrSet(state, out)) return true;
  // A web page can make a browser send HTTP to this port.
  if (args.is(0, 'POST') || args.is(0, 'HOST:')) return false;
  call.clear();
  const command = findCommand(state, args);
  if (typeof command === 'function') {
    abortQueue(state);
    submit(state, out, command);
  } else if (state.queue !== null && command.access !== 'control') {
    submit(state, out, enqueue(call, state, command));
  } else {
    const reply = command.translate(call, state);
    const mayGuard = state.watch?.hasMissing === true && command.access !== 'control';
    call.blocks ||= command.access === 'local' && args.spanBytes > LOCAL_BYTES_MAX;
    submit(state, out, mayGuard ? guardMissingKeys(call, state.watch!, reply) : reply);
  }
  return !call.closes;
}

function tryGetOrSet(state: RespState, out: ProtocolOut): boolean {
  const { frame } = out;
  const { source, at, bytes, count } = out.call.args;
  if (bytes[0] !== 3 || count < 2 || bytes[1]! > KEY_BYTES_MAX) return false;
  const from = at[0]!;
  const name = (source[from]! << 16) | (source[from + 1]! << 8) | source[from + 2]! | 0x20_2020;
  const isGet = name === GET && count === 2;
  if (!isGet && (name !== SET || count !== 3)) return false;
  frame.command = isGet ? REQUEST.GET : REQUEST.PUT;
  frame.flags = 0;
  frame.source = source;
  frame.keyAt = at[1]!;
  frame.keyBytes = bytes[1]!;
  frame.valueAt = at[2]!;
  frame.valueBytes = isGet ? 0 : bytes[2]!;
  push(state, out, isGet ? VALUE : OK);
  return true;
}

/** The command, or the error that rejects it. */
function findCommand(state: RespState, args: Arguments): Command | Reply {
  let entry = findEntry(args, 0);
  if (entry === null) return unknownCommand(args);
  if (entry.subcommands.length > 0 && args.count > 1) {
    const { word, subcommands } = entry;
    entry = findAmong(subcommands, args, 1);
    if (entry === null)
      return error(`ERR unknown subcommand '${args.quoted(1)}'. Try ${word} HELP.`);
  }
  const { arity, name } = entry.command;
  if (arity < 0 ? args.count >= -arity : args.count === arity) return entry.command;
  if (name !== 'exec') return wrongArity(name);
  endTransaction(state);
  return error(
    "EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command",
  );
}

function unknownCommand(args: Arguments): Reply {
  let words = '';
  for (let word = 1; word < args.count && words.length < QUOTED_BYTES_MAX; word++) {
    words += `'${args.quoted(word, QUOTED_BYTES_MAX - words.length)}' `;
  }
  return error(`ERR unknown command '${args.quoted(0)}', with args beginning with: ${words}`);
}

/** Adds the row for the call's payload. */
export function submit(state: RespState, out: ProtocolOut, reply: Reply): void {
  const { call, frame } = out;
  const { payload } = call;
  if (payload.hasLongKey || payload.used > TX_BYTES_MAX) {
    const code = payload.hasLongKey ? 'KEY_TOO_LARGE' : 'TRANSACTION_TOO_LARGE';
    if (call.blocks && state.watch !== null) state.watch.isBroken = true;
    answer(state, out, refusal(code));
    return;
  }
  frame.flags =
    (call.blocks ? RESP_FLAG.BLOCKS : 0) | (payload.spansKeys ? RESP_FLAG.SPANS_KEYS : 0);
  if (call.blocks) state.flow = 'blocked';
  frame.source = payload.bytes;
  frame.keyBytes = 0;
  frame.valueBytes = 0;
  if (payload.count === 0) frame.command = REQUEST.PING;
  else if (!tryPlain(out)) {
    payload.finish(call.conditions);
    frame.command = payload.writes ? REQUEST.TRANSACTION : REQUEST.READ;
    frame.valueAt = 0;
    frame.valueBytes = payload.used;
  }
  push(state, out, reply);
}

/** Adds a row that needs no store. */
export function answer(state: RespState, out: ProtocolOut, reply: Reply): void {
  out.call.clear();
  submit(state, out, reply);
}

const PLAIN_REQUESTS: ReadonlyMap<number, number> = new Map([
  [TX.GET, REQUEST.GET],
  [TX.SET, REQUEST.PUT],
  [TX.DELETE, REQUEST.DEL],
  [TX.INCREMENT, REQUEST.INCREMENT],
  [TX.APPEND, REQUEST.APPEND],
]);

/** Rule 2. */
function tryPlain({ call, frame }: ProtocolOut): boolean {
  const { payload, reader } = call;
  if (payload.count > 1 || call.needsRows) return false;
  reader.begin(payload.bytes, 0, payload.used);
  reader.next();
  const request = PLAIN_REQUESTS.get(reader.operation);
  if (request === undefined) return false;
  if (reader.condition !== CONDITION.NONE || reader.expiry !== EXPIRY.NONE) return false;
  frame.command = request;
  frame.keyAt = reader.keyAt;
  frame.keyBytes = reader.keyBytes;
  frame.valueAt = reader.valueAt;
  frame.valueBytes = reader.valueBytes;
  return true;
}

function push(state: RespState, { frame, requests }: ProtocolOut, reply: Reply): void {
  if (state.isResp3) frame.flags |= RESP_FLAG.RESP3;
  requests.push(state.connection, frame);
  requests.setReply(reply);
}
