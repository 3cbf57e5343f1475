/**
 * Turns one parsed command into one row of the outbox.
 *
 * 1. Every command gets exactly one row, so replies keep their order. A row without an operation
 *    is answered by the node.
 * 2. A command on keys is sent as its words.
 * 3. A command with the trait `native`, such as DEL or INCR, becomes a native operation instead.
 * 4. Plain GET and SET skip the table of commands. Most other commands on keys go straight into their row.
 */

import { ACCESS } from '../../access/rights.ts';
import { storeCommand, storeCommandNamed } from '../../apply/table.ts';
import { MAY_STREAM_AT } from '../../command.ts';
import { Arguments } from '../../commands/arguments.ts';
import type { Span } from '../../commands/collection.ts';
import { isPlainGetOrSet } from '../../commands/frequent.ts';
import { hasLongKey, takesStoredLongKeys } from '../../commands/long-keys.ts';
import { error, OK, REPLIES, type Reply, refusal, VALUE } from '../../commands/replies.ts';
import {
  CARRIES_AUTHOR,
  CARRIES_RIGHTS,
  COMMAND,
  hasFlag,
  lastKey,
  NO_OPERAND,
} from '../../commands/row.ts';
import { TX, TX_BYTES_MAX, TX_COMMAND_BYTES } from '../../transaction.ts';
import { KEY_BYTES_MAX } from '../../types.ts';
import { MAY_HOLD, type ProtocolOut, type RequestLane, signLast } from '../requests.ts';
import { REQUEST } from '../wire.ts';
import { type Shown, TAG } from './activity/activity.ts';
import { COUNTED } from './activity/counts.ts';
import { firstPage } from './commands/cursor.ts';
import { startDropping } from './commands/drop-in-steps.ts';
import { startListing } from './commands/keys-in-pages.ts';
import { abortQueue, endTransaction, enqueue, isExec } from './commands/multi.ts';
import { isInSubscribedMode, subscribedModeFault } from './commands/subscribe.ts';
import { trackKeys } from './commands/tracking.ts';
import { type AnyCommand, refuse, WAIT } from './local.ts';
import { withLoneReceivers, withReceivers } from './receivers.ts';
import { type Call, RESP_FLAG, type RespState } from './state.ts';
import { findCommand, nameOf } from './table.ts';
import { waitOf } from './waits.ts';

/** A local command with longer words blocks, because its reply may keep a copy of them. */
const LOCAL_BYTES_MAX = 1024;
const STEPS_MAX = Math.floor(TX_BYTES_MAX / TX_COMMAND_BYTES);

/** A command of at most this many bytes has neither too long a key nor too many keys. */
const PLAIN_BYTES_MAX = KEY_BYTES_MAX;
const NOT_PLAIN =
  COMMAND.BLOCKS |
  COMMAND.CATALOG |
  COMMAND.LOCAL |
  COMMAND.PAGED |
  COMMAND.DROPS |
  COMMAND.AUDITED;
const MAY_USE_KEYS = COMMAND.READS | COMMAND.SCRIPT;
const WRITING_SCRIPT = COMMAND.SCRIPT | COMMAND.WRITES;

const GET = storeCommandNamed('get');
const SET = storeCommandNamed('set');
const PLAIN_GET: Shown = { name: 'get', flags: 0 };
const PLAIN_SET: Shown = { name: 'set', flags: 0 };

/** For each TX that has a native operation: the request that carries it. */
const NATIVE_REQUESTS: Readonly<Record<number, number>> = {
  [TX.GET]: REQUEST.GET,
  [TX.SET]: REQUEST.PUT,
  [TX.DELETE]: REQUEST.DEL,
  [TX.INCREMENT]: REQUEST.INCREMENT,
  [TX.APPEND]: REQUEST.APPEND,
};

const NONE = new Uint8Array(0);

/** The answer of a command that CLIENT PAUSE holds. */
const POSTPONED: Reply = () => {};
const NOT_IN_MULTI = error('ERR Command not allowed inside a transaction');
const EXEC_WITH_WORDS = error(
  "EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command",
);

/** Returns false if the connection must be closed. */
export function dispatch(state: RespState, out: ProtocolOut): boolean {
  const { args, activity } = out.call;
  beginCommand(state);
  const isPlain = state.queue === null && state.watch === null && state.subscriptions === null;
  const isFast =
    isPlain &&
    state.tracking === null &&
    state.upload === null &&
    !state.isNoTouch &&
    activity.pause.mode === null;
  if (isFast && (tryGetOrSet(state, out) || tryWords(state, out))) return true;
  // A web page can make a browser send HTTP to this port.
  if (args.is(0, 'POST') || args.is(0, 'HOST:')) return false;
  return runCommand(state, out);
}

