/**
 * liveness: backpressure on a client ends with its cause.
 *
 * 1. After a `drained` event the client no longer counts as slow. The node reads from it again,
 *    unless it has too many new unsent bytes or open requests, or its writes are throttled.
 * 2. After a `closed` event the node frees the connection.
 */
import { isBacklogged, unsentLimit } from '../../../src/node/clients/connection.ts';
import type { NodeEvent } from '../../../src/node/contract.ts';
import type { NodeState } from '../../../src/node/state.ts';
import type { ConnectionId } from '../../../src/ports/net.ts';
import { violate } from '../online/violate.ts';

export class BackpressureCheck {
  #drained: ConnectionId[] = [];
  #closed: ConnectionId[] = [];

  /** Call with every input of the node, in order. */
  heard(event: NodeEvent): void {
    if (event.kind === 'drained') this.#drained.push(event.connection);
    else if (event.kind === 'closed') this.#closed.push(event.connection);
  }

  /** A new process has no connections. */
  restarted(): void {
    this.#drained = [];
    this.#closed = [];
  }

  afterTurn(state: NodeState): void {
    if (this.#drained.length === 0 && this.#closed.length === 0) return;
    const isUp = state.phase !== 'failed' && state.phase !== 'stopped';
    for (const id of isUp ? this.#drained : []) checkRead(state, id);
    for (const id of isUp ? this.#closed : []) checkForgotten(state, id);
    this.restarted();
  }
}

function checkRead({ connections, config, ports }: NodeState, id: ConnectionId): void {
  const connection = connections.find(id);
  const { pipelineMax } = config.limits;
  if (connection === null) return;
  const unsentBytesMax = unsentLimit(connection, config.limits);
  // Replies that wait for earlier ones also count as unsent.
  if (ports.net.unsentBytes(id) + connection.slots.keptBytes >= unsentBytesMax) return;
  const { isPaused, isThrottled, slots, stuckSince } = connection;
  if (stuckSince !== 0) {
    violate('liveness', `node ${config.id} treats a drained client as slow`);
  }
  if (!isPaused || isThrottled || slots.pending >= pipelineMax) return;
  if (isBacklogged(connection)) return;
  violate('liveness', `node ${config.id} does not read from a client that is within its limits`);
}

function checkForgotten({ connections, config }: NodeState, id: ConnectionId): void {
  if (connections.find(id) === null) return;
  violate('queue-bound', `node ${config.id} keeps a connection that is closed`);
}
