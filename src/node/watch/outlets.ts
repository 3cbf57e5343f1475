/** The connections that have watches, and what each gets at the end of this turn. */

import type { Rights } from '../../core/access/rights.ts';
import { Arena } from '../../core/arena.ts';
import { WORK } from '../../core/budget/budget.ts';
import type { Observer } from '../../core/protocol/resp/watching.ts';
import type { ConnectionId } from '../../ports/net.ts';
import { joinPieces } from '../pubsub/outgoing.ts';
import type { WatchView } from './view.ts';
import type { Watcher } from './watcher.ts';

/** With this much unsent, a connection gets no further events. It is far from being closed. */
export const unsentBytesMax = ({ config }: WatchView): number => config.limits.unsentBytesMax / 16;
/** A system call. */
export const SEND_WORK = 16 * WORK.KEY;

export class Outlet {
  readonly observer: Observer;
  /** The connection's watchers, by their ids. */
  readonly watchers = new Map<string, Watcher>();
  /** The watchers that wait for room on the connection. */
  readonly stalled = new Set<Watcher>();
  /** What its watchers count towards the limit. */
  bytes = 0;
  /** The rights against which its watchers were last checked. */
  rights: Rights;
  pieces: Uint8Array[] = [];
  pieceBytes = 0;

  constructor(observer: Observer) {
    this.observer = observer;
    this.rights = observer.login.rights;
  }

  hasRoom(node: WatchView): boolean {
    const unsent = node.ports.net.unsentBytes(this.observer.connection);
    return this.pieceBytes + unsent < unsentBytesMax(node);
  }
}

export class Outlets {
  readonly byConnection = new Map<ConnectionId, Outlet>();
  /** The outlets that have stalled watchers. */
  readonly full = new Set<Outlet>();
  readonly #filled = new Set<Outlet>();
  readonly #joined = new Arena();

  /** Returns the work of sending it. */
  add(outlet: Outlet, piece: Uint8Array): number {
    const work = piece.length + (outlet.pieces.length === 0 ? SEND_WORK : WORK.KEY);
    this.#filled.add(outlet);
    outlet.pieces.push(piece);
    outlet.pieceBytes += piece.length;
    return work;
  }

  send({ connections, ports }: WatchView): void {
    for (const outlet of this.#filled) {
      const { pieces, observer } = outlet;
      outlet.pieces = [];
      outlet.pieceBytes = 0;
      if (connections.find(observer.connection) === null) continue;
      const joined = joinPieces(this.#joined, pieces);
      if (!connections.push(observer.connection, joined))
        connections.kill(observer.connection, 'slow-reader');
      if (!ports.net.keepsBytes) this.#joined.rewind();
    }
    this.#filled.clear();
  }
}