/** Dispatches the words in `out.call` with all checks, also after they have waited for a password or a pause. */
export function runCommand(state: RespState, out: ProtocolOut): boolean {
  const { call } = out;
  call.begin(state);
  const command = findCommand(call.args, call.server.offeredLevel());
  const { queue } = state;
  const reply = replyTo(call, state, command);
  if (reply === WAIT) call.accessControl.beginWait(state.login, call.args.copy());
  else if (reply === POSTPONED) {
    state.postponed = call.args.copy();
    state.flow = 'blocked';
  } else if (state.tracking === null) submit(state, out, reply);
  else submit(state, out, trackKeys(call, state, { command, queue, reply }));
  return !call.closes;
}

function beginCommand(state: RespState): void {
  state.isSilent = state.replies !== 'ON';
  if (state.replies === 'SKIP') state.replies = 'ON';
}

/** Tags the command's requests, and tells the monitors and the slow log. */
function observe({ activity, args }: Call, state: RespState, number: number, command: Shown): void {
  state.lastCommand = number;
  state.tag = number;
  if (!activity.wants(number, state.connection)) return;
  if (state.login.wait === null) activity.show(command, args, state);
  state.trace = activity.trace(number, command, args, state.connection);
  if (state.trace !== null) state.tag |= TAG.TRACED;
}

function replyTo(call: Call, state: RespState, command: AnyCommand | Reply): Reply {
  const { args, activity } = call;
  if (typeof command === 'function') {
    return reject(call, state, isExec(args) ? EXEC_WITH_WORDS : command);
  }
  if (call.accessControl.restricts(state.login)) {
    const { database } = state.queue?.after ?? state;
    const refused = call.accessControl.check(state.login, command, args, database);
    if (refused !== null) return reject(call, state, refuse(call, refused));
  }
  const fault = isInSubscribedMode(state) ? subscribedModeFault(command, args) : null;
  if (fault !== null) return reject(call, state, fault);
  const isOnCatalog = hasFlag(command, COMMAND.CATALOG);
  if (isOnCatalog && state.queue !== null) return reject(call, state, NOT_IN_MULTI);
  const number = activity.counts.numberOf(command.name);
  if (activity.pause.mode !== null && activity.pause.holds(command, isExec(args), state)) {
    state.lastCommand = number;
    return POSTPONED;
  }
  if (state.queue !== null && !hasFlag(command, COMMAND.CONTROL)) {
    state.lastCommand = number;
    // EXEC counts it.
    state.tag = COUNTED.NONE;
    activity.show(command, args, state);
    return enqueue(call, state, command);
  }
  observe(call, state, number, command);
  if (isOnCatalog) return onCatalog(call, state, command);
  if (!hasFlag(command, COMMAND.LOCAL)) return onKeys(call, state, command);
  const reply = command.translate!(call, state);
  // The node ends the wait of a SUBSCRIBE, not its row.
  if (state.flow === 'blocked') return reply;
  call.blocks ||= !hasFlag(command, COMMAND.CONTROL) && args.spanBytes > LOCAL_BYTES_MAX;
  return reply;
}

/** Refuses the command, so that the EXEC of its transaction fails too. */
function reject({ args, activity, server }: Call, state: RespState, reply: Reply): Reply {
  state.lastCommand = activity.counts.numberOf(nameOf(args, server.offeredLevel()));
  state.tag = state.lastCommand | TAG.REJECTED;
  abortQueue(state);
  if (isExec(args)) endTransaction(state);
  return reply;
}

function onCatalog(call: Call, state: RespState, command: AnyCommand): Reply {
  const words = call.accessControl.prepareChange(state.login, command, call.args);
  if (words === 'wait') return WAIT;
  if (!(words instanceof Arguments)) return refuse(call, words);
  call.list.add(words, command.flags, 0, state.isResp3);
  return REPLIES;
}

/** Makes the request for a command on keys: its words, or its native operation. */
function onKeys(call: Call, state: RespState, command: AnyCommand): Reply {
  if (hasFlag(command, COMMAND.PAGED)) return startListing(call, state);
  const { args } = call;
  if (args.count > STEPS_MAX && hasTooManyKeys(command, args))
    return refusal('TRANSACTION_TOO_LARGE');
  const deletesKeys = hasFlag(command, COMMAND.DROPS) && args.count === 3 && args.is(2, 'DD');
  if (deletesKeys) return startDropping(call, state, command);
  // Only words can tell the store that a read is no use, or that a value is staged.
  const needsWords = (state.isNoTouch && command.isUse) || state.upload !== null;
  const operand = needsWords ? null : nativeOperandOf(command, args);
  if (typeof operand === 'function') return operand;
  if (operand !== null) {
    call.native = { operation: command.native!.operation, operand };
    return command.native!.reply;
  }
  if (hasLongKey(command, args) && !takesStoredLongKeys(command, args, call.server.level())) {
    return refusal('KEY_TOO_LARGE');
  }
  state.upload?.addTo(call.list);
  call.list.add(args, command.flags, state.database, state.isResp3);
  if (hasFlag(command, COMMAND.BLOCKS)) call.wait = waitOf(command, args, state.lastWait?.wait);
  call.blocks ||= call.wait !== null;
  const mayPop = command.popEnd !== null || (~command.flags & WRITING_SCRIPT) === 0;
  call.mayHold = mayPop && call.wait === null && call.heldKeys.holds(command, args);
  const cursor = command.cursorOf?.(args) ?? null;
  return cursor === null ? REPLIES : firstPage(call, state, cursor);
}

