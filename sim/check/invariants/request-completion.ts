/**
 * liveness: every request gets a reply in time, even if the reply is "outcome unknown".
 *
 * 1. Every open request is in a queue of its group, was forwarded, or waits in the directory.
 * 2. A request may wait for a leader, and then for an entry or a forwarded reply. The total wait is
 *    bounded (src/node/routing/timeouts.ts). Time in which the process was paused does not count.
 * 3. Each single wait is bounded too. Pauses count here, because the first turn after a pause
 *    checks the timeouts.
 * 4. A leader remembers a forwarding stream while its sender uses it. Otherwise it waits forever
 *    for batches that it has already answered.
 * 5. A Redis client is blocked only while it waits for a reply, or while flow control holds it.
 * 6. A blocking command may wait for ever (waiters.ts). The requests that are made for it may not.
 * 7. So may a postponed search, which waits for its turn. Rule 3 bounds each of its attempts.
 */

import type { NodeId } from '../../../src/base/units.ts';
import type { ProtocolState } from '../../../src/core/protocol/state.ts';
import { PRESSURE } from '../../../src/node/clients/intake.ts';
import type { Requester } from '../../../src/node/clients/requester.ts';
import { findGroup } from '../../../src/node/common.ts';
import { DOUBT_TIMEOUTS } from '../../../src/node/forwarding/in-doubt.ts';
import { type Group, isLeading } from '../../../src/node/group.ts';
import type { Rows } from '../../../src/node/group-state/batch.ts';
import { ERRAND_ID, wholeOf } from '../../../src/node/requests/replies.ts';
import type { Route } from '../../../src/node/route.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { Waiter } from '../../../src/node/waiters/waiter.ts';
import { violate } from '../online/violate.ts';
import { parkedIn } from './waiting-requests.ts';

const isWaiting = ({ resp }: ProtocolState, slot: number): boolean =>
  resp?.waiting instanceof Waiter && resp.waiting.slot === slot;

/** Runs after a turn of a serving node. */
export function checkRequestsTracked({
  config,
  connections,
  directory,
  etcd,
  served,
  routes,
  phase,
  pausedJob,
  pubsub,
  redelivery,
  waiters,
}: NodeState): void {
  // A paused job holds its requests where they cannot be counted.
  if (phase !== 'serving' || pausedJob !== null) return;
  let open = served.unanswered + waiters.requests.open + (etcd?.writes.open ?? 0);
  for (const settlements of redelivery.settlements.values()) open += settlements.open;
  for (const { slots, protocol, isClosing, unsent, isThrottled } of connections.all()) {
    for (let slot = slots.head; slot < slots.tail; slot++) {
      if (slots.isOpen(slot) && !isWaiting(protocol, slot)) open++;
    }
    if (slots.pending > 0 || isClosing || protocol.mode !== 'resp') continue;
    const mustWait = unsent > 0 || isThrottled || connections.intake.pressure === PRESSURE.ALL_WAIT;
    if (protocol.resp!.flow === 'answered' && mustWait) continue;
    if (protocol.resp!.flow === 'open' || connections.intake.hasQueue) continue;
    if (protocol.resp!.postponed !== null && connections.out.call.activity.pause.mode !== null)
      continue;
    if (pubsub.subscribers.byConnection.get(protocol.connection)?.change) continue;
    violate('liveness', `node ${config.id} blocks a Redis client that has all its replies`);
  }
  if (open === 0) return;
  const polled = [
    ...directory.polls.flatMap((it) => it.held),
    ...directory.answered.map((it) => it.held),
  ].filter((it) => connections.find(it.connection)?.slots.isOpen(it.slot));
  const held = countHeld(routes) + polled.length;
  if (held === open) return;
  violate('liveness', `of ${open} open requests, node ${config.id} will answer ${held}`);
}

/** The parts of a request count once together. */
function countHeld(routes: readonly Route[]): number {
  let held = 0;
  const split = new Set<string>();
  const note = (requester: Requester, slot: number): void => {
    if (requester.id === ERRAND_ID || !requester.isOpen(slot)) return;
    if (wholeOf(requester) === requester) held++;
    else split.add(`${requester.id} ${slot}`);
  };
  for (const { routing, replica } of routes) {
    const { queues, stream } = routing;
    for (const queue of queues.values())
      for (const { request } of queue) note(request.requester, request.slot);
    const rows = replica === null ? [] : rowsOf(replica);
    if (stream !== null)
      rows.push(stream.batched.rows, ...stream.outstanding.map((it) => it.requests.rows));
    if (stream !== null) rows.push(...stream.held.batches.map((it) => it.reads.rows));
    for (const { count, requester, slot } of rows) {
      for (let row = 0; row < count; row++) note(requester[row]!, slot[row]!);
    }
  }
  return held + split.size;
}

