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
 * 8. While the secret is required, a plain connection waits until it has proved it (proof.ts). It gets
 *    answers, but its frames are dropped, and it counts for nothing. The number of such connections,
 *    their bytes and their time are bounded.
 */
import { getU16 } from '../../base/bytes.ts';
import type { NodeId } from '../../base/units.ts';
import type { NetEvent } from '../../ports/net.ts';
import type { Remote } from '../tls/node-tls.ts';
import { refusalFrame } from '../tls/refusal.ts';
import { FrameCutter } from './frame-cutter.ts';
import type { SecretOffer } from './greeting-answer.ts';
import { AcceptorProof } from './proof.ts';
import {
  KIND_AT,
  PROOF_KIND,
  type Proof,
  REQUEST_KIND,
  readProof,
  readRequest,
} from './proof-frame.ts';
import type { PeerSecret, SecretRequest } from './secret.ts';

const STREAMS_PER_NODE_MAX = 4;
const SENDER_AT = 16;
const UNSENT_BYTES_MAX = 2048;
/** The bounds of rule 8. */
const WAITING_MAX = 256;
const WAITING_BYTES_MAX = 64 * 1024;
const WAITING_LOOKS_MAX = 30;

/** A connection over which a node sends us frames. */
export interface PeerStream {
  readonly push: (bytes: Uint8Array) => void;
  /** Whether no byte has followed the greeting. */
  readonly isSilent: () => boolean;
  /** The connection is gone. */
  readonly closed: () => void;
}

export interface IncomingSocket extends Remote {
  readonly isExpress: boolean;
  readonly unsentBytes: () => number;
  readonly write: (bytes: Uint8Array) => void;
  /** Sends what is queued, then closes. */
  readonly end: () => void;
  /** From now on its frames count. */
  readonly admitted: () => void;
}

interface Incoming {
  readonly socket: IncomingSocket;
  readonly node: NodeId;
  readonly gossipKey: Uint8Array | null;
  readonly proof: AcceptorProof;
  /** The last answer; null: it must be repeated. */
  answered: Uint8Array | null;
  /** `waiting`: it has yet to prove the secret. `over`: it is closed or closing. */
  state: 'waiting' | 'admitted' | 'over';
  /** What it has used up while it has waited. */
  waitedLooks: number;
  waitedBytes: number;
  hasAsked: boolean;
}

export interface PeerStreamsOptions {
  readonly self: NodeId;
  readonly secret: PeerSecret;
  readonly answerFor: (
    node: NodeId,
    gossipKey: Uint8Array | null,
    offer: SecretOffer,
  ) => Uint8Array;
  readonly deliver: (event: NetEvent) => void;
  /** Something came from `node`: it is there, and it reaches us. */
  readonly heard: (node: NodeId) => void;
  /** The counter of the bytes from `node`. Null: there is no link to it yet. */
  readonly trafficOf: (node: NodeId) => { bytesReceived: number } | null;
  readonly reportNoise: (node: NodeId) => void;
  readonly reportForgery: (socket: IncomingSocket, node: NodeId, sender: number) => void;
  /** A connection of `node` was admitted. */
  readonly called: (node: NodeId, isExpress: boolean) => void;
  /** `node` has sent a wrong proof. */
  readonly hasOtherSecret: (node: NodeId) => void;
  /** A plain connection of `node` has brought a key for gossip. */
  readonly keyed: (node: NodeId, gossipKey: Uint8Array) => void;
}

export class PeerStreams {
  readonly #options: PeerStreamsOptions;
  /** Each node's admitted connections, oldest first. */
  readonly #incoming = new Map<NodeId, Incoming[]>();
  /** Oldest first. */
  readonly #waiting = new Set<Incoming>();

  constructor(options: PeerStreamsOptions) {
    this.#options = options;
  }

