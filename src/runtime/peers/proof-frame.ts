/**
 * The frames with which a caller proves the secret, or asks for it. They never reach the node. They
 * begin as peer frames do, because the native poller splits a peer's bytes by that header.
 */
import { align8, concatBytes, getU16, putU16, putU32 } from '../../base/bytes.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/text.ts';
import { PEER_HEADER_BYTES, PEER_MAGIC, PEER_VERSION } from '../../core/protocol/peer-frame.ts';
import { SECRET_BYTES, type SecretRequest } from './secret.ts';

export const KIND_AT = 5;
export const PROOF_KIND = 2;
export const REQUEST_KIND = 3;
export const NONCE_BYTES = 16;
const MAC_BYTES = 32;
const USER_AT = SECRET_BYTES + 4;

export interface Proof {
  readonly nonce: Uint8Array;
  readonly mac: Uint8Array;
}

function frameOf(kind: number, parts: Uint8Array[]): Uint8Array {
  const body = concatBytes(parts);
  const frame = new Uint8Array(PEER_HEADER_BYTES + align8(body.length));
  putU32(frame, 0, PEER_MAGIC);
  frame[4] = PEER_VERSION;
  frame[KIND_AT] = kind;
  putU32(frame, 8, frame.length);
  frame.set(body, PEER_HEADER_BYTES);
  return frame;
}

export const proofFrame = ({ nonce, mac }: Proof): Uint8Array => frameOf(PROOF_KIND, [nonce, mac]);

export function readProof(frame: Uint8Array): Proof | null {
  const body = frame.subarray(PEER_HEADER_BYTES);
  if (body.length !== NONCE_BYTES + MAC_BYTES) return null;
  return { nonce: body.subarray(0, NONCE_BYTES), mac: body.subarray(NONCE_BYTES) };
}

export function requestFrame({ ticket, user, password }: SecretRequest): Uint8Array {
  const name = encodeUtf8(user);
  const lengths = new Uint8Array(4);
  putU16(lengths, 0, name.length);
  putU16(lengths, 2, password.length);
  return frameOf(REQUEST_KIND, [ticket, lengths, name, password]);
}

export function readRequest(frame: Uint8Array): SecretRequest | null {
  const body = frame.subarray(PEER_HEADER_BYTES);
  if (body.length < USER_AT) return null;
  const passwordAt = USER_AT + getU16(body, SECRET_BYTES);
  const end = passwordAt + getU16(body, SECRET_BYTES + 2);
  if (end > body.length) return null;
  return {
    ticket: body.slice(0, SECRET_BYTES),
    user: decodeUtf8(body.subarray(USER_AT, passwordAt)),
    password: body.slice(passwordAt, end),
  };
}
