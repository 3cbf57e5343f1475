/**
 * MULTI queues commands on the connection, and EXEC sends them as one request.
 *
 * 1. An error in a command's arguments becomes its element of EXEC's reply. An unknown command, a
 *    wrong number of words or an exceeded limit aborts the queue.
 * 2. A local command runs only when EXEC is answered, because a failed WATCH must undo it too.
 * 3. EXEC sends the words.
 * 4. Many local commands run over several turns (long-exec.ts). A subscription among them would miss
 *    the messages since the commands on keys, so EXEC refuses a long transaction that has both.
 * 5. By rule 2, a CLIENT TRACKING or CLIENT CACHING comes too late for the reads after it. So the
 *    client is then told to drop its cache.
 */

import { WORK } from '../../../budget/budget.ts';
import type { Arguments } from '../../../commands/arguments.ts';
import { hasLongKey } from '../../../commands/long-keys.ts';
import { CommandList } from '../../../commands/payload.ts';
import {
  error,
  literal,
  NEXT_REPLY,
  OK,
  REPLIES,
  type Reply,
  refusal,
} from '../../../commands/replies.ts';
import { Rows } from '../../../commands/result-reader.ts';
import { ALL_KEYS, COMMAND, CONNECTION, CONTROL, hasFlag, NO_KEY } from '../../../commands/row.ts';
import { STATUS } from '../../../types.ts';
import type { Login, Refusal } from '../../logins.ts';
import { errorWord } from '../activity/counts.ts';
import { type Answer, type AnyCommand, localCommands, refuse } from '../local.ts';
import { type ExecPart, LOCAL_WORK_MAX, LongExec } from '../long-exec.ts';
import { COMMAND_BYTES_MAX } from '../parser.ts';
import type { Call, Queue, RespState, Watch } from '../state.ts';
import { addConditions, unwatch, watch } from './watch.ts';

/** Roughly the memory of a queued command, without its words. */
const QUEUED_BYTES = 96;
const QUEUED_LOCAL_BYTES = 1024;
/** The same for a long report. */
const QUEUED_REPORT_BYTES = 128 * 1024;

const TRACKING_NAMES = ['client|tracking', 'client|caching'];
const SUBSCRIBING_NAMES = ['subscribe', 'psubscribe'];

const QUEUED = literal('+QUEUED\r\n');
const LATE_SUBSCRIPTION = error(
  'EXECABORT Transaction discarded because it has a SUBSCRIBE among too many local commands. Subscribe before MULTI.',
);
const WATCH_FAILED: Reply = (out) => out.nullArray();

const newQueue = (state: RespState, isAborted: boolean): Queue => ({
  list: new CommandList(),
  replies: [],
  numbers: [],
  after: { ...state, queue: null, watch: null },
  bytes: 0,
  localWorks: [],
  localWork: 0,
  subscribes: false,
  rights: state.login.rights,
  changesTracking: false,
  hasUntrackedReads: false,
  isAborted,
});

/** An EXEC that is refused, even for its number of words, ends its transaction. */
export const isExec = (args: Arguments): boolean => args.is(0, 'EXEC');

/** Makes the next EXEC fail, if there is a queue. Frees the queued commands. */
export function abortQueue(state: RespState): void {
  if (state.queue?.isAborted === false) state.queue = newQueue(state, true);
}

/** SELECT, PING and the like cost little. CLIENT LIST and CLIENT KILL visit every connection. */
const workOf = (command: AnyCommand): number =>
  command.group === 'connection' && !hasFlag(command, COMMAND.SLOW | COMMAND.ADMIN)
    ? WORK.REPORT / 16
    : WORK.REPORT;

export function enqueue(call: Call, state: RespState, command: AnyCommand): Reply {
  const queue = state.queue!;
  const { args } = call;
  if (queue.isAborted) return QUEUED;
  const { after, list, replies } = queue;
  const isLocal = hasFlag(command, COMMAND.LOCAL);
  if (isLocal) replies.push(later(call, state, command));
  else replies.push(null);
  if (!isLocal) list.add(args, command.flags, after.database, after.isResp3);
  else if (command.switches) command.translate!(call.answering(args, after), after);
  queue.numbers.push(state.lastCommand);
  if (isLocal) {
    const work = workOf(command);
    queue.localWorks.push(work);
    queue.localWork += work;
    queue.subscribes ||= SUBSCRIBING_NAMES.includes(command.name);
    queue.changesTracking ||= TRACKING_NAMES.includes(command.name);
  } else if (queue.changesTracking && hasFlag(command, COMMAND.READS | COMMAND.SCRIPT)) {
    queue.hasUntrackedReads = true;
  }
  const localBytes = hasFlag(command, COMMAND.SLOW) ? QUEUED_REPORT_BYTES : QUEUED_LOCAL_BYTES;
  queue.bytes += args.spanBytes + (isLocal ? localBytes : QUEUED_BYTES);
  const isLong = hasLongKey(command, args);
  if (!isLong && queue.bytes <= COMMAND_BYTES_MAX) return QUEUED;
  abortQueue(state);
  return refusal(isLong ? 'KEY_TOO_LARGE' : 'TRANSACTION_TOO_LARGE');
}

function later(call: Call, state: RespState, command: AnyCommand): Reply {
  const copy = call.args.copy();
  const queue = TRACKING_NAMES.includes(command.name) ? state.queue : null;
  return (out, rows) => {
    const own = call.answering(copy, state);
    const refused = call.accessControl.check(state.login, command, copy, state.database);
    (refused === null ? command.translate!(own, state) : refuse(own, refused))(out, rows);
    if (queue?.hasUntrackedReads === true) call.server.watching.dropCache(state);
  };
}

