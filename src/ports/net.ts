/**
 * The net port.
 *
 * Client connections are byte streams. Peers exchange frames. A frame is delivered whole or not at
 * all, and may be lost, duplicated or reordered. Raft and SWIM need no more (TCP guarantees more
 * than the simulator). Each frame names its sender, store and cluster (core/protocol, peer frames).
 *
 * Types only.
 */
import type { NodeId } from '../base/units.ts';

/** A client connection's number: never reused within a run of the node. */
export type ConnectionId = number;

export interface NetPort {
  /**
   * Best effort, bounded: when the link's queue is full the frame is dropped and counted. A frame
   * for NOBODY goes to the seeds of a joining node. A frame with the flag EXPRESS takes a second
   * connection, so it may overtake others. It is dropped if the peer has no such connection.
   */
  sendPeer(target: NodeId, frame: Uint8Array): void;
  /** A port that collects what a turn sends has this. It sends all of that at once. */
  sendNow?(): void;
  /** A SWIM datagram to a node's gossip port. */
  sendGossip(target: NodeId, datagram: Uint8Array): void;
  /**
   * True if `send` and `sendPeer` keep a reference to the bytes, which must not change until they
   * are sent. False if they copy them.
   */
  readonly keepsBytes: boolean;
  /** Appends to the connection's outgoing stream. */
  send(connection: ConnectionId, bytes: Uint8Array): void;
  /** Bytes accepted by `send` that the peer has not taken yet. */
  unsentBytes(connection: ConnectionId): number;
  /** The event `unacknowledged` answers this, unless the connection closes first. */
  askUnacknowledged(connection: ConnectionId): void;
  /** Stops or resumes reading from the connection: back-pressure to the sender. */
  pause(connection: ConnectionId): void;
  resume(connection: ConnectionId): void;
  /** Sends what is queued, then closes. With `reset`, drops what is queued and closes at once. */
  close(connection: ConnectionId, reset: boolean): void;
}

export type NetEvent =
  | {
      readonly kind: 'connected';
      readonly connection: ConnectionId;
      readonly address: string;
      /** The node's end of the connection. Only a real socket has it. */
      readonly localAddress?: string;
    }
  /** The client uses TLS. It comes before the first `received`. */
  | { readonly kind: 'secured'; readonly connection: ConnectionId }
  /** The client's certificate names a user. It comes before the first `received`. */
  | { readonly kind: 'identified'; readonly connection: ConnectionId; readonly user: string }
  /**
   * A connection from inside the process acts for a caller at this address. With a user it has all
   * rights, and the audit trail names that user. It comes before the first `received`.
   */
  | {
      readonly kind: 'acts-for';
      readonly connection: ConnectionId;
      readonly address: string;
      readonly user: string | null;
    }
  /** The port owns the bytes. They are valid until the end of the turn that receives them. */
  | { readonly kind: 'received'; readonly connection: ConnectionId; readonly bytes: Uint8Array }
  /**
   * The client has sent its FIN: nothing more comes, but it may still read. The connection stays
   * until the node closes it or it breaks. Over TCP, a client that has closed fully looks the same.
   */
  | { readonly kind: 'half-closed'; readonly connection: ConnectionId }
  /** The connection is gone; nothing more comes, nothing more can be sent. */
  | { readonly kind: 'closed'; readonly connection: ConnectionId }
  /** All unsent bytes have been sent. */
  | { readonly kind: 'drained'; readonly connection: ConnectionId }
  /**
   * Of the bytes that `send` had accepted before the question, the client's machine has acknowledged
   * all but at most the last `bytes`. Its program may not have read them yet.
   */
  | { readonly kind: 'unacknowledged'; readonly connection: ConnectionId; readonly bytes: number }
  | { readonly kind: 'peer-frame'; readonly bytes: Uint8Array }
  /** The link to a peer came up or went down; a link may flap without any frame lost. */
  | { readonly kind: 'peer-link'; readonly peer: NodeId; readonly up: boolean }
  /** The peer's connections have ended, and a new one has failed. It may be alive all the same. */
  | { readonly kind: 'peer-gone'; readonly peer: NodeId }
  /** A node without a link from this one has connected. NOBODY: it needs TLS, which this one lacks. */
  | { readonly kind: 'peer-called'; readonly peer: NodeId }
  /** Such a node sends no frames, because it requires a secret that this one does not have. */
  | { readonly kind: 'peer-has-other-secret'; readonly peer: NodeId }
  /** The net has refused a connection of this node, because the node was removed. */
  | { readonly kind: 'peer-refused'; readonly peer: NodeId }
  | { readonly kind: 'gossip'; readonly bytes: Uint8Array };
