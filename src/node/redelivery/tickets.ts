/**
 * Gives a ticket to each pop that a Redis client sends alone, if one of its keys has the prefixes. The
 * ticket is the key of the command in the entry (core/command.ts).
 *
 * A ticket also confirms the connection's previous pop in that group. So a worker's loop needs no
 * further command, and the group never holds two of its pops.
 */

import { putU32, putU64 } from '../../base/bytes.ts';
import { SINCE } from '../../core/capabilities.ts';
import {
  encodeCommand,
  newCommandView,
  readCommand,
  TICKET_KEY_BYTES,
} from '../../core/command.ts';
import type { Arguments } from '../../core/commands/arguments.ts';
import { TICKET_BYTES } from '../../core/commands/redelivery/held-pop.ts';
import { type Command, someKey } from '../../core/commands/row.ts';
import { STORE_COMMANDS } from '../../core/commands/table.ts';
import { entryIndex } from '../../core/entry.ts';
import { TAG } from '../../core/protocol/resp/activity/activity.ts';
import { mayStartRedelivery } from '../../core/store/catalog.ts';
import { OPERATION } from '../../core/types.ts';
import type { Connection } from '../clients/connection.ts';
import type { Group } from '../group.ts';
import type { RoutedRequest } from '../requests/batch.ts';
import type { Route } from '../route.ts';
import { receiptsOf } from './receipts.ts';
import { Pop } from './state.ts';
import type { RedeliveryView } from './view.ts';

const POP_NAMES = new Set(STORE_COMMANDS.filter((it) => it.popEnd !== null).map((it) => it.name));

/** Whether a Redis client's request with this tag is a pop. Inside MULTI it has the tag of EXEC. */
export const isPopTag = ({ connections }: RedeliveryView, tag: number): boolean =>
  POP_NAMES.has(connections.out.call.activity.counts.commands[tag & TAG.NUMBER]!.name);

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
  const last = level < SINCE.redelivery ? undefined : entries.findLast(mayStartRedelivery);
  redelivery.loggedIndex = last === undefined ? 0 : entryIndex(last);
}

/** A pop that a connection has asked for. */
export interface Asked {
  readonly connection: Connection;
  readonly slot: number;
  readonly command: Pick<Command, 'keys'>;
  readonly args: Arguments;
}

/** Returns null if the pop gets no ticket. */
export function beginPop(node: RedeliveryView, route: Route, asked: Asked): Pop | null {
  const { connection, slot, command, args } = asked;
  const { redelivery } = node;
  const { slots } = connection;
  // The HTTP API's connections have negative ids. Their replies reach no client.
  if (connection.id < 0 || (slots.tag[slots.at(slot)]! & TAG.SILENT) !== 0) return null;
  // A group gets a new level a moment after the catalog.
  const level = route.replica?.store.settings?.featureLevel;
  if (level !== undefined && level < SINCE.redelivery) return null;
  const isCovered = someKey(command, args, ({ source, at, bytes }, word) =>
    redelivery.prefixes.covers(source, at[word]!, bytes[word]!),
  );
  if (!isCovered) return null;
  const pop = new Pop(++redelivery.lastNumber, route, node.now);
  pop.slot = slot;
  pop.carried = receiptsOf(node, connection).unconfirmedIn(route);
  return pop;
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

/** For a request that does not wait: returns it with a ticket, or as it is. */
export function withTicket(
  node: RedeliveryView,
  route: Route,
  connection: Connection,
  request: RoutedRequest,
): RoutedRequest {
  const { slots, protocol } = connection;
  const { slot, operation, source, at, bytes } = request;
  if (operation !== OPERATION.COMMANDS || protocol.resp === null) return request;
  if (!isPopTag(node, slots.tag[slots.at(slot)]!)) return request;
  const summary = node.summary.read(request);
  const pop = beginPop(node, route, {
    connection,
    slot,
    command: summary.command!,
    args: summary.args,
  });
  if (pop === null) return request;
  receiptsOf(node, connection).add(pop);
  const view = newCommandView();
  readCommand(source, at, at + bytes, view);
  const value = source.subarray(view.valueAt, view.valueAt + view.valueBytes);
  const command = encodeCommand({
    operation,
    flags: view.flags,
    key: keyOf(node, pop, TICKET_KEY_BYTES),
    value,
  });
  return { ...request, source: command, at: 0, bytes: command.length };
}
