/**
 * One connection of a link: it dials, checks the peer's certificate, greets and reads the answers.
 *
 * A TLS connection is ready only at its first answer, because the peer may still refuse our
 * certificate after the handshake. A plain one is ready at once: the first release never answers.
 * If either end requires the secret, a plain connection is ready only once both have proved it.
 * Until then it stays open for the answers, which say what is wrong.
 */

import type { ErrorCode, Failure } from '../../base/errors.ts';
import { NOBODY, type NodeId } from '../../base/units.ts';
import { addressText } from '../../client/address.ts';
import type { Admitted, Handshake, NodeTls } from '../tls/node-tls.ts';
import type { PeerEndpoint } from './endpoints.ts';
import { AnswerReader, type GreetingAnswer } from './greeting-answer.ts';
import type { DialLink, LinkSocket } from './link.ts';
import { CallerProof } from './proof.ts';
import { type PeerSecret, secretNeeded } from './secret.ts';

const READY_WITHIN_MS = 3000;

export interface Proving {
  readonly self: NodeId;
  readonly secret: PeerSecret;
  /** A plain connection to `peer` has brought a key for gossip. Null: this one brings none. */
  readonly keyed: ((peer: NodeId, gossipKey: Uint8Array) => void) | null;
}

export interface AttemptOptions {
  readonly endpoint: PeerEndpoint;
  /** Sent first on every connection. */
  readonly greeting: Uint8Array;
  readonly dial: DialLink;
  readonly tls: NodeTls | null;
  /** Null: the connection carries no frames of the node, and proves nothing. */
  readonly proving: Proving | null;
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
  #isAbandoned = false;
  readonly proof: CallerProof | null;
  isReady = false;
  /** The newest answer. */
  answer: GreetingAnswer | null = null;
  address: string | null = null;
  /** Why one side has refused the other. */
  refusal: Failure | null = null;

  constructor(options: AttemptOptions, kind: AttemptKind, events: AttemptEvents) {
    this.kind = kind;
    this.#options = options;
    this.#events = events;
    this.proof = options.proving && new CallerProof(options.proving.secret);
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

  /** This node has got another secret, or has begun or ceased to require it. */
  secretChanged(): void {
    if (this.#isAbandoned) return;
    if (this.answer !== null) this.#judge(this.answer);
    else if (this.isReady && this.#isSecretRequired) this.abandon();
  }

  get #isSecretRequired(): boolean {
    return this.#options.proving?.secret.isRequired === true;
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
    if (this.kind === 'plain' && !this.#isSecretRequired) this.#becomeReady();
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
    this.answer = answer;
    this.#judge(answer);
  }

  #judge(answer: GreetingAnswer): void {
    const isAllowed = this.#prove(answer);
    // An acceptor drops frames only until it has read the proof, so a ready connection may stay.
    const mayStay = this.proof?.state === 'sent' && !this.#isSecretRequired;
    if (isAllowed && !this.isReady) this.#becomeReady();
    if (!isAllowed && this.isReady && !mayStay) this.abandon();
    else this.#events.answered(this, answer);
  }

  /** Takes the next step of the proof. Returns whether the connection may carry frames. */
  #prove({ from, secret: offer }: GreetingAnswer): boolean {
    const { proving, endpoint } = this.#options;
    const { proof } = this;
    if (proving === null || proof === null) return true;
    // A stranger at this address could pass on a proof that was made for another node.
    const isExpected = endpoint.id === NOBODY || endpoint.id === from.node;
    const before = proof.state;
    const ends = { caller: proving.self, acceptor: from.node };
    const frame = proof.step(ends, isExpected ? offer : null);
    if (frame !== null) this.socket.write(frame);
    const isProved = proof.state === 'proved';
    const isTls = this.kind === 'tls';
    if (isProved && before !== 'proved' && !isTls) proving.keyed?.(from.node, proof.gossipKey);
    const isAllowed = isProved || isTls || !(proving.secret.isRequired || offer?.isRequired);
    this.refusal = isAllowed || !isExpected ? null : this.#explain(proving.secret, from.node);
    return isAllowed;
  }

  /** Null: the proof or the first request for the secret is under way. */
  #explain({ value, problem, isRequired }: PeerSecret, peer: NodeId): Failure | null {
    const { state } = this.proof!;
    if (state === 'sent') return null;
    const other = `node ${peer} at ${addressText(this.#options.endpoint)}`;
    if (state === 'wrong' && isRequired) {
      return secretNeeded(
        `${other} has another secret than this node. If both belong to this cluster, delete ` +
          "the file peer-secret of the one that is cut off, and restart it with an admin's login",
      );
    }
    if (value !== null && state === 'none') {
      return secretNeeded(
        `${other} lacks the peers' secret, so it gets no data. Its own log says what it needs`,
      );
    }
    if (problem !== null) return secretNeeded(problem);
    if (this.answer!.secret?.hasSecret === true) return null;
    return secretNeeded(
      `neither this node nor ${other} has the peers' secret. Start a member that has it, or ` +
        'follow docs/operate/security.md#replace-the-peers-secret',
    );
  }

  #becomeReady(): void {
    clearTimeout(this.#timer);
    this.isReady = true;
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
