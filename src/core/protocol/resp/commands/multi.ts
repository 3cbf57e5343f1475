/**
 * MULTI queues commands on the connection, and EXEC sends them as one transaction.
 *
 * 1. A command is translated when it is queued. An error in its arguments becomes its element of
 *    EXEC's reply. An unknown command, a wrong number of words or an exceeded limit aborts the queue.
 * 2. A local command runs only when EXEC is answered, because a failed WATCH must undo it too.
 */
import { STATUS } from '../../../types.ts';
import { ALL_KEYS, type Command, commandGroup, NO_KEY, type Translate } from '../command.ts';
import { COMMAND_BYTES_MAX } from '../parser.ts';
import { Payload } from '../payload.ts';
import { error, literal, OK, type Reply, refusal } from '../replies.ts';
import { Call, type Queue, type RespState } from '../state.ts';
import { addConditions, unwatch, watch } from './watch.ts';

/** Roughly the memory of a queued command, without its words. */
const QUEUED_BYTES = 64;
const QUEUED_LOCAL_BYTES = 1024;

const QUEUED = literal('+QUEUED\r\n');
const WATCH_FAILED: Reply = (out) => out.nullArray();

const newQueue = (isAborted: boolean): Queue => ({
  payload: new Payload(),
  replies: [],
  rowCounts: [],
  bytes: 0,
  hasLocal: false,
  isAborted,
});

/** Makes the next EXEC fail, if there is a queue. Frees the queued commands. */
export function abortQueue(state: RespState): void {
  if (state.queue?.isAborted === false) state.queue = newQueue(true);
}

export function enqueue(call: Call, state: RespState, command: Command): Reply {
  const queue = state.queue!;
  const { args, payload } = call;
  if (queue.isAborted) return QUEUED;
  const isLocal = command.access === 'local';
  queue.replies.push(isLocal ? later(call, state, command) : command.translate(call, state));
  queue.rowCounts.push(payload.count);
  queue.payload.append(payload);
  queue.hasLocal ||= isLocal;
  queue.bytes += Math.max(payload.used, args.spanBytes);
  queue.bytes += isLocal ? QUEUED_LOCAL_BYTES : QUEUED_BYTES;
  const { hasLongKey } = payload;
  payload.clear();
  if (!hasLongKey && queue.bytes <= COMMAND_BYTES_MAX) return QUEUED;
  abortQueue(state);
  return refusal(hasLongKey ? 'KEY_TOO_LARGE' : 'TRANSACTION_TOO_LARGE');
}

function later({ args }: Call, state: RespState, { translate }: Command): Reply {
  const copy = args.copy();
  return (out, rows) => translate(new Call(copy), state)(out, rows);
}

const multi: Translate = (_, state) => {
  if (state.queue !== null) return error('ERR MULTI calls can not be nested');
  state.queue = newQueue(false);
  return OK;
};

export function endTransaction(state: RespState): void {
  state.queue = null;
  state.watch = null;
}

const discard: Translate = (_, state) => {
  if (state.queue === null) return error('ERR DISCARD without MULTI');
  endTransaction(state);
  return OK;
};

const exec: Translate = (call, state) => {
  const { queue, watch: watched } = state;
  if (queue === null) return error('ERR EXEC without MULTI');
  endTransaction(state);
  if (queue.isAborted) return error('EXECABORT Transaction discarded because of previous errors.');
  if (watched?.isBroken === true) return WATCH_FAILED;
  if (watched !== null) addConditions(call, watched);
  call.payload.append(queue.payload);
  call.needsRows = true;
  call.blocks = queue.hasLocal;
  return allReplies(queue.replies, queue.rowCounts);
};

/** Each reply sees only the rows of its own command. */
const allReplies =
  (replies: readonly Reply[], rowCounts: readonly number[]): Reply =>
  (out, rows) => {
    if (rows.status === STATUS.CONDITION_FAILED) {
      WATCH_FAILED(out, rows);
      return;
    }
    out.array(replies.length);
    for (let command = 0; command < replies.length; command++) {
      rows.end = rows.after(rowCounts[command]!);
      replies[command]!(out, rows);
      rows.at = rows.end;
    }
  };

export const MULTI_COMMANDS = commandGroup('transactions', [
  ['multi', 1, 'control', NO_KEY, multi, 'Starts to queue commands'],
  ['exec', 1, 'control', NO_KEY, exec, 'Runs the queued commands as one transaction'],
  ['discard', 1, 'control', NO_KEY, discard, 'Drops the queued commands'],
  ['watch', -2, 'control', ALL_KEYS, watch, 'Makes EXEC fail if one of the keys changes'],
  ['unwatch', 1, 'local', NO_KEY, unwatch, 'Forgets the watched keys'],
]);
