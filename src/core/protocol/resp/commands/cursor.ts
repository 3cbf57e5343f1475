/** FT.CURSOR, and the first page of FT.AGGREGATE with WITHCURSOR. ../cursors.ts has the rules. */
import { nextWord } from '../../../../base/prng.ts';
import { SINCE } from '../../../capabilities.ts';
import { error, REPLIES, type Reply, SYNTAX_ERROR } from '../../../commands/replies.ts';
import { repliesIn } from '../../../commands/result-reader.ts';
import { CONNECTION, type CursorOptions, NO_KEY, translated } from '../../../commands/row.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import { readResult, writeEnd, writeStart } from '../../../features/search/public.ts';
import type { Cursor } from '../cursors.ts';
import { type Answer, inOrder } from '../local.ts';
import type { Call, RespState } from '../state.ts';

const MINUS = 0x2d;
const BAD_ID = error('ERR Bad cursor ID');
const BAD_COUNT = error('ERR Bad value for COUNT');
const NO_ROOM =
  'ERR too many cursors are open on this node, or they hold too many rows. ' +
  'Read them to their end, delete them with FT.CURSOR DEL, or give them a shorter MAXIDLE';
const OTHER_PROTOCOL = 'ERR the cursor was opened with the other version of RESP';
const NOT_FOUND =
  'ERR Cursor not found. It has ended or was idle for too long, or it belongs to another node or ' +
  'user. Run FT.AGGREGATE again, and read its cursor at the same node';

/** The offset after the next `count` of the encoded rows. */
function offsetAfter(rows: Uint8Array, at: number, count: number): number {
  const reader = repliesIn(rows, at);
  for (let left = count; left > 0; left--) reader.skipReply();
  return reader.at;
}

function writePage(out: RespWriter, rows: Uint8Array, count: number, total: number): void {
  out.array(2);
  writeStart(out, count, total);
  out.copy(rows, 0, rows.length);
  writeEnd(out, total);
}

/** The reply to a request whose result may need a cursor. */
export function firstPage(call: Call, state: RespState, options: CursorOptions): Reply {
  const { cursors, server } = call;
  const user = state.login.user!;
  return (out, reply) => {
    if (reply.source[reply.at] === MINUS) return REPLIES(out, reply);
    const { isResp3 } = out;
    const { rows, count, total } = readResult(reply, isResp3);
    const unread = Math.max(0, count - options.count);
    const end = unread === 0 ? rows.length : offsetAfter(rows, 0, options.count);
    let id = 0;
    if (unread > 0) {
      if (!cursors.hasRoom(user, rows.length - end)) return out.error(NO_ROOM);
      const usedAt = server.status().uptimeMs;
      const rest = { rows: new Uint8Array(rows.subarray(end)), at: 0, unread, total };
      const randomWord = server.secretWord ?? (() => nextWord(state.random));
      id = cursors.add({ ...options, ...rest, user, isResp3, usedAt }, randomWord);
    }
    writePage(out, rows.subarray(0, end), count - unread, total);
    out.integer(id);
  };
}

/** The cursor in word 3 is looked up only when the earlier commands have their replies. */
function onCursor(
  call: Call,
  { login }: RespState,
  use: (out: RespWriter, id: number, cursor: Cursor) => void,
): Reply {
  const { args, cursors, server } = call;
  const id = args.integer(3);
  if (id === null) return BAD_ID;
  const user = login.user!;
  return inOrder(call, (out) => {
    const now = server.status().uptimeMs;
    const cursor = cursors.find(id, user, now);
    if (cursor === null) return out.error(NOT_FOUND);
    cursor.usedAt = now;
    use(out, id, cursor);
  });
}

const read: Answer = (call, state) => {
  const { args, cursors } = call;
  if (args.count > 4 && (args.count !== 6 || !args.is(4, 'COUNT'))) return SYNTAX_ERROR;
  const wanted = args.count > 4 ? args.integer(5) : 0;
  if (wanted === null || wanted < 0) return BAD_COUNT;
  return onCursor(call, state, (out, id, cursor) => {
    if (cursor.isResp3 !== out.isResp3) return out.error(OTHER_PROTOCOL);
    const { rows, at, total } = cursor;
    const count = Math.min(wanted || cursor.count, cursor.unread);
    cursor.at = offsetAfter(rows, at, count);
    cursor.unread -= count;
    if (cursor.unread === 0) cursors.remove(id);
    writePage(out, rows.subarray(at, cursor.at), count, total);
    out.integer(cursor.unread === 0 ? 0 : id);
  });
};

const remove: Answer = (call, state) =>
  onCursor(call, state, (out, id) => {
    call.cursors.remove(id);
    out.raw('+OK\r\n');
  });

// biome-ignore format: a table
export const CURSOR_COMMANDS = translated<Answer>('search', SINCE.search, [
  ['FT.CURSOR|READ index cursor [COUNT rows]', -4, CONNECTION, NO_KEY, read,
    'Returns the next rows of an aggregation that this node has begun'],
  ['FT.CURSOR|DEL index cursor', 4, CONNECTION, NO_KEY, remove, 'Drops the unread rows of an aggregation'],
]);
