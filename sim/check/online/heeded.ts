/**
 * liveness: a node reads from those of its clients that owe it nothing, and forgets those who are gone.
 *
 * 1. Who has taken all replies is told of by `drained`. When that turn ends it is read from again, unless
 *    it was sent too much anew, has too much under way, or writes faster than the log may grow; and it
 *    does not count as slow.
 * 2. Who is `closed` takes no place any more.
 */

import { unsentLimit } from '../../../src/node/connection-state.ts';
import type { NodeEvent } from '../../../src/node/contract.ts';
import type { NodeState } from '../../../src/node/state.ts';
import type { ConnectionId } from '../../../src/ports/net.ts';
import { violate } from './violate.ts';

export class HeededCheck {
  #drained: ConnectionId[] = [];
  #closed: ConnectionId[] = [];

  /** To be told all that enters the node, in order. */
  heard(event: NodeEvent): void {
    if (event.kind === 'drained') this.#drained.push(event.connection);
    else if (event.kind === 'closed') this.#closed.push(event.connection);
  }

  /** Another process knows nobody. */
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
  // Answers that wait for earlier ones are owed, too.
  if (ports.net.unsentBytes(id) + connection.slots.keptBytes >= unsentBytesMax) return;
  const { isPaused, isSlowed, slots, stuckSince } = connection;
  if (stuckSince !== 0) {
    violate('liveness', `node ${config.id} takes a client for slow that has taken everything`);
  }
  if (!isPaused || isSlowed || slots.pending >= pipelineMax) return;
  violate('liveness', `node ${config.id} does not read from a client that owes it nothing`);
}

function checkForgotten({ connections, config }: NodeState, id: ConnectionId): void {
  if (connections.find(id) === null) return;
  violate('queue-bound', `node ${config.id} keeps a connection that is closed`);
}
