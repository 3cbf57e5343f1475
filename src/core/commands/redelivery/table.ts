/**
 * The commands with which nodes settle held pops, and with which tools copy them (ADR 0033).
 *
 * Each of them may run twice, and ignores a ticket that is not held. So a node that does not learn
 * an outcome simply sends the command again.
 */
import { concatBytes } from '../../../base/bytes.ts';
import { SINCE } from '../../capabilities.ts';
import { type Arguments, latin1, latin1Bytes } from '../arguments.ts';
import { inGroup } from '../backup.ts';
import { type Job, type Span, spanOf } from '../collections/collection.ts';
import type { KeySpace } from '../key-space.ts';
import { COMMAND, commands, FREES, NO_KEY, READS, type Run, SHALLOW, SLOW } from '../row.ts';
import type { RespWriter } from '../writer.ts';
import { readHeldPop, TICKET_BYTES } from './held-pop.ts';

/** The most tickets in one command. */
export const TICKETS_MAX = 512;

const BAD_TICKETS = `ERR a ticket has ${TICKET_BYTES} bytes, and a command has at most ${TICKETS_MAX}`;

/** The tickets that lie back to back in word 2, or null. */
function ticketsIn({ source, at, bytes }: Arguments): Span[] | null {
  const length = bytes[2]! / TICKET_BYTES;
  if (!Number.isInteger(length) || length > TICKETS_MAX) return null;
  return Array.from({ length }, (_, n) => ({
    source,
    at: at[2]! + n * TICKET_BYTES,
    bytes: TICKET_BYTES,
  }));
}

const forEachTicket = (action: 'remove' | 'renew'): Run =>
  function* (args, keys, out): Job {
    const tickets = ticketsIn(args);
    if (tickets === null) return out.error(BAD_TICKETS);
    for (const ticket of tickets) {
      keys.group.held[action](ticket);
      if (keys.isDue) yield;
    }
    out.raw('+OK\r\n');
  };

function* giveBack(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const tickets = ticketsIn(args);
  if (tickets === null) return out.error(BAD_TICKETS);
  out.integer(yield* keys.group.held.giveBack(tickets));
}

const copy: Run = (args, keys, out) => {
  if (!keys.isFollowing) return out.error('ERR only an importer may send this');
  const bytes = concatBytes(Array.from({ length: args.count - 3 }, (_, n) => args.view(3 + n)));
  if (args.bytes[2] !== TICKET_BYTES || readHeldPop(bytes) === null) {
    return out.error('ERR the ticket or the held pop is not valid');
  }
  keys.group.held.write(spanOf(args.view(2)), bytes);
  out.raw('+OK\r\n');
};

const PAGE_BYTES = 1024 * 1024;

/** A page is empty only at the end. It ends before the pop that would make it too large. */
function* list(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const { held } = keys.group;
  const after = latin1(args.view(3).subarray(0, TICKET_BYTES));
  const page: Uint8Array[] = [];
  let bytes = 0;
  for (const text of held.tickets().filter((it) => it > after)) {
    const ticket = latin1Bytes(text);
    const pop = held.read(spanOf(ticket));
    if (pop === null) continue;
    bytes += pop.length;
    if (page.length > 0 && bytes > PAGE_BYTES) break;
    page.push(ticket, pop);
    if (keys.isDue) yield;
  }
  out.array(page.length);
  for (const word of page) out.bulk(word, 0, word.length);
}

const SETTLES = COMMAND.ADMIN | FREES | SHALLOW;

// biome-ignore format: a table
export const REDELIVERY_COMMANDS = commands('server', SINCE.redelivery, [
  ['REDELIVER|CONFIRM tickets', 3, SETTLES, NO_KEY, forEachTicket('remove'),
    'Forgets held pops, because their replies have reached their clients'],
  ['REDELIVER|RENEW tickets', 3, SETTLES, NO_KEY, forEachTicket('renew'),
    'Tells the leader that the node of these held pops still waits for their clients'],
  ['REDELIVER|RETURN tickets', 3, SETTLES, NO_KEY, giveBack,
    'Puts the elements of held pops back, and counts the pops that need another request'],
  ['REDELIVER|COPY ticket part [part ...]', -4, SETTLES, NO_KEY, copy,
    "Stores a held pop of a standby's source"],
  ['REDELIVER|LIST group after', 4, COMMAND.ADMIN | COMMAND.RESTORES | READS | SLOW, NO_KEY, inGroup(list),
    'Returns a page of the held pops of a group, in the order of their tickets', { passesFence: true }],
]);
