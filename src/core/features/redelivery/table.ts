/**
 * The commands with which nodes settle held pops, and with which tools copy them (ADR 0033).
 *
 * Each of them may run twice, and ignores a ticket that is not held. So a node that does not learn
 * an outcome simply sends the command again.
 */

import { concatBytes } from '../../../base/bytes.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { type Arguments, latin1, latin1Bytes } from '../../commands/arguments.ts';
import { type Span, spanOf } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { AFTER_TWO } from '../../commands/long-words.ts';
import {
  COMMAND,
  commands,
  FREES,
  NO_KEY,
  READS,
  type Run,
  SHALLOW,
  SLOW,
} from '../../commands/row.ts';
import { inGroup } from '../../commands/whole-group.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { storeOf } from '../../engine/transactions/call.ts';
import { heldPopsOf } from './draft-pops.ts';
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
      heldPopsOf(storeOf(keys))[action](ticket);
      if (keys.isDue) yield;
    }
    out.raw('+OK\r\n');
  };

function* giveBack(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const tickets = ticketsIn(args);
  if (tickets === null) return out.error(BAD_TICKETS);
  out.integer(yield* heldPopsOf(storeOf(keys)).giveBack(tickets));
}

/** The reply to RELEASE has at most this many bytes of held pops. */
const RELEASED_BYTES_MAX = 4 * 1024 * 1024;

function* release(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const tickets = ticketsIn(args);
  if (tickets === null) return out.error(BAD_TICKETS);
  const held = heldPopsOf(storeOf(keys));
  let room = RELEASED_BYTES_MAX;
  out.array(tickets.length);
  for (const ticket of tickets) {
    const pop = held.read(ticket, room);
    if (pop === null) out.null();
    else out.bulk(pop, 0, pop.length);
    room -= pop?.length ?? 0;
    held.remove(ticket);
    if (keys.isDue) yield;
  }
}

const copy: Run = (args, keys, out) => {
  const hasDefaults = keys.level >= SINCE.defaultRedelivery;
  if (!keys.isFollowing && !hasDefaults) return out.error('ERR only an importer may send this');
  const bytes = concatBytes(Array.from({ length: args.count - 3 }, (_, n) => args.view(3 + n)));
  const allowsLong = keys.level >= SINCE.largeValues;
  const pop = args.bytes[2] === TICKET_BYTES ? readHeldPop(bytes, allowsLong) : null;
  const isValid = pop !== null && (hasDefaults ? keys.group.owns(pop.key) : pop.expiresAt === null);
  if (!isValid) return out.error('ERR the ticket or the held pop is not valid');
  heldPopsOf(storeOf(keys)).write(spanOf(args.view(2)), bytes);
  out.raw('+OK\r\n');
};

const PAGE_BYTES = 1024 * 1024;

/** A page is empty only at the end. It ends before the pop that would make it too large. */
function* list(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const held = heldPopsOf(storeOf(keys));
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
const FIRST_COMMANDS = commands('server', SINCE.redelivery, [
  ['REDELIVER|CONFIRM tickets', 3, SETTLES, NO_KEY, forEachTicket('remove'),
    'Forgets held pops, because their replies have reached their clients'],
  ['REDELIVER|RENEW tickets', 3, SETTLES, NO_KEY, forEachTicket('renew'),
    'Tells the leader that the node of these held pops still waits for their clients'],
  ['REDELIVER|RETURN tickets', 3, SETTLES, NO_KEY, giveBack,
    'Puts the elements of held pops back, and counts the pops that need another request'],
  ['REDELIVER|COPY ticket part [part ...]', -4, SETTLES, NO_KEY, copy,
    "Stores a held pop of a standby's source, or one that RELEASE has returned", { mayBeLong: AFTER_TWO }],
  ['REDELIVER|LIST group after', 4, COMMAND.ADMIN | COMMAND.RESTORES | READS | SLOW, NO_KEY, inGroup(list),
    'Returns a page of the held pops of a group, in the order of their tickets', { passesFence: true }],
]);

// biome-ignore format: a table
export const REDELIVERY_COMMANDS = [...FIRST_COMMANDS, ...commands('server', SINCE.defaultRedelivery, [
  ['REDELIVER|RELEASE tickets', 3, SETTLES, NO_KEY, release,
    'Like CONFIRM, and returns the held pops, so that their node can keep copies'],
])];