/** Whether the command has more keys than a transaction has steps. The node can refuse it without the log. */
function hasTooManyKeys(command: AnyCommand, args: Arguments): boolean {
  const [first, , step] = command.keys;
  return first > 0 && (lastKey(command, args) - first) / step >= STEPS_MAX;
}

function tryGetOrSet(state: RespState, out: ProtocolOut): boolean {
  const { args } = out.call;
  const { source, at, bytes, count } = args;
  if (!isPlainGetOrSet(args) || bytes[1]! > KEY_BYTES_MAX) return false;
  const isGet = count === 2;
  const { rights } = state.login;
  if (!rights.isAll) {
    const access = isGet ? ACCESS.READ : ACCESS.WRITE;
    if (!rights.allows(isGet ? GET : SET)) return false;
    if (!rights.allowsKey(access, state.database, source, at[1]!, bytes[1]!)) return false;
  }
  out.frame.command = isGet ? REQUEST.GET : REQUEST.PUT;
  out.frame.flags = 0;
  observe(out.call, state, isGet ? COUNTED.GET : COUNTED.SET, isGet ? PLAIN_GET : PLAIN_SET);
  pushNative(state, out, isGet ? NO_OPERAND : args.span(2), isGet ? VALUE : OK);
  return true;
}

/** Puts a command on keys straight into its row. Returns false if it needs a check or a form of `replyTo`. */
function tryWords(state: RespState, out: ProtocolOut): boolean {
  const { call, frame, requests } = out;
  const { args } = call;
  const command = storeCommand(args);
  if (command === null || hasFlag(command, NOT_PLAIN) || command.cursorOf !== null) return false;
  if (args.spanBytes > PLAIN_BYTES_MAX || call.accessControl.restricts(state.login)) return false;
  if (hasFlag(command, CARRIES_RIGHTS) && state.login.user!.encodedRights.length > 0) return false;
  if (call.server.level() < command.level) return false;
  const operand = nativeOperandOf(command, args);
  if (typeof operand === 'function') return false;
  const { counts } = call.activity;
  const isAgain = counts.commands[state.lastCommand]!.name === command.name;
  observe(call, state, isAgain ? state.lastCommand : counts.numberOf(command.name), command);
  if (operand !== null) {
    frame.command = NATIVE_REQUESTS[command.native!.operation]!;
    frame.flags = 0;
    pushNative(state, out, operand, command.native!.reply);
    return true;
  }
  frame.command = (command.flags & COMMAND.WRITES) !== 0 ? REQUEST.CALL : REQUEST.READ_CALL;
  frame.flags = state.isResp3 ? RESP_FLAG.RESP3 : 0;
  const isWritingScript = (~command.flags & WRITING_SCRIPT) === 0;
  if ((isWritingScript || command.popEnd !== null) && call.heldKeys.holds(command, args)) {
    frame.flags |= MAY_HOLD;
  }
  requests.lone.database = state.database;
  requests.lone.isResp3 = state.isResp3;
  const { login } = state;
  if (isWritingScript && login.scriptUser !== login.user) call.accessControl.authors.renew(login);
  requests.pushWords(state.connection, frame, args, isWritingScript ? login.scriptAuthor : null);
  // This is `mayStreamLast` without its call, which every read would pay for.
  const row = requests.count - 1;
  if (command.streams !== null && requests.operation[row] !== 0)
    requests.commands[requests.at[row]! + MAY_STREAM_AT] = 1;
  const isMessage = (command.flags & COMMAND.PUBLISHES) !== 0;
  describeRow(state, requests, isMessage ? withLoneReceivers(out, command.isSharded) : REPLIES);
  call.lone = command;
  call.database = state.database;
  return true;
}

