/**
 * Signs and checks gossip datagrams. docs/internals/protocol/peers.md#gossip has the layout.
 *
 * 1. Every TLS connection between two nodes brings a new random key, which the accepting node sends
 *    in its answer. It serves both directions, so one connection is enough after a restart.
 * 2. Keys live only in memory. So no datagram of an earlier run is valid.
 * 3. A node signs with the key that it last got, or last saw the peer use.
 * 4. Each counter is accepted once. Datagrams may overtake each other within a window.
 * 5. A plain connection brings a key with its proof of the peers' secret. Such a key signs only while
 *    that secret is required.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import type { RefusalLog } from './refusal-log.ts';

export const GOSSIP_KEY_BYTES = 32;
/** An unsigned datagram starts with its version, 2. */
const SIGNED = 0xa9;
const HEAD_BYTES = 16;
const MAC_BYTES = 32;
/** The id in the first record of the datagram inside. */
const SENDER_AT = HEAD_BYTES + 32;
const KEYS_PER_PEER_MAX = 8;
const WINDOW = 64;
/** After a restart, peers sign with the keys of the last run until they have connected. */
const OLD_KEYS_FOR_MS = 3000;

interface Key {
  readonly secret: Uint8Array;
  /** False once the peer's certificate is revoked, or its authority has gone. */
  readonly isTrusted: () => boolean;
  readonly isOfTls: boolean;
  sent: number;
  highest: number;
  /** The counter last accepted in each place of the window. */
  readonly seen: number[];
}

export class GossipKeys {
  /** The datagrams of these nodes are dropped. The links that tell them of their removal bring keys. */
  removed: readonly number[] = [];
  isSecretRequired = false;
  readonly #self: number;
  readonly #isTlsRequired: boolean;
  /** Null: the node has no TLS, and drops datagrams without a word. */
  readonly #refusals: RefusalLog | null;
  readonly #startedAt = performance.now();
  /** Newest first. */
  readonly #keys = new Map<number, Key[]>();
  readonly #signing = new Map<number, Key>();

  constructor(self: number, isTlsRequired: boolean, refusals: RefusalLog | null) {
    this.#self = self;
    this.#isTlsRequired = isTlsRequired;
    this.#refusals = refusals;
  }

  get #isRequired(): boolean {
    return this.#isTlsRequired || this.isSecretRequired;
  }

  add(peer: number, secret: Uint8Array, isTrusted: () => boolean, isOfTls = true): void {
    const known = this.#keys.get(peer) ?? [];
    if (known.some((key) => timingSafeEqual(key.secret, secret))) return;
    const seen = new Array(WINDOW).fill(0);
    const key = { secret, isTrusted, isOfTls, sent: 0, highest: 0, seen };
    this.#keys.set(peer, [key, ...known].slice(0, KEYS_PER_PEER_MAX));
    this.#signing.set(peer, key);
  }

  /** The peer has called without TLS. It has restarted, and may no longer read signatures. */
  stopSigning(peer: number): void {
    this.#signing.delete(peer);
  }

  /** The peer is no member any more. */
  forget(peer: number): void {
    this.#keys.delete(peer);
    this.#signing.delete(peer);
  }

  dropUntrusted(): void {
    for (const [peer, keys] of this.#keys) {
      const left = keys.filter((key) => key.isTrusted());
      this.#keys.set(peer, left);
      if (!left.includes(this.#signing.get(peer)!)) this.#signing.delete(peer);
    }
  }

  /** The bytes to send; null: none, because there is no key yet. */
  seal(peer: number, datagram: Uint8Array): Uint8Array | null {
    const key = this.#signing.get(peer);
    if (key === undefined) return this.#isRequired ? null : datagram;
    if (!key.isOfTls && !this.isSecretRequired) return datagram;
    const bytes = Buffer.alloc(HEAD_BYTES + datagram.length + MAC_BYTES);
    bytes[0] = SIGNED;
    bytes.writeUInt16LE(this.#self, 2);
    bytes.writeUInt16LE(peer, 4);
    bytes.writeUIntLE(++key.sent, 8, 6);
    bytes.set(datagram, HEAD_BYTES);
    bytes.set(macOf(key, bytes), bytes.length - MAC_BYTES);
    return bytes;
  }

  /** The datagram for the node; null: it was refused. */
  open(received: Uint8Array): Uint8Array | null {
    if (received[0] !== SIGNED) {
      if (!this.#isRequired) return received;
      this.#refusals?.add('datagram-unsigned', 'refused a gossip datagram: it is not signed', null);
      return null;
    }
    const bytes = Buffer.from(received.buffer, received.byteOffset, received.length);
    const key = this.#keyOf(bytes);
    if (key === null) return null;
    const peer = bytes.readUInt16LE(2);
    const counter = bytes.readUIntLE(8, 6);
    if (counter <= key.highest - WINDOW || key.seen[counter % WINDOW] === counter) {
      const message = `refused a gossip datagram of node ${peer}: it is a replay`;
      this.#refusals?.add('datagram-replayed', message, null);
      return null;
    }
    key.seen[counter % WINDOW] = counter;
    key.highest = Math.max(key.highest, counter);
    this.#signing.set(peer, key);
    return received.slice(HEAD_BYTES, -MAC_BYTES);
  }

  #keyOf(bytes: Buffer): Key | null {
    const isWhole = bytes.length >= SENDER_AT + 2 + MAC_BYTES;
    const peer = isWhole ? bytes.readUInt16LE(2) : 0;
    if (this.removed.includes(peer)) return null;
    const keys = this.#keys.get(peer);
    if (keys === undefined && performance.now() - this.#startedAt < OLD_KEYS_FOR_MS) return null;
    const isForUs =
      isWhole && bytes.readUInt16LE(4) === this.#self && bytes.readUInt16LE(SENDER_AT) === peer;
    const mac = bytes.subarray(-MAC_BYTES);
    const key = isForUs ? keys?.find((one) => timingSafeEqual(macOf(one, bytes), mac)) : undefined;
    if (key !== undefined) return key;
    const message = 'refused a gossip datagram: its signature fits no key of its sender';
    this.#refusals?.add('datagram-invalid', message, null);
    return null;
  }
}

const macOf = ({ secret }: Key, bytes: Uint8Array): Buffer =>
  createHmac('sha256', secret).update(bytes.subarray(0, -MAC_BYTES)).digest();
