/**
 * Puts the number of receivers into the replies to PUBLISH. The store answers 0, because the
 * subscribers are not replicated. They are counted when the request arrives.
 */
import { WORK } from '../../budget/budget.ts';
import type { Reply } from '../../commands/replies.ts';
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
  const { pubsub } = call.server;
  const list = call.listReader;
  list.begin(frame.source, frame.valueAt, frame.valueAt + frame.valueBytes);
  const { args } = list;
  const tally = { matching: 0, receivers: 0 };
  const counts: number[] = [];
  let hasReceivers = false;
  list.skipConditions();
  for (let left = list.commands; left > 0; left--) {
    tally.receivers = 0;
    const command = list.next();
    if (hasFlag(command, COMMAND.PUBLISHES)) {
      pubsub.countReceivers(command.isSharded, args.view(1), tally);
      out.credit -= tally.receivers * (DELIVERY_WORK + args.bytes[2]!);
    }
    counts.push(tally.receivers);
    hasReceivers ||= tally.receivers > 0;
  }
  list.end();
  out.credit -= tally.matching;
  return hasReceivers ? patched(out.rewritten, counts, reply) : reply;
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
