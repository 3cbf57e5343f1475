/** Recognizes a peer that needs TLS at a node without certificates, which takes it for a client. */
import { PEER_SERVER_NAME, TLS_FIRST_BYTE } from '../tls/node-tls.ts';

/** A ClientHello is shorter than this, and has the server name in plain text. */
const HELLO_BYTES_MAX = 16_384;
const TLS_MAJOR_VERSION = 3;

export function isPeerHandshake(bytes: Uint8Array): boolean {
  if (bytes[0] !== TLS_FIRST_BYTE || bytes[1] !== TLS_MAJOR_VERSION) return false;
  const length = Math.min(bytes.length, HELLO_BYTES_MAX);
  return Buffer.from(bytes.buffer, bytes.byteOffset, length).includes(PEER_SERVER_NAME);
}
