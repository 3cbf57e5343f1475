/**
 * queue-bound: every queue has a bound, and its byte counter matches its content.
 *
 * 1. Replies are bounded even if no client reads: in total, per turn and per forwarding node.
 * 2. Connections are limited. A node stops reading from a client with too many open requests or
 *    unsent bytes. It closes a client that reads nothing for too long.
 * 3. Requests that wait for a leader or for its reply are bounded in number and size.
 * 4. A partial request uses memory for the bytes received, not for the size in its header.
 * 5. A node does not flood its peers. Work takes no simulated time, so a reply to every reply would
 *    loop at link speed and grow with each duplicated message.
 */

import type { NodeId } from '../../../src/base/units.ts';
import { largeBytes } from '../../../src/core/protocol/gather.ts';
import { heldBytes } from '../../../src/core/protocol/resp/state.ts';
import type { ResultLane } from '../../../src/core/results.ts';
import { type Connection, unsentLimit } from '../../../src/node/clients/connection.ts';
import { CEILING_FACTOR } from '../../../src/node/clients/flow-control.ts';
import { windowOf } from '../../../src/node/forwarding/stream.ts';
import type { ForwardStream } from '../../../src/node/group-state/forward-stream.ts';
import { isThrottling } from '../../../src/node/proposals/throttle.ts';
import type { Route } from '../../../src/node/route.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';
import { parkedIn } from './waiting-requests.ts';

/** The initial size of the read lane's buffer. */
const READ_LANE_BYTES = 256 * 1024;
/** A lane always accepts its first value. Few results in a run are longer than this. */
const VALUE_BYTES = 60_000;
const largestValues = new WeakMap<ResultLane, number>();

const largestOf = (lane: ResultLane): number => largestValues.get(lane) ?? VALUE_BYTES;

/** Call it for each applied entry, whose results start at row `first`. */
export function noteResults(lane: ResultLane, first: number): void {
  for (let row = first; row < lane.count; row++) {
    const bytes = lane.valueBytes[row]!;
    if (bytes > largestOf(lane)) largestValues.set(lane, bytes);
  }
}

/** Runs periodically, after a turn. */
export function checkQueueBounds(node: NodeState): void {
  checkClientLimits(node);
  const { connections, config, ports, served, storeOut } = node;
  served.check();
  // One window in flight, plus the previous one until the sender acknowledges its replies.
  if (served.cachedBatches > 2 * config.forwardsMax) {
    violate(
      'queue-bound',
      `node ${config.id} remembers answers to ${served.cachedBatches} batches`,
    );
  }
  let unsent = 0;
  let counted = 0;
  let partial = 0;
  const isAnySlowed = isThrottling(node);
  for (const { id, isThrottled, unsent: lastSeen, protocol } of connections.all()) {
    partial += heldBytes(protocol.tail, protocol.resp) + (protocol.http?.heldBytes ?? 0);
    unsent += ports.net.unsentBytes(id);
    counted += lastSeen;
    if (!isThrottled || isAnySlowed) continue;
    violate('liveness', `node ${config.id} still throttles a client without a reason`);
  }
  if (unsent > CEILING_FACTOR * config.limits.unsentTotalBytesMax) {
    violate('queue-bound', `node ${config.id} has ${unsent} unsent bytes for its clients`);
  }
  if (connections.unsentBytes !== counted) {
    const message = `node ${config.id} counts ${connections.unsentBytes} unsent bytes`;
    violate('queue-bound', `${message}, but its connections count ${counted}`);
  }
  if (partial !== connections.partialBytes || partial > config.limits.partialTotalBytesMax) {
    const message = `node ${config.id} holds ${partial} bytes of partial requests`;
    violate('queue-bound', `${message}, and has counted ${connections.partialBytes}`);
  }
  const { reads, writes } = storeOut;
  checkLane(reads, Math.max(config.turnValueBytesMax, READ_LANE_BYTES));
  if (node.pausedJob !== null) return;
  checkLane(writes, Math.max(config.turnValueBytesMax, largestOf(writes)));
}

function checkLane({ values }: ResultLane, bytesMax: number): void {
  if (values.length <= bytesMax) return;
  violate(
    'queue-bound',
    `a turn answers with ${values.length} bytes, where ${bytesMax} are allowed`,
  );
}

/** The interval at which a node looks for slow readers. */
const SWEEP_MS = 100;

