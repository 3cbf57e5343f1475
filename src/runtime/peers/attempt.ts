/**
 * One connection of a link: it dials, checks the peer's certificate, greets and reads the answers.
 *
 * A TLS connection is ready only at its first answer, because the peer may still refuse our
 * certificate after the handshake. A plain one is ready at once: the first release never answers.
 */

import type { ErrorCode, Failure } from '../../base/errors.ts';
import { NOBODY } from '../../base/units.ts';
import { addressText } from '../../client/address.ts';
import type { PeerEndpoint } from '../net/endpoints.ts';
import type { Admitted, Handshake, NodeTls } from '../tls/node-tls.ts';
import { AnswerReader, type GreetingAnswer } from './greeting-answer.ts';
import type { DialLink, LinkSocket } from './link.ts';

const READY_WITHIN_MS = 3000;

export interface AttemptOptions {
  readonly endpoint: PeerEndpoint;
  /** Sent first on every connection. */
  readonly greeting: Uint8Array;
  readonly dial: DialLink;
  readonly tls: NodeTls | null;
  /** Adapts a time limit to the election timeout. */
  readonly stretch: (limitMs: number) => number;
}

/** None fires before the constructor has returned. */
export interface AttemptEvents {
  readonly ready: (attempt: Attempt) => void;
  readonly answered: (attempt: Attempt, answer: GreetingAnswer) => void;
  /** Comes once, last. */
  readonly closed: (attempt: Attempt) => void;
}

/** `answered-plain` waits for an answer as TLS does: the last connection was refused. */
export type AttemptKind = 'plain' | 'answered-plain' | 'tls';

export class Attempt {
  readonly kind: AttemptKind;
  readonly socket: LinkSocket;
  readonly #options: AttemptOptions;
  readonly #events: AttemptEvents;
  readonly #answers = new AnswerReader();
  readonly #timer: NodeJS.Timeout;
  #handshake: Handshake | null = null;
  #admitted: Admitted | null = null;
  #isReady = false;
  #isAbandoned = false;
  address: string | null = null;
  /** Why one side has refused the other. */
  refusal: Failure | null = null;

  constructor(options: AttemptOptions, kind: AttemptKind, events: AttemptEvents) {
    this.kind = kind;
    this.#options = options;
    this.#events = events;
    this.socket = options.dial(
      options.endpoint,
      {
        connected: (address, handshake = null) => this.#connected(address, handshake),
        received: (bytes) => this.#received(bytes),
        failed: (reason) => this.#handshakeFailed(reason),
        closed: () => this.#closed(),
      },
      kind === 'tls',
    );
    this.#timer = setTimeout(() => this.socket.destroy(), options.stretch(READY_WITHIN_MS));
  }

  /** Ends it at once. Only `closed` follows. */
  abandon(): void {
    this.#isAbandoned = true;
    this.socket.destroy();
  }

  #connected(address: string | null, handshake: Handshake | null): void {
    if (this.#isAbandoned) return;
    const { endpoint, greeting, tls } = this.#options;
    const remote = { address: addressText(endpoint), handshake, destroy: () => this.abandon() };
    const admitted = tls?.admitPeer(remote, endpoint.id === NOBODY ? null : endpoint.id) ?? null;
    if (admitted !== null && 'code' in admitted) {
      this.#refuse(admitted.code, admitted.detail);
      return;
    }
    this.#admitted = admitted;
    this.#handshake = handshake;
    this.address = address;
    this.socket.write(greeting);
    if (this.kind === 'plain') this.#becomeReady();
  }

  #received(bytes: Uint8Array): void {
    if (this.#isAbandoned) return;
    const answer = this.#answers.push(bytes);
    const { refusal } = this.#answers;
    if (refusal !== null) this.#refuse(refusal.code, refusal.detail);
    if (answer === null || refusal !== null) return;
    const { endpoint, tls } = this.#options;
    const handshake = this.#handshake;
    if (handshake !== null && answer.gossipKey !== null && answer.from.node === endpoint.id) {
      tls!.gossip.add(endpoint.id, answer.gossipKey, () => tls!.isTrusted(handshake));
    }
    if (!this.#isReady) this.#becomeReady();
    this.#events.answered(this, answer);
  }

  #becomeReady(): void {
    clearTimeout(this.#timer);
    this.#isReady = true;
    this.#events.ready(this);
  }

  #handshakeFailed(reason: string): void {
    if (this.#isAbandoned) return;
    const { endpoint, tls } = this.#options;
    tls?.handshakeFailed(addressText(endpoint), reason);
    const detail = `the handshake failed (${reason}); check that it runs with --tls`;
    this.refusal = { code: 'TLS_FAILED', detail };
  }

  #refuse(code: ErrorCode, detail: string): void {
    this.refusal = { code, detail };
    this.abandon();
  }

  #closed(): void {
    clearTimeout(this.#timer);
    this.#admitted?.closed();
    this.#events.closed(this);
  }
}
