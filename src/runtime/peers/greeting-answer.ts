/**
 * The answer to a peer's greeting: which node accepted it, and what it knows of the caller.
 * docs/internals/formats/peer-frame.md has the layout. Answers serve diagnosis, keep-alive, TLS
 * and the peers' secret, never Raft.
 * A node that refuses the caller sends a FAILURE frame of the client protocol instead.
 */
import { concatBytes, getU16BE, getU32BE, putU16BE, putU32BE, toHex } from '../../base/bytes.ts';
import { type Failure, isErrorCode } from '../../base/errors.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/text.ts';
import type { NodeId } from '../../base/units.ts';
import { FRAME_HEADER_BYTES, FRAME_MAGIC, REPLY } from '../../core/protocol/wire.ts';
import { GOSSIP_KEY_BYTES } from '../tls/gossip-keys.ts';
import { NONCE_BYTES } from './proof-frame.ts';

const MAGIC = 0xa9414e53;
const FIXED_BYTES = 22;
const ANSWER_BYTES_MAX = 1024;
const DIGEST_BYTES = 32;
const CLUSTER_BYTES = 16;
const TICKET_AT = 2 + NONCE_BYTES;
const TOKEN_AT = TICKET_AT + DIGEST_BYTES;
const OFFER_BYTES = TOKEN_AT + DIGEST_BYTES;
const ADDRESS_BYTES_MAX =
  ANSWER_BYTES_MAX - FIXED_BYTES - GOSSIP_KEY_BYTES - DIGEST_BYTES - CLUSTER_BYTES - OFFER_BYTES;
const FLAG_UNREACHABLE = 1;
const TLS_FLAGS = { off: 0, allow: 2, require: 2 | 4 } as const;
const FLAG_GOSSIP_KEY = 8;
const FLAG_EXPRESS = 16;
const FLAG_KEY_DIGEST = 32;
const FLAG_CLUSTER = 64;
const FLAG_OFFER = 128;
const VERDICTS = ['none', 'proved', 'wrong', 'given'] as const;
/** Where a FAILURE frame has its code. */
const CODE_AT = FRAME_HEADER_BYTES + 12;

export interface Instance {
  readonly node: NodeId;
  /** Random at each start, never 0: it tells two processes with one id apart. */
  readonly nonce: number;
}

/** The acceptor's part in the proof of the secret (proof.ts). */
export interface SecretOffer {
  readonly hasSecret: boolean;
  readonly isRequired: boolean;
  /** What the sender says to the caller's last proof. `given` answers a request for the secret. */
  readonly verdict: (typeof VERDICTS)[number];
  readonly challenge: Uint8Array;
  /** The SHA-256 of the sender's ticket (secret.ts). */
  readonly ticketDigest: Uint8Array;
  /** With `proved` the sender's HMAC, with `given` the secret, and otherwise zeros. */
  readonly token: Uint8Array;
}

export interface GreetingAnswer {
  readonly from: Instance;
  /** The caller's address in the sender's `--peers`; null: the caller is not listed. */
  readonly address: string | null;
  /** The sender hears the caller, but its own connections to `address` fail. */
  readonly isUnreachable: boolean;
  /** The node that answers the sender at `address`; null: none. */
  readonly reached: Instance | null;
  /** What the sender asks of its peers. */
  readonly tls: keyof typeof TLS_FLAGS;
  /** The sender accepts an express link. */
  readonly offersExpress: boolean;
  /** Only over TLS. */
  readonly gossipKey: Uint8Array | null;
  /** The key digest of the sender's current certificate, which may be newer than the handshake. */
  readonly keyDigest: string | null;
  /** The id of the sender's cluster. Null: it has none yet, or is an older version. */
  readonly cluster: string | null;
  /** Null: the sender is an older version. */
  readonly secret: SecretOffer | null;
}

export function encodeAnswer(answer: GreetingAnswer): Uint8Array {
  const address = encodeUtf8(answer.address ?? '').subarray(0, ADDRESS_BYTES_MAX);
  const { gossipKey } = answer;
  const ids = Buffer.from(`${answer.keyDigest ?? ''}${answer.cluster ?? ''}`, 'hex');
  const tail = answer.secret === null ? ids : concatBytes([ids, encodeOffer(answer.secret)]);
  const tailAt = FIXED_BYTES + address.length + (gossipKey?.length ?? 0);
  const bytes = new Uint8Array(tailAt + tail.length);
  bytes.set(tail, tailAt);
  const flags =
    TLS_FLAGS[answer.tls] |
    (gossipKey === null ? 0 : FLAG_GOSSIP_KEY) |
    (answer.keyDigest === null ? 0 : FLAG_KEY_DIGEST) |
    (answer.cluster === null ? 0 : FLAG_CLUSTER) |
    (answer.secret === null ? 0 : FLAG_OFFER) |
    (answer.offersExpress ? FLAG_EXPRESS : 0);
  putU32BE(bytes, 0, MAGIC);
  putU16BE(bytes, 4, bytes.length);
  putU16BE(bytes, 6, flags | (answer.isUnreachable ? FLAG_UNREACHABLE : 0));
  putInstance(bytes, 8, answer.from);
  if (answer.reached !== null) putInstance(bytes, 14, answer.reached);
  putU16BE(bytes, 20, address.length);
  bytes.set(address, FIXED_BYTES);
  if (gossipKey !== null) bytes.set(gossipKey, FIXED_BYTES + address.length);
  return bytes;
}

