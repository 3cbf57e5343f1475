/**
 * Gives a ticket to each pop that a Redis client sends alone, if `HeldKeys` chooses it. The ticket is
 * the key of the command in the entry, or follows a script's author there (core/command.ts).
 *
 * A ticket also confirms the connection's previous pop in that group. So a worker's loop needs no
 * further command, and the group never holds two of its pops.
 */

import { putU32, putU64 } from '../../base/bytes.ts';
import { mayStartRedelivery } from '../../core/apply/boot-entries.ts';
import { TICKET_KEY_BYTES } from '../../core/command.ts';
import type { Arguments } from '../../core/commands/arguments.ts';
import { entryIndex } from '../../core/entry.ts';
import { type PopCommand, TICKET_BYTES } from '../../core/features/redelivery/public.ts';
import { TAG } from '../../core/protocol/resp/activity/activity.ts';
import type { Connection } from '../clients/connection.ts';
import { isUnnamed } from '../clients/resetting-clients.ts';
import type { CommonView } from '../common.ts';
import type { Group } from '../group.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import { withTicketKey } from '../requests/ticket-key.ts';
import type { Route } from '../route.ts';
import { receiptsOf } from './receipts.ts';
import { Pop } from './state.ts';
import type { RedeliveryView } from './view.ts';

const LOWER_A = 0x61;

/**
 * Call it at the boot, with the catalog's recovered entries. The node takes pops before it has applied
 * those, and for as long as the catalog has no quorum.
 */
export function noteLoggedPrefixes(
  { redelivery, loggedRaise }: RedeliveryView,
  { store }: Group,
  entries: readonly Uint8Array[],
): void {
  const level = Math.max(store.settings?.featureLevel ?? 0, loggedRaise?.level ?? 0);
  const last = entries.findLast(mayStartRedelivery);
  redelivery.loggedLevel = level;
  redelivery.loggedIndex = last === undefined ? 0 : entryIndex(last);
}

/** For a request that `HeldKeys` holds. Returns null if it gets no ticket all the same. */
export function beginPop(
  node: RedeliveryView,
  route: Route,
  connection: Connection,
  slot: number,
): Pop | null {
  const { redelivery } = node;
  const { slots } = connection;
  // The HTTP API's connections have negative ids. Their replies reach no client.
  if (connection.id < 0 || (slots.tag[slots.at(slot)]! & TAG.SILENT) !== 0) return null;
  const pop = new Pop(++redelivery.lastNumber, route, node.now);
  pop.slot = slot;
  pop.carried = receiptsOf(node, connection).unconfirmedIn(route);
  redelivery.settlements.get(route)?.joinPop();
  return pop;
}

/** Notes the pop's command, and what its words say about a later reset (clients/resetting-clients.ts). */
export function noteWords(
  { connections }: CommonView,
  connection: Connection,
  pop: Pop,
  { command, args }: { readonly command: PopCommand; readonly args: Arguments },
): void {
  pop.command = command;
  if (!isUnnamed(connection)) return;
  connection.popsInLowerCase = args.source[args.at[0]!]! >= LOWER_A;
  pop.hasPrefix = connections.out.call.heldKeys.coversAny(command, args);
}

/** The pop's ticket and the number that it confirms, in a key of this size. */
export function keyOf({ config, nonce }: RedeliveryView, pop: Pop, keyBytes: number): Uint8Array {
  const key = new Uint8Array(keyBytes);
  putU32(key, 0, config.id);
  putU32(key, 4, nonce);
  putU64(key, 8, pop.number);
  putU64(key, TICKET_BYTES, pop.carried?.number ?? 0);
  return key;
}

/** For a request with the flag MAY_HOLD: returns it with a ticket, or as it is. */
export function withTicket(
  node: RedeliveryView,
  route: Route,
  connection: Connection,
  request: RoutedRequest,
): RoutedRequest {
  const pop = beginPop(node, route, connection, request.slot);
  if (pop === null) return request;
  node.summary.visitRequest(request, {
    plain() {},
    step() {},
    words: (command, args) => noteWords(node, connection, pop, { command, args }),
  });
  receiptsOf(node, connection).add(pop);
  return withTicketKey(request, keyOf(node, pop, TICKET_KEY_BYTES));
}
