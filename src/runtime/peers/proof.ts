/**
 * The two ends of a connection prove the secret to each other, by challenge and response with HMAC.
 * docs/internals/formats/peer-frame.md#the-peers-secret has the messages.
 *
 *   caller                                      acceptor
 *          ◄── answer: challenge ──────────────
 *          ─── PROOF: nonce, caller's HMAC ───►
 *          ◄── answer: acceptor's HMAC ────────
 *
 * 1. An HMAC covers its purpose, both ids and both random numbers. So it is of no use on another
 *    connection, in the other direction or between other nodes.
 * 2. The caller proves first, so a stranger who calls gets nothing that depends on the secret.
 * 3. Nodes prove whenever both have a secret. So securing a cluster breaks no connection.
 */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { concatBytes } from '../../base/bytes.ts';
import type { NodeId } from '../../base/units.ts';
import type { SecretOffer } from './greeting-answer.ts';
import { NONCE_BYTES, type Proof, proofFrame } from './proof-frame.ts';
import type { PeerSecret } from './secret.ts';

export interface Ends {
  readonly caller: NodeId;
  readonly acceptor: NodeId;
}

/** One run of the proof. */
interface Run extends Ends {
  readonly secret: Uint8Array;
  readonly challenge: Uint8Array;
  readonly nonce: Uint8Array;
}

function macOf(run: Run, purpose: 'caller' | 'acceptor' | 'gossip'): Buffer {
  return createHmac('sha256', run.secret)
    .update(`apex-kv ${purpose} ${run.caller} ${run.acceptor}\n`)
    .update(concatBytes([run.challenge, run.nonce]))
    .digest();
}

/** The end that has dialled. */
export class CallerProof {
  readonly #secret: PeerSecret;
  #run: Run | null = null;
  /** `wrong`: the acceptor has another secret. */
  state: 'none' | 'sent' | 'proved' | 'wrong' = 'none';

  constructor(secret: PeerSecret) {
    this.#secret = secret;
  }

  /** Takes the newest answer. Returns the frame to send, if a new run begins. */
  step(ends: Ends, offer: SecretOffer | null): Uint8Array | null {
    const secret = this.#secret.value;
    const run = this.#run;
    if (secret === null || offer === null || !offer.hasSecret) {
      this.#run = null;
      this.state = 'none';
    } else if (run?.secret !== secret || Buffer.compare(run.challenge, offer.challenge) !== 0) {
      const nonce = randomBytes(NONCE_BYTES);
      this.#run = { ...ends, secret, challenge: offer.challenge, nonce };
      this.state = 'sent';
      return proofFrame({ nonce, mac: macOf(this.#run, 'caller') });
    } else if (this.state !== 'proved' && offer.verdict !== 'none') {
      const isRight = timingSafeEqual(offer.token, macOf(run, 'acceptor'));
      this.state = isRight ? 'proved' : 'wrong';
    }
    return null;
  }

  /** Only in the state `proved`. */
  get gossipKey(): Uint8Array {
    return macOf(this.#run!, 'gossip');
  }
}

const NO_TOKEN = new Uint8Array(32);

/** The end that has accepted. */
export class AcceptorProof {
  readonly #secret: PeerSecret;
  readonly #ends: Ends;
  /** The secret that the challenge and the verdict belong to. */
  #value: Uint8Array | null;
  #challenge = randomBytes(NONCE_BYTES);
  #verdict: SecretOffer['verdict'] = 'none';
  #token: Uint8Array = NO_TOKEN;

  constructor(secret: PeerSecret, ends: Ends) {
    this.#secret = secret;
    this.#ends = ends;
    this.#value = secret.value;
  }

  get isProved(): boolean {
    return this.#verdict === 'proved';
  }

  get offer(): SecretOffer {
    const { value, isRequired, ticketDigest } = this.#secret;
    const own = { challenge: this.#challenge, verdict: this.#verdict, token: this.#token };
    return { hasSecret: value !== null, isRequired, ticketDigest, ...own };
  }

  /** Starts over with a new challenge if this node has got another secret. */
  refresh(): void {
    if (this.#value === this.#secret.value) return;
    this.#value = this.#secret.value;
    this.#challenge = randomBytes(NONCE_BYTES);
    this.#verdict = 'none';
    this.#token = NO_TOKEN;
  }

  /** Returns the connection's gossip key, or null if the proof is wrong. */
  check({ nonce, mac }: Proof): Uint8Array | null {
    if (this.#value === null) return null;
    const run = { ...this.#ends, secret: this.#value, challenge: this.#challenge, nonce };
    const isRight = timingSafeEqual(mac, macOf(run, 'caller'));
    this.#verdict = isRight ? 'proved' : 'wrong';
    this.#token = isRight ? macOf(run, 'acceptor') : NO_TOKEN;
    return isRight ? macOf(run, 'gossip') : null;
  }
}
