/**
 * Limits the number of a node's clients to the setting `maxclients`.
 *
 * 1. The node's own connections for HTTP do not count, so that an operator can raise the limit.
 * 2. Only a Redis client understands Redis' error. So a refused connection stays until its first
 *    bytes show its protocol, within bounds on the time and on the number of such connections.
 */
import { asciiBytes } from '../../base/text.ts';
import type { Millis } from '../../base/units.ts';
import { USUAL_NAMED } from '../../core/named-settings.ts';
import type { ConnectionId, NetPort } from '../../ports/net.ts';
import { HTTP_ADDRESS } from '../config.ts';

const WAITING_MAX = 32;
const WAIT_MS = 1000;
const FULL = asciiBytes('-ERR max number of clients reached\r\n');
const ARRAY_MARK = 0x2a;

export class Admission {
  /** The cluster's setting. The node keeps it current. */
  clientsMax = USUAL_NAMED.maxclients;
  #clients = 0;
  /** The refused connections of rule 2, oldest first. */
  #waiting: { readonly id: ConnectionId; readonly since: Millis }[] = [];
  readonly #net: NetPort;

  constructor(net: NetPort) {
    this.#net = net;
  }

  #hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** False: the connection is refused, and this class closes it. */
  enter(id: ConnectionId, address: string, now: Millis): boolean {
    if (address === HTTP_ADDRESS) return true;
    const hasRoom = this.#clients < this.clientsMax;
    if (hasRoom) this.#clients++;
    else if (this.#waiting.length < WAITING_MAX) this.#waiting.push({ id, since: now });
    else this.#net.close(id, true);
    return hasRoom;
  }

  leave(address: string): void {
    if (address !== HTTP_ADDRESS) this.#clients--;
  }

  /** Takes the input of a connection that the node does not serve. */
  receive(id: ConnectionId, bytes: Uint8Array): void {
    if (!this.#waiting.some((it) => it.id === id)) return;
    this.forget(id);
    const isRedis = bytes[0] === ARRAY_MARK;
    if (isRedis) this.#net.send(id, FULL);
    this.#net.close(id, !isRedis);
  }

  forget(id: ConnectionId): void {
    if (this.#hasWaiting()) this.#waiting = this.#waiting.filter((it) => it.id !== id);
  }

  closeSilent(now: Millis): void {
    while (this.#hasWaiting() && now - this.#waiting[0]!.since >= WAIT_MS) {
      this.#net.close(this.#waiting.shift()!.id, true);
    }
  }
}
