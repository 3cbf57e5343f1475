/**
 * Routes each request of the turn to where it runs.
 *
 * Requests of one connection take the same route in arrival order. If one waits for a leader, the
 * later ones wait too.
 */

import type { Failure } from '../../base/errors.ts';
import { NOBODY } from '../../base/units.ts';
import { RESP_FLAG } from '../../core/protocol/resp/state.ts';
import { FLAG } from '../../core/protocol/wire.ts';
import { isCommandList, isRead, isTransaction } from '../../core/types.ts';
import type { Connection } from '../clients/connection.ts';
import { endStaleStreams, forward } from '../forwarding/follower.ts';
import { isAwaitingOutcomes, isRedisClient } from '../forwarding/outcomes.ts';
import { type Group, isLeading, isTransferring } from '../group.ts';
import { isClosing } from '../lifecycle/stopping.ts';
import { isTied } from '../repair/hash-checks.ts';
import { levelRefusal } from '../replication/feature-level.ts';
import { findGroup, type NodeState } from '../state.ts';
import { addWaiter, takeWait } from '../waiters/arrival.ts';
import { batchAlike, startsAlike } from './alike.ts';
import { isForAllGroups, partsOf } from './all-groups.ts';
import type { RoutedRequest } from './batch.ts';
import { ageOf } from './freshness.ts';
import { park, requestOf, takeParked } from './park.ts';
import { addToBatch } from './propose.ts';
import { refuseOne } from './requester.ts';
import { withSources } from './script-groups.ts';
import { noteWrite } from './throttle.ts';
import { ownerOfCommands, ownerOfTransaction } from './transactions.ts';
import { mayHoldRequests } from './users.ts';

const REMOVED = 'this node was removed from the cluster';

export function routeRequests(node: NodeState): void {
  endStaleStreams(node);
  for (const group of node.groups) unpark(node, group);
  const { out } = node.connections;
  const { requests } = out;
  let request: RoutedRequest | null = null;
  for (let row = 0; row < requests.count; row++) {
    const connection = node.connections.find(requests.connection[row]!);
    if (connection === null) continue;
    const { requester } = connection;
    request ??= { requester, slot: 0, operation: 0, source: requests.commands, at: 0, bytes: 0 };
    routeRow(node, connection, row, request);
    if (!startsAlike(node, row)) continue;
    const group = groupOf(node, row, request);
    if (group !== null && group !== 'CROSSSLOT') {
      row = batchAlike(node, group, connection, { row, request });
    }
  }
  for (const { connection } of out.closes) node.connections.close(connection);
  out.clear();
}

function routeRow(
  node: NodeState,
  connection: Connection,
  row: number,
  request: RoutedRequest,
): void {
  const { requests } = node.connections.out;
  const slot = node.connections.openSlot(connection, row);
  const error = requests.error[row] ?? null;
  if (error !== null) {
    refuseOne(node, connection.requester, slot, error);
  } else if (requests.operation[row] === 0) {
    node.connections.answerLocally(connection, slot);
  } else {
    request.requester = connection.requester;
    request.slot = slot;
    request.operation = requests.operation[row]!;
    request.at = requests.at[row]!;
    request.bytes = requests.bytes[row]!;
    routeCommand(node, connection, row, request);
  }
}

function routeCommand(
  node: NodeState,
  connection: Connection,
  row: number,
  request: RoutedRequest,
): void {
  const { slot, operation } = request;
  const wait = takeWait(connection, node.connections.out.requests.flags[row]!);
  // A pop may wait for keys of several groups.
  const group = wait?.kind === 'pop' ? (node.groups[0] ?? null) : groupOf(node, row, request);
  if (group === 'CROSSSLOT') {
    refuseOne(node, request.requester, slot, group);
    return;
  }
  const flags = node.connections.out.requests.flags[row]!;
  const { isKnown } = node.connections.logins.users;
  const isServing = node.phase === 'serving' && (isKnown || mayHold(node, flags));
  const isMember = node.roster.standing === 'member';
  if (group === null || !isServing || !isMember || isClosing(node.stopping)) {
    const detail = node.roster.standing === 'removed' ? REMOVED : null;
    node.connections.refuse(connection.id, slot, { code: 'UNAVAILABLE', detail });
    return;
  }
  count(node, operation);
  if (wait !== null) {
    addWaiter(node, connection, wait, request);
    return;
  }
  const send = isKnown ? execute : park;
  const mayNeedOthers = node.ring!.isSplit && isCommandList(operation);
  const whole = mayNeedOthers ? withSources(node, group, request) : request;
  const isStale = (flags & FLAG.STALE) !== 0 && isRead(operation);
  if (!isStale && (flags & FLAG.REDIRECT) !== 0 && !isLeading(group)) {
    node.connections.redirect(connection, slot, group.raft.leader);
  } else if (mayNeedOthers && isForAllGroups(request)) {
    const parts = partsOf(node.groups, group, request);
    if (isStale) readStaleInAll(node, connection, parts);
    else for (const each of parts) send(node, each.group, each.part);
  } else if (isStale) readStale(node, group, connection, whole);
  else send(node, group, whole);
  if (!isRead(operation)) noteWrite(node.throttle.turn, connection, request.bytes);
}

