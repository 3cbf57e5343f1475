/**
 * The link over which we send frames to one peer. It redials for as long as the node runs.
 *
 *   waiting ──dial──► dialling ──connected──► up ──lost, or recycled──► waiting (back-off, jitter)
 *
 * 1. Best effort: a frame is dropped and counted if the link is down or its queue is full. Raft
 *    resends what matters, and a new frame is worth more than an old one.
 * 2. A partition does not break a TCP connection. It only slows retransmissions, to minutes. So a
 *    link reconnects when we send and get neither a frame nor an answer from the peer.
 * 3. A peer that dials us again has restarted, or has not heard us for a while. Our own link may be
 *    dead, so it reconnects too, unless it is new.
 * 4. A name is resolved at each dial: a node may have moved.
 * 5. Rules 2 and 3 are precautions: the link is reported down only if the new connection fails.
 * 6. Under `--tls allow` a link starts plain. If the peer's answer offers TLS, a second connection
 *    is made, and takes over once it works. So the switch loses no frame, and a bad certificate
 *    does not break the link.
 * 7. The express link (express.ts) ends with the main connection. Its heartbeats would hide that a
 *    leader's appends are lost. So with such a peer, only answers count for rule 2.
 * 8. When a connection that has lasted breaks, the link redials at once. If that ends without an
 *    answer too, the peer's process may be gone. A proxy accepts such a connection and then closes it.
 *
 * A `LinkSocket` of Node (dial.ts) or of the native helper carries the bytes.
 */
import type { Failure } from '../../base/errors.ts';
import { isLoopback } from '../../client/address.ts';
import { isExpressFrame, PEER_FRAME_BYTES_MAX } from '../../core/protocol/peer-frame.ts';
import type { Handshake } from '../tls/node-tls.ts';
import { Attempt, type AttemptEvents, type AttemptOptions } from './attempt.ts';
import type { PeerEndpoint } from './endpoints.ts';
import { ExpressLink, type ExpressOptions } from './express.ts';
import type { GreetingAnswer } from './greeting-answer.ts';
import type { CallerProof } from './proof.ts';

/** Two frames of the largest size. */
const QUEUE_BYTES_MAX = 2 * PEER_FRAME_BYTES_MAX;
const UPGRADE_AGAIN_MS = 3000;
const SILENCE_MS_MAX = 4000;
const BACKOFF_MS_MIN = 50;
const BACKOFF_MS_MAX = 1000;
/** A refused dial on loopback costs next to nothing, and an empty node there waits less for it. */
const LOOPBACK_BACKOFF_MS_MAX = 100;
/** The time for a dial to arrive, from a busy peer or over a long distance. */
const DIAL_MARGIN_MS = 300;
/** A node that has just started may be heard after two failed dials: the last one, and one in flight. */
const UNREACHABLE_AFTER_DIALS = 3;
/** A node that stays silent through failed dials for about this long no longer counts as running. */
const GONE_AFTER_MS = 6000;

/** One attempt to reach the other node, and the connection if it succeeds. */
export interface LinkSocket {
  /** The connection's id in the native poller. Node's sockets have none. */
  readonly id?: number | null;
  /** Bytes written that have not left yet. */
  readonly unsentBytes: number;
  write(bytes: Uint8Array): void;
  /** Sends what is queued, then ends. */
  end(): void;
  /** Ends at once. */
  destroy(): void;
}

/** The events of one attempt. None fires before `dial` has returned. */
export interface LinkEvents {
  /** `address` is the remote address, without the port. With TLS it follows the handshake. */
  readonly connected: (address: string | null, handshake?: Handshake | null) => void;
  /** TCP has connected, but the handshake has failed. `closed` follows. */
  readonly failed: (reason: string) => void;
  /** `bytes` are valid only during the call. */
  readonly received: (bytes: Uint8Array) => void;
  /** Comes once, last, whether it was connected or not. */
  readonly closed: () => void;
}

export type DialLink = (endpoint: PeerEndpoint, events: LinkEvents, isTls: boolean) => LinkSocket;

export interface PeerLinkOptions extends AttemptOptions {
  readonly changed: (up: boolean) => void;
  readonly express: ExpressOptions;
  /** `seemsGone` has become true. */
  readonly vanished: () => void;
}

