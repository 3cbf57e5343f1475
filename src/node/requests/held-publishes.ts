/**
 * Groups run a connection's requests side by side. But a message often says that an earlier write
 * is done. So a PUBLISH that goes to the group of messages (`messageGroupOf`) waits here for the connection's earlier
 * requests in other groups.
 */

import type { GroupId } from '../../base/units.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import type { Connection } from '../clients/connection.ts';
import { SEVERAL } from '../clients/slots.ts';
import type { CommonView } from '../common.ts';
import { copyOf, type RoutedRequest } from '../group-state/batch.ts';
import { refuseOne } from './replies.ts';
import type { RefusalView } from './view.ts';

/** The intake bounds how many requests of one connection wait here. */
export class HeldPublishes {
  readonly byConnection = new Map<Connection, RoutedRequest[]>();
  /** The group of messages, which never changes. */
  #group = CATALOG_GROUP;

  /** Holds the request back. Returns false if no earlier request makes it wait. */
  hold(connection: Connection, request: RoutedRequest, group: GroupId): boolean {
    this.#group = group;
    const held = this.byConnection.get(connection) ?? [];
    const { slots } = connection;
    if (held.length === 0 && this.#firstElsewhere(connection, request.slot) === request.slot)
      return false;
    // Then it is refused if one of those requests is lost.
    slots.group[slots.at(request.slot)] = SEVERAL;
    held.push(copyOf(request));
    this.byConnection.set(connection, held);
    return true;
  }

  get isDue(): boolean {
    if (this.byConnection.size === 0) return false;
    for (const [connection, [first]] of this.byConnection) {
      if (this.#firstElsewhere(connection, first!.slot) === first!.slot) return true;
    }
    return false;
  }

  release<Node extends CommonView>(
    node: Node,
    send: (node: Node, group: GroupId, request: RoutedRequest) => void,
  ): void {
    for (const [connection, held] of this.byConnection) {
      const { slots, id } = connection;
      let count = node.connections.find(id) === connection ? 0 : held.length;
      for (let from = slots.head; count < held.length; count++) {
        const request = held[count]!;
        if (this.#firstElsewhere(connection, request.slot, from) < request.slot) break;
        from = request.slot;
        if (!slots.isOpen(from)) continue;
        slots.group[slots.at(from)] = this.#group;
        send(node, this.#group, request);
      }
      held.splice(0, count);
      if (held.length === 0) this.byConnection.delete(connection);
    }
  }

  refuseAll(node: RefusalView): void {
    for (const { requester, slot } of [...this.byConnection.values()].flat()) {
      refuseOne(node, requester, slot, 'UNAVAILABLE');
    }
    this.byConnection.clear();
  }

  /** The first open request of another group before `end`, or else `end`. */
  #firstElsewhere({ slots }: Connection, end: number, from = slots.head): number {
    for (let slot = Math.max(from, slots.head); slot < end; slot++) {
      if (slots.isOpen(slot) && slots.group[slots.at(slot)] !== this.#group) return slot;
    }
    return end;
  }
}