/** Checks the queued commands again, after the connection's rights have changed. */
function recheck(
  { listReader: reader, accessControl }: Call,
  { login }: RespState,
  { list }: Queue,
) {
  list.finish();
  reader.begin(list.bytes, 0, list.used);
  let refused: Refusal | null = null;
  for (let left = list.commands; left > 0 && refused === null; left--) {
    const command = reader.next();
    refused = accessControl.check(login, command, reader.args, reader.database);
  }
  reader.end();
  return refused;
}

const multi: Answer = (_, state) => {
  if (state.queue !== null) return error('ERR MULTI calls can not be nested');
  state.queue = newQueue(state, false);
  return OK;
};

export function endTransaction(state: RespState): void {
  state.queue = null;
  state.watch = null;
}

const discard: Answer = (_, state) => {
  if (state.queue === null) return error('ERR DISCARD without MULTI');
  endTransaction(state);
  return OK;
};

const exec: Answer = (call, state) => {
  const { queue, watch: watched } = state;
  if (queue === null) return error('ERR EXEC without MULTI');
  endTransaction(state);
  if (queue.isAborted) return error('EXECABORT Transaction discarded because of previous errors.');
  const refused = queue.rights === state.login.rights ? null : recheck(call, state, queue);
  if (refused !== null) return refuse(call, refused);
  if (watched?.isBroken === true) return WATCH_FAILED;
  const isLong = queue.localWork > LOCAL_WORK_MAX;
  if (isLong && queue.subscribes && queue.replies.includes(null)) return LATE_SUBSCRIPTION;
  call.blocks = queue.localWork > 0;
  call.isExec = true;
  state.upload?.addTo(call.list);
  const parts = sendQueue(call, queue, watched);
  call.localWork = isLong ? 0 : queue.localWork;
  if (isLong) return inSlices(call, state, queue, parts);
  return counted(call, state, queue, inArray(queue.replies.length, parts));
};

/** Applies rule 4. `replies` has one element for each command. */
function inSlices(call: Call, state: RespState, queue: Queue, replies: readonly Reply[]): Reply {
  const localWorks = queue.localWorks.values();
  const partOf = (reply: Reply, position: number): ExecPart => {
    const number = queue.numbers[position]!;
    return {
      work: queue.replies[position] === null ? 0 : localWorks.next().value!,
      reply(out, rows) {
        const { arena } = out;
        const before = arena.pendingBytes;
        reply(out, rows);
        const own = arena.bytes.subarray(arena.start + before, arena.used);
        countCommand(call, state.login, number, { source: own, at: 0 });
      },
    };
  };
  return (out, rows) => {
    if (rows.status === STATUS.CONDITION_FAILED) WATCH_FAILED(out, rows);
    else state.longExec = new LongExec(replies.map(partOf), rows, state);
  };
}

/** Counts one queued command, whose reply starts at `at`. */
function countCommand(
  { activity: { counts }, accessControl }: Call,
  login: Login,
  number: number,
  { source, at }: Pick<Rows, 'source' | 'at'>,
): void {
  counts.commands[number]!.calls++;
  const word = errorWord(source, at);
  if (word !== null) counts.noteError(number, word, false);
  if (word === 'ERR') accessControl.refusals.addFromReply(source, at, login);
}

/** Counts the queued commands and their errors, if they ran. */
function counted(call: Call, { login }: RespState, { numbers }: Queue, reply: Reply): Reply {
  return (out, rows) => {
    const { arena } = out;
    const before = arena.pendingBytes;
    const hasRun = rows.status !== STATUS.CONDITION_FAILED;
    reply(out, rows);
    if (!hasRun) return;
    const written = new Rows();
    written.beginRows(arena.bytes, arena.used);
    written.at = arena.start + before;
    written.nextInteger();
    for (const number of numbers) {
      countCommand(call, login, number, written);
      written.skipReply();
    }
  };
}

/** Returns how to write the elements of EXEC's reply. */
function sendQueue(call: Call, queue: Queue, watched: Watch | null): Reply[] {
  if (watched !== null) addConditions(call, watched);
  call.list.append(queue.list);
  const { replies } = queue;
  if (queue.localWork > 0) return replies.map((own) => own ?? NEXT_REPLY);
  return replies.length === 0 ? [] : [REPLIES];
}

const inArray =
  (count: number, parts: readonly Reply[]): Reply =>
  (out, rows) => {
    if (rows.status === STATUS.CONDITION_FAILED) {
      WATCH_FAILED(out, rows);
      return;
    }
    out.array(count);
    for (const part of parts) part(out, rows);
  };

// biome-ignore format: a table
export const MULTI_COMMANDS = localCommands('transactions', [
  ['MULTI', 1, CONTROL, NO_KEY, multi, 'Starts a transaction, whose commands are queued until EXEC'],
  ['EXEC', 1, CONTROL, NO_KEY, exec, 'Runs the queued commands as one transaction'],
  ['DISCARD', 1, CONTROL, NO_KEY, discard, 'Drops the commands queued since MULTI'],
  ['WATCH key [key ...]', -2, CONTROL, ALL_KEYS, watch,
    'Makes EXEC fail if one of the keys changes'],
  ['UNWATCH', 1, CONNECTION, NO_KEY, unwatch, 'Forgets the watched keys'],
]);
