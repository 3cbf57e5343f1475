/**
 * What a daemon needs from its network beyond the net port. There are two implementations: plain
 * Node (plain-net.ts) and the native helper (native/net.ts).
 */

import type { NetEvent, NetPort } from '../../ports/net.ts';
import type { PeerLinks, PeerOptions } from '../peers/connections.ts';
import type { Helper, HelperName } from '../supervision/contract.ts';
import type { Output, WakeUps } from '../turn-loop.ts';

export interface GossipStatus {
  readonly isUp: boolean;
  /** The bound port; null: the socket is closed. */
  readonly port: number | null;
  readonly datagramsDropped: number;
}

export interface DaemonNet extends NetPort {
  readonly implementation: 'native' | 'node';
  /** Its sockets are served by a thread of their own. */
  readonly isThreaded: boolean;
  readonly peers: Pick<
    PeerLinks,
    | 'self'
    | 'links'
    | 'seeds'
    | 'gossipKeys'
    | 'moving'
    | 'setPeers'
    | 'diagnose'
    | 'refuseRemoved'
    | 'membersWithKey'
  >;
  readonly gossip: GossipStatus;
  /** Connections closed as soon as they came: too many sockets, or no descriptor left. */
  readonly socketsRefused: number;
  /** Only the native net has one. */
  readonly output?: Output;

  /** The listeners and the gossip socket, to supervise. Later failures go to `failed`. */
  helpers(failed: (name: HelperName, error: unknown) => void): Helper[];
  /** Stops accepting connections. */
  stopListening(): void;
  /**
   * Closes everything and delivers no more events. With `flush`, queued bytes are still sent, and
   * clients have `LINGER_MS` to read them. Resolves when the last client has gone.
   */
  shutDown(flush: boolean): Promise<void>;
  /** Whether any client connection has unsent bytes. */
  hasUnsentReplies(): boolean;
}

export interface DaemonNetOptions extends PeerOptions {
  readonly deliver: (event: NetEvent) => void;
  readonly wakeUps?: WakeUps;
}