/** Runs periodically, after a turn. */
export function checkClientLimits(node: NodeState): void {
  const { config, connections, groups } = node;
  if (connections.count > config.limits.connectionsMax) {
    violate('queue-bound', `node ${config.id} has ${connections.count} connections`);
  }
  for (const connection of connections.all()) checkConnection(node, connection);
  for (const group of groups) {
    const { kept, count } = group.unsynced.held;
    if (kept > 2 * count + 1) {
      violate('queue-bound', `node ${config.id} holds ${kept} messages, but only ${count} wait`);
    }
  }
  for (const route of node.routes) {
    const { queues, parkedCount, parkedBytes, stream } = route.routing;
    if (queues.size + parkedCount + parkedBytes > 0) checkParked(node, route);
    if (stream !== null) checkForwarded(node, stream);
  }
}

function checkConnection({ config, now, phase }: NodeState, connection: Connection): void {
  const { isPaused, protocol, slots, unsent, stuckSince } = connection;
  checkKept(config.id, slots);
  const { pipelineMax, slowReaderMs } = config.limits;
  const unsentBytesMax = Math.max(
    config.limits.unsentBytesMax,
    unsentLimit(connection, config.limits),
  );
  const stuckMs = stuckSince === 0 || phase !== 'serving' ? 0 : now - stuckSince;
  if (stuckMs > slowReaderMs + SWEEP_MS) {
    violate('queue-bound', `node ${config.id} keeps a client that read nothing for ${stuckMs} ms`);
  }
  if (!isPaused && (slots.pending >= pipelineMax || unsent >= unsentBytesMax)) {
    const message = `node ${config.id} still reads from a client with ${slots.pending} requests`;
    violate('queue-bound', `${message} open and ${unsent} unsent bytes`);
  }
  const { tail } = protocol;
  if (largeBytes(tail) <= 2 * tail.used) return;
  const message = `node ${config.id} allocates ${tail.bytes.length} bytes for a request`;
  violate('queue-bound', `${message} of which ${tail.used} have arrived`);
}

/** Checks the counter of out-of-order replies. If it is too high, a client is paused or closed. */
function checkKept(node: number, { kept, keptBytes, partBytes }: Connection['slots']): void {
  let bytes = partBytes;
  for (const answer of kept) if (answer !== null) bytes += answer.length;
  if (bytes === keptBytes) return;
  const message = `node ${node} holds ${bytes} bytes of a client's answers back`;
  violate('queue-bound', `${message}, and counts ${keptBytes}`);
}

function checkParked({ config }: NodeState, { id, routing }: Route): void {
  const { parkedCount, parkedBytes } = routing;
  const parked = parkedIn({ routing });
  let bytes = 0;
  for (const { request } of parked) bytes += request.bytes;
  const isOverLimit = parked.length > config.parkedMax || bytes > config.waitingBytesMax;
  if (!isOverLimit && bytes === parkedBytes && parked.length === parkedCount) return;
  const message = `group ${id}: ${parked.length} requests of ${bytes} bytes wait for a leader`;
  violate('queue-bound', `${message} at node ${config.id}, which counts ${parkedBytes}`);
}

function checkForwarded({ config }: NodeState, stream: ForwardStream): void {
  let bytes = stream.batchedBytes;
  for (const { requests } of stream.outstanding) bytes += requests.batch.bytes.length;
  // A batch that is too large for one message is sent in two.
  const isOverLimit = windowOf(stream) > config.forwardsMax + 1 || bytes > config.waitingBytesMax;
  if (!isOverLimit && bytes === stream.waitingBytes) return;
  const message = `${windowOf(stream)} messages of ${bytes} bytes wait for the leader's answers`;
  violate('queue-bound', `${message} at node ${config.id}, which counts ${stream.waitingBytes}`);
}

const WINDOW_US = 100_000;
/** Many times what a busy leader of seven nodes and four groups sends in a window. */
const MESSAGES_MAX = 20_000;

interface Window {
  since: number;
  messages: number;
}

export class StormCheck {
  readonly #windows = new Map<NodeId, Window>();

  sent(node: NodeId, messages: number, nowUs: number): void {
    let window = this.#windows.get(node);
    if (window === undefined || nowUs - window.since > WINDOW_US) {
      window = { since: nowUs, messages: 0 };
      this.#windows.set(node, window);
    }
    window.messages += messages;
    if (window.messages <= MESSAGES_MAX) return;
    violate('queue-bound', `node ${node} sent ${window.messages} messages within 100 ms`);
  }
}