  /** From now on `socket` carries frames of `node`. */
  adopt(socket: IncomingSocket, node: NodeId, gossipKey: Uint8Array | null): PeerStream {
    const { self, secret, heard, reportNoise } = this.#options;
    const incoming: Incoming = {
      socket,
      node,
      gossipKey,
      proof: new AcceptorProof(secret, { caller: node, acceptor: self }),
      answered: null,
      state: 'waiting',
      waitedLooks: 0,
      waitedBytes: 0,
      hasAsked: false,
    };
    this.#waiting.add(incoming);
    this.#judge(incoming);
    if (this.#waiting.size > WAITING_MAX) this.#drop(this.#waiting.values().next().value!);
    const cutter = new FrameCutter(this.#takerOf(incoming));
    let traffic = this.#options.trafficOf(node);
    let isSilent = true;
    const push = (bytes: Uint8Array): void => {
      if (bytes.length > 0) isSilent = false;
      if (incoming.state === 'over') return;
      if (incoming.state === 'admitted') {
        if (!socket.isExpress) heard(node);
        traffic ??= this.#options.trafficOf(node);
        if (traffic !== null) traffic.bytesReceived += bytes.length;
      } else incoming.waitedBytes += bytes.length;
      incoming.answered = null;
      if (!cutter.push(bytes)) {
        if (incoming.state === 'admitted') reportNoise(node);
        this.#drop(incoming);
      } else if (incoming.state === 'waiting' && incoming.waitedBytes > WAITING_BYTES_MAX) {
        this.#drop(incoming);
      }
    };
    return { push, isSilent: () => isSilent, closed: () => this.#forget(incoming) };
  }

  isCalledBy(node: NodeId): boolean {
    return this.#incoming.has(node);
  }

  closeAllOf(node: NodeId): void {
    for (const { socket } of this.#incoming.get(node) ?? []) socket.destroy();
  }

  /** This node has got another secret, or has begun or ceased to require it. */
  secretChanged(): void {
    for (const incoming of this.#every) {
      incoming.proof.refresh();
      this.#judge(incoming);
    }
  }

  /** Call it once a second: rules 5 and 8. */
  look(): void {
    for (const incoming of this.#waiting) {
      if (++incoming.waitedLooks > WAITING_LOOKS_MAX) this.#drop(incoming);
    }
    for (const incoming of this.#every) this.#answer(incoming);
  }

  get #every(): Incoming[] {
    return [...[...this.#incoming.values()].flat(), ...this.#waiting];
  }

  #takerOf(incoming: Incoming): (frame: Uint8Array) => void {
    const { deliver, reportForgery } = this.#options;
    const { socket, node } = incoming;
    return (frame) => {
      if (incoming.state === 'over') return;
      const kind = frame[KIND_AT];
      if (kind === PROOF_KIND) this.#takeProof(incoming, readProof(frame));
      else if (kind === REQUEST_KIND) void this.#takeRequest(incoming, readRequest(frame));
      else if (socket.handshake !== null && getU16(frame, SENDER_AT) !== node) {
        reportForgery(socket, node, getU16(frame, SENDER_AT));
        this.#drop(incoming);
      } else if (incoming.state === 'admitted') deliver({ kind: 'peer-frame', bytes: frame });
    };
  }

  #takeProof(incoming: Incoming, proof: Proof | null): void {
    const { socket, node } = incoming;
    const gossipKey = proof && incoming.proof.check(proof);
    if (incoming.proof.offer.verdict === 'wrong') this.#options.hasOtherSecret(node);
    if (gossipKey !== null && socket.handshake === null && !socket.isExpress)
      this.#options.keyed(node, gossipKey);
    this.#judge(incoming);
  }

  /** A connection may ask once, and ends with the answer. */
  async #takeRequest(incoming: Incoming, request: SecretRequest | null): Promise<void> {
    if (request === null || incoming.hasAsked) return this.#drop(incoming);
    incoming.hasAsked = true;
    const { self, secret, answerFor } = this.#options;
    const { socket, node, proof } = incoming;
    const asker = { node, address: socket.address, isCertified: socket.handshake !== null };
    const outcome = await secret.give(asker, request);
    if (incoming.state === 'over') return;
    this.#forget(incoming);
    if ('code' in outcome) socket.write(refusalFrame(new Uint8Array(0), self, outcome));
    else socket.write(answerFor(node, null, { ...proof.offer, verdict: 'given', token: outcome }));
    socket.end();
  }

  /** Rule 8. An admitted connection cannot wait again, because the reader may take its frames. */
  #judge(incoming: Incoming): void {
    const { socket, proof, state } = incoming;
    const isAllowed =
      !this.#options.secret.isRequired || proof.isProved || socket.handshake !== null;
    if (isAllowed && state === 'waiting') this.#admit(incoming);
    if (!isAllowed && state === 'admitted') this.#drop(incoming);
    else this.#answer(incoming);
  }

  #answer(incoming: Incoming): void {
    const { socket, node, gossipKey, proof } = incoming;
    // Few answers are queued for a caller that does not read.
    if (incoming.state === 'over' || socket.unsentBytes() > UNSENT_BYTES_MAX) return;
    const answer = this.#options.answerFor(node, gossipKey, proof.offer);
    if (incoming.answered !== null && Buffer.compare(answer, incoming.answered) === 0) return;
    incoming.answered = socket.isExpress ? null : answer;
    socket.write(answer);
  }

  #admit(incoming: Incoming): void {
    const { socket, node } = incoming;
    this.#waiting.delete(incoming);
    incoming.state = 'admitted';
    const all = this.#incoming.getOrInsert(node, []);
    all.push(incoming);
    const alike = all.filter((other) => other.socket.isExpress === socket.isExpress);
    if (alike.length > STREAMS_PER_NODE_MAX) alike[0]!.socket.destroy();
    if (!socket.isExpress) this.#options.heard(node);
    this.#options.called(node, socket.isExpress);
    socket.admitted();
  }

  #drop(incoming: Incoming): void {
    this.#forget(incoming);
    incoming.socket.destroy();
  }

  #forget(incoming: Incoming): void {
    const { node } = incoming;
    incoming.state = 'over';
    this.#waiting.delete(incoming);
    const left = (this.#incoming.get(node) ?? []).filter((other) => other !== incoming);
    if (left.length > 0) this.#incoming.set(node, left);
    else this.#incoming.delete(node);
  }
}
