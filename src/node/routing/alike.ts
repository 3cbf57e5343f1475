/**
 * The fast path for pipelines: a request joins the batch that a request of the same kind and connection has just
 * joined, without the checks of route-requests.ts and propose.ts. The features still admit each request, and the
 * first one that they amend or let wait ends the run.
 *
 * That is safe because those checks read only the request's kind, its database, and state that
 * routing does not change. The words matter only to a leader that is short of space, or that has
 * offered more commands than its feature level has.
 */

import { DATABASE_AT } from '../../core/command.ts';
import type { RequestLane } from '../../core/protocol/requests.ts';
import { FLAG } from '../../core/protocol/wire.ts';
import { CATALOG_GROUP, isCommandList, isRead, OPERATION } from '../../core/types.ts';
import type { Connection } from '../clients/connection.ts';
import { findGroup } from '../common.ts';
import type { RoutedRequest, Rows } from '../group-state/batch.ts';
import { addToBatch, appendToBatch } from '../proposals/propose.ts';
import { noteWrite } from '../proposals/throttle.ts';
import { offeredLevel } from '../replication/feature-level.ts';
import { roomOf } from '../storage/room.ts';
import { enter } from './dispatch.ts';
import type { RoutingView } from './view.ts';

const { GET, PUT, DELETE, INCREMENT, APPEND, COMMANDS, READ_COMMANDS } = OPERATION;
const BATCHED = new Set<number>([GET, PUT, DELETE, INCREMENT, APPEND, COMMANDS, READ_COMMANDS]);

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
  const isGet = isRead(request.operation);
  if (isCommandList(request.operation)) {
    const isShort = !isGet && roomOf(node, group).growthRefusal !== null;
    const isUnsure = offeredLevel(node) > (group.store.settings?.featureLevel ?? 0);
    const isNearlyFull = connections.workers.needMargin && !isGet;
    if (isShort || isNearlyFull || isUnsure || connection.protocol.resp === null) return row;
  }
  const flags = requests.flags[row]!;
  const isStale = isGet && (flags & FLAG.STALE) !== 0;
  if (!isLast((isStale ? staleReads : isGet ? reads : writes).rows, request)) return row;
  const { slots } = connection;
  const staleMs = slots.staleMs[slots.at(request.slot)]!;
  let last = row;
  let bytes = 0;
  while (isAlike(requests, last + 1, row)) {
    last++;
    request.slot = connections.openSlot(connection, last, true);
    request.at = requests.at[last]!;
    request.bytes = requests.bytes[last]!;
    bytes += request.bytes;
    const admitted = node.features.admit(node, connection, group.route, request, flags);
    if (admitted !== request || node.reasons.length > 0) {
      if (admitted !== null) enter(node, group.route, connection, admitted);
      break;
    }
    if (isStale) {
      slots.staleMs[slots.at(request.slot)] = staleMs;
      staleReads.append(request.source, request.at, request.bytes, 0);
      staleReads.rows.push(request.requester, request.slot);
    } else if (group.damageOf === null || group.damageOf(request) === null)
      appendToBatch(node, group, request);
    else addToBatch(node, group, request);
  }
  if (isGet) counters.gets += last - row;
  else {
    counters.puts += last - row;
    noteWrite(node.throttle.turn, connection, bytes);
  }
  return last;
}

/** Whether the row is a plain operation on a key or a Redis client's command, and the next row is like it. */
export function startsAlike(node: RoutingView, row: number): boolean {
  const { requests, call } = node.connections.out;
  const operation = requests.operation[row]!;
  if (!BATCHED.has(operation)) return false;
  if (!isAlike(requests, row + 1, row) || node.crossings.isOn) return false;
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
