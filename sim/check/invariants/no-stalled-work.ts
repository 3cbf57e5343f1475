/**
 * liveness: work that is ready does not wait for an unrelated heartbeat or retry.
 *
 * 1. Messages that waited for a sync are sent when it completes.
 * 2. Requests for a remote leader are forwarded in the same turn. When that leadership ends, they
 *    fail in the next turn, because no reply will come. Tracked ones wait only until an entry of a
 *    later term is applied, and kept ones until a later leader has answered, or the former
 *    leader's reply is overdue.
 * 3. A request gets its reply when its entry is applied.
 * 4. Records created after the turn's WAL append are written at once.
 * 5. Requests that wait for a leader continue in the turn after one is known, unless we are the leader
 *    and hold them (patience.ts), or must first learn whether the users have changed. Once
 *    we have learnt that, the next turn is due at once.
 * 6. Entries that are committed and locally durable are applied, or are being read from disk. A follower
 *    without open requests may wait for the effects of their scripts, for a part of a heartbeat.
 * 7. A leader that has applied its whole log is free to propose an entry of its own.
 */

import { NEVER } from '../../../src/base/units.ts';
import { lastIndex } from '../../../src/core/raft/log.ts';
import { awaitsRepair } from '../../../src/node/apply.ts';
import { holdsPatientRequests } from '../../../src/node/forwarding/patience.ts';
import { isCrowded, outlastsSilence } from '../../../src/node/forwarding/stream.ts';
import type { Group } from '../../../src/node/group.ts';
import type { ForwardStream } from '../../../src/node/group-state/forward-stream.ts';
import { nodeDeadline } from '../../../src/node/housekeeping.ts';
import { mayProposeOwn } from '../../../src/node/proposals/own-entries.ts';
import { leaderOf, type Route, termOf, type Waiting } from '../../../src/node/route.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { awaitsValues } from '../../../src/node/values/prefetch.ts';
import { violate } from '../online/violate.ts';

/** The group may also wait for the memory that the read of another group takes. */
function awaitsRead({ groups }: NodeState, { store, raft, logReads }: Group): boolean {
  if (store.appliedIndex >= raft.log.unloadedIndex || logReads.ahead.length > 0) return false;
  return groups.some((group) => group.logReads.awaitedBytes > 0);
}

/** The disk's completion of a batch of values, or of a read of one, causes a turn. A full disk is polled, and a repair has a timer. */
const awaitsValueFile = (node: NodeState, group: Group): boolean =>
  (node.space.memory.spill === 'behind' && node.values.batches > 0) ||
  node.space.memory.spill === 'blocked' ||
  awaitsValues(node, group) ||
  ((awaitsRepair(node) || group.store.slab.cold.isChecking) && nodeDeadline(node) < NEVER);

function mayAwaitEffects(node: NodeState, { effects, raft, routing, readRounds }: Group): boolean {
  const { stream } = routing;
  const hasRequests = stream !== null && (stream.outstanding.length > 0 || !stream.held.isEmpty);
  if (raft.role !== 'follower' || hasRequests || readRounds.stale.length > 0) return false;
  const { waitUntil } = effects;
  return nodeDeadline(node) <= waitUntil && waitUntil <= node.now + node.config.heartbeatMs / 4;
}

export class StalledWorkCheck {
  /** Streams whose leader was already gone at the end of a turn. */
  readonly #over = new WeakSet<ForwardStream>();
  /** Requests that were still parked at the end of a turn although the leader was known. */
  readonly #led = new WeakSet<Waiting>();

  afterTurn(node: NodeState): void {
    const { config, groups, records, now } = node;
    if (records.length > 0 && nodeDeadline(node) > now) {
      violate('liveness', `node ${config.id} sleeps with records to write`);
    }
    for (const group of groups) {
      const { raft, store } = group;
      const { held } = group.unsynced;
      const late = group.proposals.waiting.find(({ index }) => index <= store.appliedIndex);
      if (late !== undefined) {
        violate('liveness', `node ${config.id} applied entry ${late.index} without replying`);
      }
      if (held.count > 0 && raft.durableTicket === raft.lastTicket) {
        violate('liveness', `node ${config.id} holds messages after their sync`);
      }
      const hasUnapplied = group.rebuild === null && store.appliedIndex < group.applyThrough;
      const isStalled = hasUnapplied && !awaitsRead(node, group) && nodeDeadline(node) > now;
      if (isStalled && !awaitsValueFile(node, group) && !mayAwaitEffects(node, group)) {
        violate('liveness', `node ${config.id} sleeps with entries to apply`);
      }
      const isIdleLeader = raft.leading !== null && store.appliedIndex === lastIndex(raft.log);
      if (isIdleLeader && !mayProposeOwn(group)) {
        violate('liveness', `node ${config.id} waits for an entry that is not in its log`);
      }
    }
    for (const route of node.routes) {
      const { stream, parkedCount } = route.routing;
      if (stream !== null) this.#checkStream(node, route, stream);
      if (parkedCount > 0) this.#checkParked(node, route);
    }
  }

  #checkParked(node: NodeState, route: Route): void {
    const { queues, stream } = route.routing;
    const heads = [...queues.values()].map((queue) => queue[0]!);
    const isHeld =
      isCrowded(node, route) || (route.replica !== null && holdsPatientRequests(route.replica));
    const leader = leaderOf(node, route);
    if (leader === null || isHeld || !node.connections.logins.users.isKnown) {
      for (const head of heads) this.#led.delete(head);
      return;
    }
    if (stream !== null && stream.term !== termOf(route)) return;
    for (const head of heads) {
      if (head.parkedAt === null || head.reasons.length > 0) continue;
      if (node.userWatch.hasJustLearnt && nodeDeadline(node) > node.now)
        violate('liveness', `node ${node.config.id} sleeps although it has learnt its users`);
      if (this.#led.has(head))
        violate('liveness', `node ${node.config.id} keeps requests that are for node ${leader.id}`);
      this.#led.add(head);
    }
  }

  #checkStream(node: NodeState, route: Route, stream: ForwardStream): void {
    const { id } = node.config;
    if (stream.batched.rows.count > 0) {
      violate('liveness', `node ${id} keeps requests that are for node ${stream.leader.id}`);
    }
    const { leader, outstanding } = stream;
    const [known, term] = [leaderOf(node, route), termOf(route)];
    if (known?.id === leader.id && known.store === leader.store && term === stream.term) {
      this.#over.delete(stream);
      return;
    }
    if (outlastsSilence(stream, term, node.config.forwardWindowBytes)) return;
    if (node.now < stream.replyDueAt) return;
    if (outstanding.some((it) => it.isKept && !it.isTracked && !it.isSettled)) return;
    if (outstanding.some(({ isTracked }) => isTracked)) {
      if ((route.replica?.store.appliedTerm ?? 0) <= stream.term) return;
      if (nodeDeadline(node) > node.now) {
        violate('liveness', `node ${id} sleeps although it knows the outcome of its requests`);
      }
    }
    if (this.#over.has(stream)) {
      violate(
        'liveness',
        `node ${id} still forwards to node ${leader.id}, leader of term ${stream.term}`,
      );
    }
    this.#over.add(stream);
  }
}
