/** The handle through which the rest of the node replies to a connection. */
import type { ErrorCode } from '../../base/errors.ts';
import { type GroupId, type LogIndex, ZERO_INDEX } from '../../base/units.ts';
import type { ResultLane } from '../../core/results.ts';
import type { ConnectionId } from '../../ports/net.ts';
import type { Connections } from './connection-table.ts';
import type { Confirmation, Requester } from './requester.ts';

export class ClientRequester implements Requester {
  readonly kind = 'client';
  readonly id: ConnectionId;
  readonly origin = null;
  confirmation: Confirmation | null = null;
  readonly #connections: Connections;

  constructor(connections: Connections, id: ConnectionId) {
    this.id = id;
    this.#connections = connections;
  }

  isOpen(slot: number): boolean {
    return this.#connections.find(this.id)?.slots.isOpen(slot) ?? false;
  }

  complete(slot: number, lane: ResultLane, row: number): void {
    this.#connections.complete(this.id, slot, lane, row);
  }

  refuse(slot: number, code: ErrorCode, detail: string | null = null): void {
    this.#connections.refuse(this.id, slot, { code, detail });
  }

  endUnknown(slot: number): void {
    this.#connections.endUnknown(this.id, slot);
  }

  noteEntry(group: GroupId, index: LogIndex, isWrite: boolean): void {
    const connection = this.#connections.find(this.id);
    if (connection === null) return;
    while (connection.lastEntries.length <= group) connection.lastEntries.push(ZERO_INDEX);
    connection.lastEntries[group] = index;
    if (isWrite) connection.lastWrites[group] = index;
  }

  lastEntry(group: GroupId): LogIndex {
    return this.#connections.find(this.id)?.lastEntries[group] ?? ZERO_INDEX;
  }
}