function rowsOf({ batch, proposals, readRounds }: Group): Rows[] {
  const { writes, reads, staleReads, confirmedReads } = batch;
  const { waiting } = proposals;
  const { requested, safe, expiring, stale, retry } = readRounds;
  const rows = [writes.rows, reads.rows, staleReads.rows, confirmedReads.rows];
  for (const entry of waiting) {
    rows.push(entry.writes);
    if (entry.reads !== null) rows.push(entry.reads.rows);
  }
  for (const { reads: confirmed } of [
    ...requested,
    ...safe,
    ...expiring,
    ...stale,
    ...(retry?.rounds ?? []),
  ])
    rows.push(confirmed.rows);
  return rows;
}

const WAITS = 3;
const SLACK_MS = 1_000;
/** The interval at which a node checks request timeouts. */
const SWEEP_MS = 100;

/** `pausedMs` returns how long the process was paused during the last `spanMs`. */
export function checkAnswered(
  { connections, config, now, phase, postponedReads, requestTimeout }: NodeState,
  pausedMs: (spanMs: number) => number,
): void {
  if (phase !== 'serving') return;
  const limitMs = WAITS * requestTimeout.patienceMs() + SLACK_MS;
  for (const { slots, protocol } of connections.all()) {
    for (let slot = slots.head; slot < slots.tail; slot++) {
      if (!slots.isOpen(slot) || isWaiting(protocol, slot)) continue;
      if (postponedReads.queue.some((it) => it.connection.slots === slots && it.slot === slot))
        break;
      const waitedMs = now - Math.floor(slots.since[slots.at(slot)]! / 1_000);
      const isInDoubt = connections.outage.saysLoading && slots.possibleWrites > 0;
      const mostMs = limitMs + (isInDoubt ? DOUBT_TIMEOUTS * config.requestTimeoutMs : 0);
      if (waitedMs > mostMs && waitedMs - pausedMs(waitedMs) > mostMs) {
        violate('liveness', `node ${config.id} left a request open for ${waitedMs} ms`);
      }
      break;
    }
  }
}

/**
 * When the oldest request of each queue started to wait. A paused job may put reads of any age into
 * `expiring`, so that queue counts only just after a sweep.
 */
const oldestOf = ({ routing, replica }: Route, isSwept: boolean): (number | undefined)[] =>
  [
    replica?.readRounds.safe,
    replica?.readRounds.stale,
    isSwept ? replica?.readRounds.expiring : [],
    replica?.readRounds.requested,
    routing.stream?.held.batches,
  ].map((rows) => rows?.[0]?.since);

/** Runs periodically, after a turn. The time of long scripts and commands does not count. */
export function checkRequestTimeouts(node: NodeState): void {
  const { config, routes, now, nextSweep, phase, requestTimeout } = node;
  if (phase !== 'serving') return;
  const patienceMs = requestTimeout.patienceMs();
  const doubtMs = node.connections.outage.saysLoading
    ? DOUBT_TIMEOUTS * config.requestTimeoutMs
    : 0;
  const check = (since: number | undefined, limitMs: number): void => {
    if (now - (since ?? now) <= limitMs + SWEEP_MS) return;
    violate('liveness', `node ${config.id} lets a request wait for ${now - since!} ms`);
  };
  for (const route of routes) {
    for (const since of oldestOf(route, nextSweep === now + SWEEP_MS)) check(since, patienceMs);
    for (const { parkedAt } of parkedIn(route)) check(parkedAt!, patienceMs);
    // Only writes whose leader was lost may wait longer.
    const { replica, routing } = route;
    const [proposed, stream] = [replica?.proposals.waiting[0], routing.stream];
    const isLed = replica?.raft.leading !== null && replica?.raft.currentTerm === proposed?.term;
    check(proposed?.since, isLed ? patienceMs : Math.max(patienceMs, doubtMs));
    const wasLost = (stream?.leaderMissedAt ?? null) !== null;
    check(stream?.outstanding[0]?.since, wasLost ? Math.max(patienceMs, doubtMs) : patienceMs);
  }
}

export type FindNode = (id: NodeId) => NodeState | null;

export function checkForwards({ config, routes, self }: NodeState, find: FindNode): void {
  for (const { id, routing } of routes) {
    const { stream } = routing;
    const oldest = stream?.outstanding[0];
    if (stream === null || oldest === undefined || self === null) continue;
    const leader = find(stream.leader.id);
    const group = leader === null ? null : findGroup(leader, id);
    if (leader?.self?.store !== stream.leader.store || group === null) continue;
    if (!isLeading(group) || group.raft.currentTerm !== stream.term) continue;
    const last = leader.served.lastSequence(self, group, stream);
    if (last >= oldest.sequence - 1) continue;
    const wanted = `batch ${oldest.sequence} of node ${config.id}`;
    violate(
      'liveness',
      `node ${leader.config.id} is sent ${wanted}, but remembers only batch ${last}`,
    );
  }
}
