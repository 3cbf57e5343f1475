/**
 * Splits the bytes of incoming peer connections into frames.
 *
 * 1. Frames are delivered whole. Only the length is checked here. A frame names its sender, store
 *    and cluster, and its reader checks the CRCs.
 * 2. An invalid length closes the connection, because the next frame cannot be found.
 * 3. We send frames only over our own links (connections.ts). So nodes need not agree on which one
 *    dials, and a half-open connection harms only one direction.
 * 4. Only the newest `STREAMS_PER_NODE_MAX` connections of a node and kind are kept. A restarted node
 *    may leave a dead one behind until keep-alive detects it.
 * 5. A greeting is answered at once. The answer is repeated when it changes or more bytes have
 *    come, so the caller knows that its link works even if its frames need no reply.
 * 6. Over TLS the greeting was checked against the certificate. A frame of another sender closes
 *    the connection.
 * 7. An express connection says nothing about the main links, so it counts neither as a call nor as
 *    a sign of life. Its answer is always repeated, because the poller may take its frames.
 */
import { getU16 } from '../../base/bytes.ts';
import type { NodeId } from '../../base/units.ts';
import {
  emptyGather,
  type Gather,
  gatherUpTo,
  newGather,
  takeGathered,
} from '../../core/protocol/gather.ts';
import { PEER_HEADER_BYTES, peerFrameBytes } from '../../core/protocol/peer-frame.ts';

import type { Remote } from '../tls/node-tls.ts';

const STREAMS_PER_NODE_MAX = 4;
const SENDER_AT = 16;

/** Cuts one connection's bytes into frames. */
export class FrameCutter {
  readonly #tail: Gather = newGather();
  readonly #take: (frame: Uint8Array) => void;

  constructor(take: (frame: Uint8Array) => void) {
    this.#take = take;
  }

  /** Returns false if the bytes are not frames. The connection is then unusable. */
  push(bytes: Uint8Array): boolean {
    let at = 0;
    while (at < bytes.length) {
      const next = this.#tail.used > 0 ? this.#takeUp(bytes, at) : this.#takeHere(bytes, at);
      if (next < 0) return false;
      at = next;
    }
    return true;
  }

  /** At a frame boundary: delivers the next frame in place, or starts to buffer it. */
  #takeHere(bytes: Uint8Array, at: number): number {
    const left = bytes.length - at;
    if (left < PEER_HEADER_BYTES) return gatherUpTo(this.#tail, left, bytes, at);
    const total = peerFrameBytes(bytes, at);
    if (total === 0) return -1;
    if (left < total) return gatherUpTo(this.#tail, total, bytes, at);
    this.#take(total === bytes.length ? bytes : bytes.subarray(at, at + total));
    return at + total;
  }

  /** Within a frame: completes its header, then the rest. */
  #takeUp(bytes: Uint8Array, at: number): number {
    const tail = this.#tail;
    if (tail.used < PEER_HEADER_BYTES) return gatherUpTo(tail, PEER_HEADER_BYTES, bytes, at);
    const total = peerFrameBytes(tail.bytes, 0);
    if (total === 0) {
      emptyGather(tail);
      return -1;
    }
    const next = gatherUpTo(tail, total, bytes, at);
    if (tail.used === total) this.#take(takeGathered(tail));
    return next;
  }
}

/** A connection over which a node sends us frames. */
export interface PeerStream {
  /** False: the caller was refused, and its bytes are dropped. */
  readonly isAdmitted: boolean;
  readonly push: (bytes: Uint8Array) => void;
  /** The connection is gone. */
  readonly closed: () => void;
}

export interface IncomingSocket extends Remote {
  readonly isExpress: boolean;
  readonly unsentBytes: () => number;
  readonly write: (bytes: Uint8Array) => void;
  /** Sends what is queued, then closes. */
  readonly end: () => void;
}

interface Incoming {
  readonly socket: IncomingSocket;
  readonly gossipKey: Uint8Array | null;
  /** The last answer; null: it must be repeated. */
  answered: Uint8Array | null;
}

