/**
 * A leader's advertised client address, as the body of a PROGRESS message (codec.ts):
 *
 *   0 u64 zero · 8 u64 term · 16 zeros · 32 u32 address bytes · 36 u32 zero · 40 `host:port` in ASCII
 *
 * No stream has the nonce 0, so a node of an older version ignores the message. It would count a new
 * message type as a bad frame.
 */
import { asciiBytes, decodeUtf8 } from '../../base/text.ts';
import { encodeRequestHead, REQUEST_HEAD_BYTES } from './codec.ts';

export const LEADER_ADDRESS_NONCE = 0;
/** The longest host name and a port fit. */
const ADDRESS_BYTES_MAX = 264;

export function encodeLeaderAddress(term: number, address: string): Uint8Array[] {
  const head = { nonce: LEADER_ADDRESS_NONCE, term, sequence: 0, lowestUnanswered: 0 };
  return [encodeRequestHead({ ...head, count: address.length }), asciiBytes(address)];
}

/** `length` is the count in the body's head. Null: malformed. */
export function readLeaderAddress(body: Uint8Array, length: number): string | null {
  const end = REQUEST_HEAD_BYTES + length;
  if (length > ADDRESS_BYTES_MAX || end > body.length) return null;
  const address = decodeUtf8(body, REQUEST_HEAD_BYTES, end);
  return /^[!-~]+$/.test(address) ? address : null;
}
