/**
 * The fast path for pipelines: a plain GET or PUT, or a Redis client's words, go where the same kind
 * of request of the connection has just gone, without the checks of route-requests.ts and propose.ts.
 *
 * That is safe because those checks read only the request's kind, its database, and state that
 * routing does not change. The words matter only to a leader that is short of space, or that has
 * offered more commands than its feature level has.
 */

import { DATABASE_AT } from '../../core/command.ts';
import { MAY_HOLD, type RequestLane } from '../../core/protocol/requests.ts';
import { FLAG } from '../../core/protocol/wire.ts';
import { CATALOG_GROUP, isCommandList, isRead, OPERATION } from '../../core/types.ts';
import type { Connection } from '../clients/connection.ts';
import { findGroup } from '../common.ts';
import type { RoutedRequest, Rows } from '../group-state/batch.ts';
import { appendToBatch } from '../proposals/propose.ts';
import { noteWrite } from '../proposals/throttle.ts';
import { isScriptTag } from '../pubsub/script-counts.ts';
import { offeredLevel } from '../replication/feature-level.ts';
import { roomOf } from '../storage/room.ts';
import type { RoutingView } from './view.ts';

/** Batches the rows that are like `request`, which came from `row`. Returns the last one. */
export function batchAlike(
  node: RoutingView,
  connection: Connection,
  row: number,
  request: RoutedRequest,
): number {
  const group = findGroup(node, CATALOG_GROUP);
  if (group === null) return row;
  const { connections, counters } = node;
  const { requests } = connections.out;
  const { reads, writes, staleReads } = group.batch;
  // Each request may have to wait for a cold value (values/prefetch.ts).
  if (group.store.slab.cold.stubs > 0 && request.operation !== OPERATION.PUT) return row;
  const isGet = isRead(request.operation);
  if (isCommandList(request.operation)) {
    const isShort = !isGet && roomOf(node, group).growthRefusal !== null;
    const isUnsure = offeredLevel(node) > (group.store.settings?.featureLevel ?? 0);
    const isNearlyFull = connections.workers.needMargin && !isGet;
    if (isShort || isNearlyFull || isUnsure || connection.protocol.resp === null) return row;
  }
  const isStale = isGet && (requests.flags[row]! & FLAG.STALE) !== 0;
  if (!isLast((isStale ? staleReads : isGet ? reads : writes).rows, request)) return row;
  const { slots } = connection;
  const staleMs = slots.staleMs[slots.at(request.slot)]!;
  let last = row;
  let bytes = 0;
  const mayCount = node.usesPubSub && isCommandList(request.operation);
  while (isAlike(requests, last + 1, row)) {
    // A script may need the numbers of subscribers.
    if (mayCount && isScriptTag(node, requests.tag[last + 1]!)) break;
    last++;
    request.slot = connections.openAlike(connection, last);
    request.at = requests.at[last]!;
    request.bytes = requests.bytes[last]!;
    bytes += request.bytes;
    if (isStale) {
      slots.staleMs[slots.at(request.slot)] = staleMs;
      staleReads.append(request.source, request.at, request.bytes, 0);
      staleReads.rows.push(request.requester, request.slot);
    } else appendToBatch(node, group, request);
  }
  if (isGet) counters.gets += last - row;
  else {
    counters.puts += last - row;
    noteWrite(node.throttle.turn, connection, bytes);
  }
  return last;
}

/** Whether a row of such a kind is followed by another like it. */
export function startsAlike(node: RoutingView, row: number): boolean {
  const { requests, call } = node.connections.out;
  const operation = requests.operation[row]!;
  if (operation !== OPERATION.GET && operation !== OPERATION.PUT && !isCommandList(operation)) {
    return false;
  }
  if (!isAlike(requests, row + 1, row) || node.crossings.isOn) return false;
  if ((requests.flags[row]! & MAY_HOLD) !== 0) return false;
  return !call.activity.wantsAll && node.ring?.isSplit === false;
}

const isLast = ({ count, requester, slot }: Rows, request: RoutedRequest): boolean =>
  count > 0 && requester[count - 1] === request.requester && slot[count - 1] === request.slot;

function isAlike(requests: RequestLane, row: number, first: number): boolean {
  const { connection, operation, flags, commands, at } = requests;
  return (
    row < requests.count &&
    connection[row] === connection[first] &&
    operation[row] === operation[first] &&
    flags[row] === flags[first] &&
    requests.error[row] === null &&
    commands[at[row]! + DATABASE_AT] === commands[at[first]! + DATABASE_AT]
  );
}