export interface PeerStreamsOptions {
  readonly answerFor: (node: NodeId, gossipKey: Uint8Array | null) => Uint8Array;
  readonly deliver: (frame: Uint8Array) => void;
  /** Something came from `node`: it is there, and it reaches us. */
  readonly heard: (node: NodeId) => void;
  /** The counter of the bytes from `node`. Null: there is no link to it yet. */
  readonly trafficOf: (node: NodeId) => { bytesReceived: number } | null;
  readonly reportNoise: (node: NodeId) => void;
  readonly reportForgery: (socket: IncomingSocket, node: NodeId, sender: number) => void;
  /** `node` has dialled us. */
  readonly called: (node: NodeId) => void;
}

export class PeerStreams {
  readonly #options: PeerStreamsOptions;
  /** Each node's connections, oldest first. */
  readonly #incoming = new Map<NodeId, Incoming[]>();

  constructor(options: PeerStreamsOptions) {
    this.#options = options;
  }

  /** From now on `socket` carries frames of `node`. */
  adopt(socket: IncomingSocket, node: NodeId, gossipKey: Uint8Array | null): PeerStream {
    const { deliver, heard, reportNoise } = this.#options;
    const incoming: Incoming = { socket, gossipKey, answered: null };
    this.#keep(incoming, node);
    if (!socket.isExpress) {
      heard(node);
      this.#options.called(node);
    }
    this.#answer(incoming, node);
    const cutter = new FrameCutter(
      socket.handshake === null ? deliver : this.#onlyOf(node, socket),
    );
    let isNoise = false;
    let traffic = this.#options.trafficOf(node);
    const push = (bytes: Uint8Array): void => {
      if (!socket.isExpress) heard(node);
      traffic ??= this.#options.trafficOf(node);
      if (traffic !== null) traffic.bytesReceived += bytes.length;
      incoming.answered = null;
      if (isNoise || cutter.push(bytes)) return;
      isNoise = true;
      reportNoise(node);
      socket.destroy();
    };
    return { isAdmitted: true, push, closed: () => this.#forget(incoming, node) };
  }

  isCalledBy(node: NodeId): boolean {
    return this.#incoming.has(node);
  }

  closeAllOf(node: NodeId): void {
    for (const { socket } of this.#incoming.get(node) ?? []) socket.destroy();
  }

  /** Rule 6. */
  #onlyOf(node: NodeId, socket: IncomingSocket): (frame: Uint8Array) => void {
    const { deliver, reportForgery } = this.#options;
    let isForged = false;
    return (frame) => {
      if (isForged) return;
      const sender = getU16(frame, SENDER_AT);
      isForged = sender !== node;
      if (isForged) {
        reportForgery(socket, node, sender);
        socket.destroy();
      } else deliver(frame);
    };
  }

  /** Rule 5. */
  repeatAnswers(): void {
    for (const [node, all] of this.#incoming) {
      for (const incoming of all) this.#answer(incoming, node);
    }
  }

  #answer(incoming: Incoming, node: NodeId): void {
    // At most one answer is queued for a caller that does not read.
    if (incoming.socket.unsentBytes() > 0) return;
    const answer = this.#options.answerFor(node, incoming.gossipKey);
    if (incoming.answered !== null && Buffer.compare(answer, incoming.answered) === 0) return;
    incoming.answered = incoming.socket.isExpress ? null : answer;
    incoming.socket.write(answer);
  }

  #keep(incoming: Incoming, node: NodeId): void {
    const all = this.#incoming.get(node) ?? [];
    this.#incoming.set(node, all);
    all.push(incoming);
    const alike = all.filter(({ socket }) => socket.isExpress === incoming.socket.isExpress);
    if (alike.length > STREAMS_PER_NODE_MAX) alike[0]!.socket.destroy();
  }

  #forget(incoming: Incoming, node: NodeId): void {
    const left = (this.#incoming.get(node) ?? []).filter((other) => other !== incoming);
    if (left.length > 0) this.#incoming.set(node, left);
    else this.#incoming.delete(node);
  }
}