/** Reads the answers of one connection. After bytes that are no answer it ignores the rest. */
export class AnswerReader {
  #unread: Uint8Array | null = new Uint8Array(0);
  /** The peer has refused the greeting. */
  refusal: Failure | null = null;

  /** The newest answer that `chunk` completes, or null. */
  push(chunk: Uint8Array): GreetingAnswer | null {
    if (this.#unread === null) return null;
    let bytes = concatBytes([this.#unread, chunk]);
    let newest: GreetingAnswer | null = null;
    while (bytes.length >= FIXED_BYTES) {
      if (isFailureFrame(bytes)) {
        if (bytes.length < FRAME_HEADER_BYTES + getU32BE(bytes, 8)) break;
        this.refusal = decodeRefusal(bytes);
      }
      const size = getU16BE(bytes, 4);
      const keyBytes = getU16BE(bytes, 6) & FLAG_GOSSIP_KEY ? GOSSIP_KEY_BYTES : 0;
      const digestBytes = getU16BE(bytes, 6) & FLAG_KEY_DIGEST ? DIGEST_BYTES : 0;
      const clusterBytes = getU16BE(bytes, 6) & FLAG_CLUSTER ? CLUSTER_BYTES : 0;
      const offerBytes = getU16BE(bytes, 6) & FLAG_OFFER ? OFFER_BYTES : 0;
      const tailBytes = keyBytes + digestBytes + clusterBytes + offerBytes;
      const used = FIXED_BYTES + getU16BE(bytes, 20) + tailBytes;
      if (getU32BE(bytes, 0) !== MAGIC || size < used || size > ANSWER_BYTES_MAX) {
        this.#unread = null;
        return newest;
      }
      if (bytes.length < size) break;
      newest = decodeAnswer(bytes.subarray(0, used));
      bytes = bytes.subarray(size);
    }
    this.#unread = bytes.slice();
    return newest;
  }
}

function decodeAnswer(bytes: Uint8Array): GreetingAnswer {
  const reached = getInstance(bytes, 14);
  const flags = getU16BE(bytes, 6);
  const keyAt = FIXED_BYTES + getU16BE(bytes, 20);
  // The address ends up in log lines.
  const address = decodeUtf8(bytes.subarray(FIXED_BYTES, keyAt)).replace(/[^!-~]/g, '?');
  const has = (wanted: number): boolean => (flags & wanted) === wanted;
  const offerAt = bytes.length - (has(FLAG_OFFER) ? OFFER_BYTES : 0);
  const clusterAt = offerAt - (has(FLAG_CLUSTER) ? CLUSTER_BYTES : 0);
  return {
    from: getInstance(bytes, 8),
    address: address === '' ? null : address,
    isUnreachable: has(FLAG_UNREACHABLE),
    reached: reached.nonce === 0 ? null : reached,
    tls: (['require', 'allow'] as const).find((mode) => has(TLS_FLAGS[mode])) ?? 'off',
    offersExpress: has(FLAG_EXPRESS),
    gossipKey: has(FLAG_GOSSIP_KEY) ? bytes.slice(keyAt, keyAt + GOSSIP_KEY_BYTES) : null,
    keyDigest: has(FLAG_KEY_DIGEST)
      ? toHex(bytes.subarray(clusterAt - DIGEST_BYTES, clusterAt))
      : null,
    cluster: has(FLAG_CLUSTER) ? toHex(bytes.subarray(clusterAt, offerAt)) : null,
    secret: has(FLAG_OFFER) ? decodeOffer(bytes.slice(offerAt)) : null,
  };
}

function encodeOffer(offer: SecretOffer): Uint8Array {
  const flags = (offer.hasSecret ? 1 : 0) | (offer.isRequired ? 2 : 0);
  const head = Uint8Array.of(flags, VERDICTS.indexOf(offer.verdict));
  return concatBytes([head, offer.challenge, offer.ticketDigest, offer.token]);
}

function decodeOffer(bytes: Uint8Array): SecretOffer {
  return {
    hasSecret: (bytes[0]! & 1) !== 0,
    isRequired: (bytes[0]! & 2) !== 0,
    verdict: VERDICTS[bytes[1]!] ?? 'none',
    challenge: bytes.subarray(2, TICKET_AT),
    ticketDigest: bytes.subarray(TICKET_AT, TOKEN_AT),
    token: bytes.subarray(TOKEN_AT),
  };
}

const isFailureFrame = (bytes: Uint8Array): boolean =>
  getU32BE(bytes, 0) === FRAME_MAGIC &&
  bytes[4] === REPLY.FAILURE &&
  getU32BE(bytes, 8) <= ANSWER_BYTES_MAX;

/** Null: the refusal is about neither TLS nor the secret. */
function decodeRefusal(frame: Uint8Array): Failure | null {
  if (frame.length < CODE_AT) return null;
  const codeEnd = CODE_AT + getU32BE(frame, CODE_AT - 4);
  const code = decodeUtf8(frame.subarray(CODE_AT, codeEnd));
  if (!isErrorCode(code) || !/^(TLS|PEER_SECRET)_/.test(code)) return null;
  const detail = frame.subarray(codeEnd + 4, FRAME_HEADER_BYTES + getU32BE(frame, 8));
  return { code, detail: decodeUtf8(detail).replace(/[^ -~]/g, '?') };
}

function putInstance(bytes: Uint8Array, at: number, { node, nonce }: Instance): void {
  putU16BE(bytes, at, node);
  putU32BE(bytes, at + 2, nonce);
}

function getInstance(bytes: Uint8Array, at: number): Instance {
  return { node: getU16BE(bytes, at) as NodeId, nonce: getU32BE(bytes, at + 2) };
}
