/**
 * What a daemon needs from its network beyond the net port. There are two implementations: plain
 * Node (plain-net.ts) and the native helper (native/net.ts).
 */

import type { NodeId } from '../../base/units.ts';
import type { NetEvent, NetPort } from '../../ports/net.ts';
import type { ReaderEvent, ReaderPort } from '../../ports/reader.ts';
import type { Addon } from '../native/addon.ts';
import type { Implementation } from '../native/choice.ts';
import type { PeerLinks } from '../peers/connections.ts';
import type { PeerSecret } from '../peers/secret.ts';
import type { Helper, HelperName } from '../supervision/contract.ts';
import type { NodeTls } from '../tls/node-tls.ts';
import type { Output, WakeUps } from '../turn-loop.ts';
import type { PeerEndpoint } from './endpoints.ts';

export interface GossipStatus {
  readonly isUp: boolean;
  /** The bound port; null: the socket is closed. */
  readonly port: number | null;
  readonly datagramsDropped: number;
}

export interface DaemonNet extends NetPort {
  readonly implementation: Implementation;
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

  /** Only the native net has a reader. The tables must use the key lookup of `addon`. */
  openReader?(addon: Addon, deliver: (event: ReaderEvent) => void): ReaderPort;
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

export interface DaemonNetOptions {
  readonly self: NodeId;
  readonly peers: readonly PeerEndpoint[];
  readonly deliver: (event: NetEvent) => void;
  readonly wakeUps?: WakeUps;
  /** A peer's connection carried no frames; it was closed. */
  readonly reportNoise: (node: NodeId) => void;
  /** Adapts a link's time limit to the election timeout. Without it, the limits are fixed. */
  readonly stretch?: (limitMs: number) => number;
  /** The id of this node's cluster, for the answers to greetings. Null: it has none yet. */
  readonly cluster?: () => string | null;
  /** Without it, all connections are plain. */
  readonly tls?: NodeTls | null;
  /** Without it, the node has no secret and admits every peer. */
  readonly secret?: PeerSecret;
}
