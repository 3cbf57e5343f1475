/**
 * Puts the number of receivers into the replies to PUBLISH. The store answers 0, because the
 * subscribers are not replicated. They are counted when the request arrives.
 */
import { WORK } from '../../budget/budget.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { REPLIES, type Reply } from '../../commands/replies.ts';
import { COMMAND, hasFlag } from '../../commands/row.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { STATUS } from '../../types.ts';
import type { ProtocolOut } from '../requests.ts';

const INTEGER = 0x3a;
/** The work of one delivery, without its payload. */
const DELIVERY_WORK = 32 * WORK.STEP;

/**
 * `out.frame` has a valid list of commands. Returns `reply` itself if nobody listens. The
 * deliveries count as the connection's work, so a publisher with many receivers is slowed down.
 */
export function withReceivers(out: ProtocolOut, reply: Reply): Reply {
  const { frame, call } = out;
  const list = call.listReader;
  list.begin(frame.source, frame.valueAt, frame.valueAt + frame.valueBytes);
  const counts: number[] = [];
  list.skipConditions();
  for (let left = list.commands; left > 0; left--) {
    const command = list.next();
    const isMessage = hasFlag(command, COMMAND.PUBLISHES);
    counts.push(isMessage ? countReceivers(out, list.args, command.isSharded) : 0);
  }
  list.end();
  const hasReceivers = counts.some((count) => count > 0);
  return hasReceivers ? patched(out.rewritten, counts, reply) : reply;
}

/** The same for the one command in `out.call`, which publishes. */
export function withLoneReceivers(out: ProtocolOut, isSharded: boolean): Reply {
  const count = countReceivers(out, out.call.args, isSharded);
  return count > 0 ? patched(out.rewritten, [count], REPLIES) : REPLIES;
}

function countReceivers(out: ProtocolOut, args: Arguments, isSharded: boolean): number {
  const tally = { matching: 0, receivers: 0 };
  out.call.server.pubsub.countReceivers(isSharded, args.view(1), tally);
  out.credit -= tally.matching + tally.receivers * (DELIVERY_WORK + args.bytes[2]!);
  return tally.receivers;
}

/** `reply` reads a copy of the store's replies that has the counts. */
const patched =
  (copy: RespWriter, counts: readonly number[], reply: Reply): Reply =>
  (out, rows) => {
    if (rows.status === STATUS.VALUE) {
      for (const count of counts) {
        const { at } = rows;
        rows.skipReply();
        if (count > 0 && rows.source[at] === INTEGER) copy.integer(count);
        else copy.copy(rows.source, at, rows.at - at);
      }
      // A tracked script's keys may follow.
      copy.copy(rows.source, rows.at, rows.end - rows.at);
      const bytes = copy.arena.take();
      rows.beginRows(bytes, bytes.length);
    }
    reply(out, rows);
    copy.arena.rewind();
  };