/** Adds the row for the call's native operation, words or steps. */
export function submit(state: RespState, out: ProtocolOut, reply: Reply): void {
  const { call, frame } = out;
  const { payload, list } = call;
  const rights = (list.flags & CARRIES_RIGHTS) === 0 ? NONE : state.login.user!.encodedRights;
  if (payload.hasLongKey || Math.max(payload.used, list.used + rights.length) > TX_BYTES_MAX) {
    const code = payload.hasLongKey ? 'KEY_TOO_LARGE' : 'TRANSACTION_TOO_LARGE';
    if (call.blocks && state.watch !== null) state.watch.isBroken = true;
    state.tag |= TAG.REJECTED;
    call.begin(state);
    submit(state, out, refusal(code));
    return;
  }
  frame.flags = (call.blocks ? RESP_FLAG.BLOCKS : 0) | (call.isExec ? RESP_FLAG.EXEC : 0);
  if (call.mayHold) frame.flags |= MAY_HOLD;
  if (call.blocks) state.flow = 'blocked';
  if (call.isExec) out.credit -= call.localWork;
  state.wait = call.wait;
  if (call.native !== null) {
    frame.command = NATIVE_REQUESTS[call.native.operation]!;
    pushNative(state, out, call.native.operand, reply);
    return;
  }
  frame.database = call.database;
  frame.source = NONE;
  frame.keyBytes = 0;
  frame.valueAt = 0;
  frame.valueBytes = 0;
  if (list.commands + list.conditions > 0) {
    const isUntouched = state.isNoTouch && (list.flags & MAY_USE_KEYS) !== 0;
    if (isUntouched) list.askForNoTouch();
    list.finish(rights);
    frame.command = (list.flags & COMMAND.WRITES) === 0 ? REQUEST.READ_CALL : REQUEST.CALL;
    frame.database = 0;
    frame.source = list.bytes;
    frame.valueBytes = list.used;
  } else if (payload.count === 0) frame.command = REQUEST.PING;
  else {
    frame.command = REQUEST.READ;
    frame.source = payload.encode();
    frame.valueBytes = payload.used;
  }
  const amended = (list.flags & COMMAND.PUBLISHES) === 0 ? reply : withReceivers(out, reply);
  if (state.isResp3) frame.flags |= RESP_FLAG.RESP3;
  out.requests.push(state.connection, frame);
  describeRow(state, out.requests, state.upload === null ? amended : endUpload(state, amended));
  if (frame.command === REQUEST.READ_CALL && amended === REPLIES && !call.blocks)
    out.requests.mayStreamLast();
  if (frame.command === REQUEST.CALL && (list.flags & CARRIES_AUTHOR) !== 0)
    signLast(out, state.login);
  if (call.failure !== null) out.requests.error[out.requests.count - 1] = call.failure;
}

/** The upload ends with this row, unless its transaction goes on. */
function endUpload(state: RespState, reply: Reply): Reply {
  const { upload, queue } = state;
  if (queue?.isAborted === false) return reply;
  state.upload = null;
  return state.uploads!.end(upload!, reply);
}

/** Adds a row that refuses input which is no complete command. `failure` is as in `Call`. */
export function answer(
  state: RespState,
  out: ProtocolOut,
  reply: Reply,
  failure: Call['failure'] = null,
): void {
  beginCommand(state);
  state.tag = TAG.REJECTED;
  out.call.begin(state);
  out.call.failure = failure;
  submit(state, out, reply);
}

/** The value of the command's native operation, or the error for its words. Null: it is sent as words. */
function nativeOperandOf({ native, arity }: AnyCommand, args: Arguments): Span | Reply | null {
  const isNative = native !== null && args.count === Math.abs(arity);
  return isNative && args.bytes[1]! <= KEY_BYTES_MAX ? native.operandOf(args) : null;
}

/** Adds the row for a native operation on the key in word 1. The caller has set the frame's command and flags. */
function pushNative(state: RespState, out: ProtocolOut, operand: Span, reply: Reply): void {
  const { frame, requests } = out;
  const { source, at, bytes } = out.call.args;
  if (state.isResp3) frame.flags |= RESP_FLAG.RESP3;
  frame.database = state.database;
  frame.source = source;
  frame.keyAt = at[1]!;
  frame.keyBytes = bytes[1]!;
  frame.valueAt = operand.at;
  frame.valueBytes = operand.bytes;
  requests.push(state.connection, frame, operand.source);
  // This is `mayStreamLast` without its call, which every read would pay for.
  const row = requests.count - 1;
  if (frame.command === REQUEST.GET && requests.operation[row] !== 0)
    requests.commands[requests.at[row]! + MAY_STREAM_AT] = 1;
  describeRow(state, requests, reply);
}

function describeRow(state: RespState, requests: RequestLane, reply: Reply): void {
  requests.setReply(reply);
  requests.tag[requests.count - 1] = state.isSilent ? state.tag | TAG.SILENT : state.tag;
  if ((state.tag & TAG.TRACED) !== 0) requests.trace[requests.count - 1] = state.trace;
}