export class PeerLink {
  readonly endpoint: PeerEndpoint;
  readonly express: ExpressLink;
  readonly #options: PeerLinkOptions;
  readonly #events: AttemptEvents = {
    ready: (attempt) => this.#ready(attempt),
    answered: (attempt, answer) => this.#answered(attempt, answer),
    closed: (attempt) => this.#closed(attempt),
  };
  #current: Attempt | null = null;
  /** The TLS connection that will replace a plain one. */
  #upgrade: Attempt | null = null;
  #upgradeAfter = 0;
  /** TLS has worked last time, or the peer has asked for it. */
  #prefersTls = false;
  /** The last connection's answer has asked for the secret. */
  #isSecretRequiredThere = false;
  #redial: NodeJS.Timeout | null = null;
  #failures = 0;
  #failuresSinceHeard = 0;
  /** Failed dials after which the node was heard all the same. */
  #failuresWhileRunning = 0;
  #wasAnswered = false;
  #isRecycling = false;
  #isReportedUp = false;
  #isClosed = false;
  /** The time of the first send since the peer was last heard; null: none. */
  #unansweredSince: number | null = null;
  /** When the connection was established. */
  #upSince = 0;
  isUp = false;
  /** A dial has failed or a connection was lost since the start. Precautions do not count. */
  hasFailed = false;
  /** The peer has answered before, but not the last dial (rule 8). */
  seemsGone = false;
  framesSent = 0;
  framesDropped = 0;
  /** The bytes on both connections to the peer, and on those from it. */
  bytesSent = 0;
  bytesReceived = 0;
  /** The remote address of the last connection; null before the first. */
  remoteAddress: string | null = null;
  /** The newest answer on this connection; null: none. Older versions never answer. */
  answer: GreetingAnswer | null = null;
  /** Why the last connection was refused, by either side. */
  refusal: Failure | null = null;
  /** The peer's last answer came over TLS, and said that it refuses plain peers. */
  isTlsRequiredThere = false;

  constructor(options: PeerLinkOptions) {
    this.#options = options;
    this.endpoint = options.endpoint;
    this.express = new ExpressLink({ ...options, ...options.express });
  }

  /** The link is up, and no other node than the expected one has answered. */
  get reachesPeer(): boolean {
    return this.isUp && (this.answer === null || this.answer.from.node === this.endpoint.id);
  }

  /** The node keeps sending to us while our dials keep failing. */
  get isUnreachable(): boolean {
    return this.#failuresWhileRunning >= UNREACHABLE_AFTER_DIALS;
  }

  /** How far the present connection is with the proof of the secret. */
  get proof(): CallerProof['state'] {
    return this.#current?.proof?.state ?? 'none';
  }

  secretChanged(): void {
    this.#current?.secretChanged();
    this.#upgrade?.secretChanged();
    this.express.secretChanged();
  }

  dial(): void {
    if (this.#isClosed) return;
    const isTls = this.#prefersTls || (this.#options.tls?.isRequiredOfPeers ?? false);
    const plain =
      this.refusal === null && !this.#isSecretRequiredThere ? 'plain' : 'answered-plain';
    this.#current = new Attempt(this.#options, isTls ? 'tls' : plain, this.#events);
  }

  /** Without `now` it reads the clock, but only for the first frame since the last answer. */
  send(frame: Uint8Array, now: number | null = null): void {
    if (isExpressFrame(frame)) {
      if (this.express.send(frame)) this.bytesSent += frame.length;
      return;
    }
    const socket = this.#current?.socket ?? null;
    if (socket === null || !this.isUp || socket.unsentBytes + frame.length > QUEUE_BYTES_MAX) {
      this.framesDropped++;
      return;
    }
    this.framesSent++;
    this.bytesSent += frame.length;
    this.#unansweredSince ??= now ?? performance.now();
    socket.write(frame);
  }

  heard(): void {
    if (this.#failuresSinceHeard > 0) this.#failuresWhileRunning++;
    this.#failuresSinceHeard = 0;
    if (this.answer?.offersExpress !== true) this.#unansweredSince = null;
  }

  /** The other node has dialled us: rule 3. */
  called(now: number): void {
    if (this.isUp && now - this.#upSince >= this.#options.stretch(SILENCE_MS_MAX)) this.#recycle();
  }

  /** Called now and then: rules 2, 6 and 7. */
  look(now: number): void {
    this.#upgradeIfOffered(now);
    this.express.look();
    this.#openExpress();
    const silenceMsMax = this.#options.stretch(SILENCE_MS_MAX);
    if (this.#unansweredSince === null || now - this.#unansweredSince < silenceMsMax) return;
    this.#unansweredSince = null;
    this.#recycle();
  }

  /** Sends what is queued, then ends; at once with `reset`. */
  close(reset: boolean): void {
    this.#isClosed = true;
    if (this.#redial !== null) clearTimeout(this.#redial);
    this.#dropUpgrade();
    this.express.close();
    if (reset || !this.isUp) this.#current?.abandon();
    else this.#current?.socket.end();
  }

  #recycle(): void {
    this.#isRecycling = true;
    this.#current?.abandon();
  }

  #answered(attempt: Attempt, answer: GreetingAnswer): void {
    if (attempt !== this.#current) return;
    this.answer = answer;
    this.#options.proving?.secret.answered();
    // A link to the wrong node must keep reconnecting: the name may lead to the right one by now.
    if (!this.reachesPeer) return;
    this.#wasAnswered = true;
    this.seemsGone = false;
    this.heard();
    this.#unansweredSince = null;
    this.isTlsRequiredThere = attempt.kind === 'tls' && answer.tls === 'require';
    // The refusal of an upgrade stays until one succeeds.
    if (attempt.kind === 'tls' || !this.#isTlsOffered()) this.refusal = null;
    this.#upgradeIfOffered(performance.now());
    this.#openExpress();
  }

  #openExpress(): void {
    const isOffered = this.reachesPeer && this.answer?.offersExpress === true;
    if (!isOffered || this.#isClosed || this.#upgrade !== null) return;
    this.express.open(this.#current!.kind === 'tls');
  }

  #isTlsOffered(): boolean {
    return this.#options.tls !== null && this.reachesPeer && (this.answer?.tls ?? 'off') !== 'off';
  }

  #upgradeIfOffered(now: number): void {
    const isDue = this.#upgrade === null && now >= this.#upgradeAfter && !this.#isClosed;
    if (!isDue || this.#current?.kind === 'tls' || !this.#isTlsOffered()) return;
    this.#upgrade = new Attempt(this.#options, 'tls', this.#events);
  }

  #dropUpgrade(): void {
    this.#upgrade?.abandon();
    this.#upgrade = null;
  }

  #ready(attempt: Attempt): void {
    this.#prefersTls = attempt.kind === 'tls';
    this.remoteAddress = attempt.address;
    this.#upSince = performance.now();
    if (attempt === this.#upgrade) {
      this.express.close();
      this.#current!.socket.end();
      this.#current = attempt;
      this.#upgrade = null;
      this.#isRecycling = false;
      return;
    }
    this.#failures = 0;
    this.#failuresSinceHeard = 0;
    this.#failuresWhileRunning = 0;
    this.isUp = true;
    this.#isReportedUp = true;
    this.#options.changed(true);
  }

  #closed(attempt: Attempt): void {
    if (attempt !== this.#current && attempt !== this.#upgrade) return;
    this.refusal = attempt.refusal;
    this.#isSecretRequiredThere = attempt.answer?.secret?.isRequired ?? false;
    if (attempt.refusal !== null) {
      this.#prefersTls = this.#options.tls !== null && attempt.refusal.code === 'TLS_REQUIRED';
    }
    if (attempt === this.#current) this.#lost();
    else {
      this.#upgrade = null;
      this.#upgradeAfter = performance.now() + UPGRADE_AGAIN_MS;
    }
  }

  /** A peer that has refused this node is there, and each further attempt may cost a handshake. */
  #backoffMsMax(): number {
    const isCheap = this.refusal === null && isLoopback(this.endpoint.host);
    return isCheap ? LOOPBACK_BACKOFF_MS_MAX : BACKOFF_MS_MAX;
  }

  #lost(): void {
    const isUnanswered = this.answer === null;
    const hasLasted = this.isUp && performance.now() - this.#upSince >= BACKOFF_MS_MAX;
    this.#dropUpgrade();
    this.express.close();
    this.#current = null;
    this.#unansweredSince = null;
    if (!this.isUp && ++this.#failuresSinceHeard * this.#backoffMsMax() >= GONE_AFTER_MS)
      this.#failuresWhileRunning = 0;
    this.isUp = false;
    this.answer = null;
    if (this.#isRecycling) {
      this.#isRecycling = false;
      this.dial();
      return;
    }
    this.hasFailed = true;
    if (this.#isReportedUp) this.#options.changed(false);
    this.#isReportedUp = false;
    if (this.#isClosed) return;
    if (!isUnanswered && hasLasted) this.dial();
    else
      this.#redial = setTimeout(
        () => this.dial(),
        backoffMs(this.#failures++, this.#backoffMsMax()),
      );
    if (!isUnanswered || !this.#wasAnswered || this.refusal !== null || this.seemsGone) return;
    this.seemsGone = true;
    this.#options.vanished();
  }
}

/** How long after a node's start its running peers have dialled it, if it listens on `host`. */
export const dialledWithinMs = (host: string): number =>
  (isLoopback(host) ? LOOPBACK_BACKOFF_MS_MAX : BACKOFF_MS_MAX) + DIAL_MARGIN_MS;

/** Doubles up to the bound; between half of it and all of it, so that nodes do not dial in step. */
function backoffMs(failures: number, msMax: number): number {
  const span = Math.min(msMax, BACKOFF_MS_MIN * 2 ** Math.min(failures, 16));
  return span * (0.5 + Math.random() / 2);
}