/** A client that takes a stale read or a redirect is better served by another node. */
const mayHold = (node: NodeState, flags: number): boolean =>
  (flags & (FLAG.STALE | FLAG.REDIRECT)) === 0 && mayHoldRequests(node);

function count(node: NodeState, operation: number): void {
  if (isRead(operation)) node.counters.gets++;
  else node.counters.puts++;
}

function groupOf(node: NodeState, row: number, request: RoutedRequest): Group | 'CROSSSLOT' | null {
  if (node.ring === null) return null;
  if (isTransaction(request.operation) && node.ring.isSplit) {
    const flags = node.connections.out.requests.flags[row]!;
    if ((flags & RESP_FLAG.SPANS_KEYS) !== 0) return 'CROSSSLOT';
    const owner = ownerOfTransaction(node.ring, request);
    return owner === null ? 'CROSSSLOT' : findGroup(node, owner);
  }
  if (isCommandList(request.operation) && node.ring.isSplit) {
    const owner = ownerOfCommands(node.ring, request);
    return owner === null ? 'CROSSSLOT' : findGroup(node, owner);
  }
  const { commands, keyAt, keyBytes } = node.connections.out.requests;
  const from = keyAt[row]!;
  return findGroup(node, node.ring.ownerOf(commands, from, from + keyBytes[row]!));
}

/** Why this node cannot serve reads from the group's state, or null. */
function faultOf(group: Group): Failure | null {
  const { rebuild, hashes } = group;
  if (rebuild !== null) return { code: rebuild.code, detail: rebuild.detail };
  if (!isTied(group)) return null;
  const detail = `at index ${hashes.tiedIndex} no state has a majority of the voters`;
  return { code: 'STATE_DIVERGED', detail };
}

/** Batches the request if we lead, forwards it if we know the leader, and parks it otherwise. */
export function execute(node: NodeState, group: Group, request: RoutedRequest): void {
  if (group.routing.parked.length > 0 || isAwaitingOutcomes(group)) park(node, group, request);
  else if (isTransferring(group) && isRedisWrite(node, request)) park(node, group, request);
  else if (isLeading(group)) addToBatch(node, group, request);
  else if (group.raft.leader !== NOBODY && request.requester.kind === 'client')
    forward(node, group, request);
  else park(node, group, request);
}

const isRedisWrite = (node: NodeState, { operation, requester }: RoutedRequest): boolean =>
  !isRead(operation) && isRedisClient(node, requester);

function readStale(
  node: NodeState,
  group: Group,
  connection: Connection,
  request: RoutedRequest,
): void {
  const { slots } = connection;
  const code = levelRefusal(group, request);
  const fault = faultOf(group) ?? (code === null ? null : { code, detail: null });
  if (fault !== null) {
    node.connections.refuse(connection.id, request.slot, fault);
    return;
  }
  slots.staleMs[slots.at(request.slot)] = ageOf(node, group);
  group.batch.staleReads.append(request.source, request.at, request.bytes, 0);
  group.batch.staleReads.rows.push(request.requester, request.slot);
}

/** The reply is as old as its oldest part. */
function readStaleInAll(
  node: NodeState,
  connection: Connection,
  parts: ReturnType<typeof partsOf>,
): void {
  const { slots } = connection;
  const { slot } = parts[0]!.part;
  for (const { group, part } of parts) {
    readStale(node, group, connection, part);
    if (!slots.isOpen(slot)) return;
  }
  slots.staleMs[slots.at(slot)] = Math.max(...parts.map(({ group }) => ageOf(node, group)));
}

/** Once there is a leader and the users are current, parked requests run before new ones. */
function unpark(node: NodeState, group: Group): void {
  if (group.routing.parked.length === 0 || isAwaitingOutcomes(group)) return;
  if (!node.connections.logins.users.isKnown) return;
  if (isTransferring(group) || (!isLeading(group) && group.raft.leader === NOBODY)) return;
  for (const parked of takeParked(group)) {
    // A request that was refused meanwhile must not be applied.
    if (parked.requester.isOpen(parked.slot)) execute(node, group, requestOf(parked));
  }
}
