/**
 * The keys that sign tokens (ADR 0066). They are only in memory, so no disk or backup has them.
 *
 * 1. A node draws a key at its first login, and sends it to the members. It signs with that key for
 *    one lifetime of a token, and all nodes accept it for a second one.
 * 2. A node that meets an unknown key asks the members for all that they know. The call waits for
 *    that, so a restart of some nodes ends no token.
 */

import { getU64, isSafeU64, putHex, putU32, putU64, toHex } from '../../base/bytes.ts';
import { CHANNEL, type PeerFrameView } from '../../core/protocol/peer-frame.ts';
import { CATALOG_GROUP, type Member } from '../../core/types.ts';
import { otherMembers } from '../common.ts';
import type { EtcdView } from './view.ts';

export const TOKEN_LIFETIME_MS = 12 * 3_600_000;
const KEYS_MAX = 256;
const UNKNOWN_MAX = 1024;
const ASK_EVERY_MS = 200;
const WAIT_MS = 1000;
/** After this time, an unknown key is asked for again. */
const GIVEN_UP_MS = 10_000;

const TYPE = { ASK: 1, KEYS: 2 } as const;
const SECRET_AT = 8;
const ENDS_AT = 40;
const KEY_BYTES = 48;

export interface TokenKey {
  /** The id and the secret are both in hexadecimal. */
  readonly id: string;
  readonly secret: string;
  readonly endsAt: number;
}

export class TokenKeys {
  readonly #byId = new Map<string, TokenKey>();
  #own: TokenKey | null = null;
  /** When each unknown key was first asked for, oldest first (rule 2). */
  readonly #unknown = new Map<string, number>();
  #askedAt = Number.NEGATIVE_INFINITY;

  /** Returns the key that this node signs with. It draws and shares a new one when that is due (rule 1). */
  own(node: EtcdView): TokenKey {
    const wall = Math.floor(node.wall);
    if (this.#own !== null && wall + TOKEN_LIFETIME_MS <= this.#own.endsAt) return this.#own;
    const bytes = new Uint8Array(KEY_BYTES);
    for (let at = 0; at < ENDS_AT; at += 4) putU32(bytes, at, node.ports.entropy.word());
    putU64(bytes, ENDS_AT, wall + 2 * TOKEN_LIFETIME_MS);
    this.#own = this.#keep(bytes, 0);
    for (const member of otherMembers(node)) send(node, member, TYPE.KEYS, [bytes]);
    return this.#own;
  }

  /**
   * Finds a key, and asks the members for an unknown one (rule 2). Returns null if no node has the
   * key, or it has expired.
   */
  find(node: EtcdView, id: string): TokenKey | 'wait' | null {
    const key = id === this.#own?.id ? this.#own : this.#byId.get(id);
    if (key !== undefined) return node.wall < key.endsAt ? key : null;
    const { now } = node;
    const unknown = this.#unknown;
    if (now - (unknown.get(id) ?? now) > GIVEN_UP_MS) unknown.delete(id);
    unknown.getOrInsert(id, now);
    if (unknown.size > UNKNOWN_MAX) unknown.delete(unknown.keys().next().value!);
    const others = otherMembers(node);
    if (others.length === 0 || now - unknown.get(id)! >= WAIT_MS) return null;
    if (now - this.#askedAt >= ASK_EVERY_MS) {
      this.#askedAt = now;
      for (const member of others) send(node, member, TYPE.ASK, []);
    }
    return 'wait';
  }

  receive(node: EtcdView, { type, bytes, bodyAt, bodyBytes }: PeerFrameView, from: Member): void {
    if (type === TYPE.ASK) {
      const keys = [...this.#byId.values()].filter(({ endsAt }) => node.wall < endsAt);
      if (keys.length > 0) send(node, from, TYPE.KEYS, keys.map(encodeKey));
    } else if (
      type === TYPE.KEYS &&
      bodyBytes % KEY_BYTES === 0 &&
      bodyBytes <= KEYS_MAX * KEY_BYTES
    ) {
      for (let at = bodyAt; at < bodyAt + bodyBytes; at += KEY_BYTES) {
        if (isSafeU64(bytes, at + ENDS_AT)) this.#keep(bytes, at);
      }
    } else node.counters.badFrames++;
  }

  /** A full table drops the key that ends first. */
  #keep(bytes: Uint8Array, at: number): TokenKey {
    const key = {
      id: toHex(bytes.subarray(at, at + SECRET_AT)),
      secret: toHex(bytes.subarray(at + SECRET_AT, at + ENDS_AT)),
      endsAt: getU64(bytes, at + ENDS_AT),
    };
    if (this.#byId.set(key.id, key).size > KEYS_MAX) {
      const all = [...this.#byId.values()];
      this.#byId.delete(all.reduce((one, other) => (other.endsAt < one.endsAt ? other : one)).id);
    }
    return key;
  }
}

function encodeKey({ id, secret, endsAt }: TokenKey): Uint8Array {
  const bytes = new Uint8Array(KEY_BYTES);
  putHex(bytes, 0, id + secret);
  putU64(bytes, ENDS_AT, endsAt);
  return bytes;
}

function send(node: EtcdView, to: Member, type: number, parts: readonly Uint8Array[]): void {
  node.peers!.send(to, { channel: CHANNEL.TOKEN_KEYS, type, group: CATALOG_GROUP }, parts);
}
