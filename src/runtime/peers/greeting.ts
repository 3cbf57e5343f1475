/**
 * Tells a peer from a client by the first bytes of an accepted connection.
 *
 * A peer's first frame is a HELLO of role PEER (core/protocol/hello.ts). Anything else, including a
 * peer's HELLO of an unsupported version, counts as a client, and the node replies to it.
 */
import { getU32BE } from '../../base/bytes.ts';
import type { NodeId } from '../../base/units.ts';
import { writeHello } from '../../core/protocol/client.ts';
import { FrameWriter } from '../../core/protocol/frame-writer.ts';
import { readHello } from '../../core/protocol/hello.ts';
import { PEER_VERSION } from '../../core/protocol/peer-frame.ts';
import {
  FRAME_HEADER_BYTES,
  FRAME_MAGIC,
  HELLO_BYTES_MAX,
  REQUEST,
  ROLE,
} from '../../core/protocol/wire.ts';

/** The feature bit in the HELLO of an express link. native/net/delimiter.cc reads it too. */
const FEATURE_EXPRESS = 1;

export interface PeerGreeting {
  readonly kind: 'peer';
  readonly node: NodeId;
  readonly isExpress: boolean;
  /** Frames follow after this many bytes. */
  readonly bytes: number;
}

export type Greeting =
  /** More bytes are needed. */
  { readonly kind: 'more' } | { readonly kind: 'client' } | PeerGreeting;

const MORE: Greeting = { kind: 'more' };
const CLIENT: Greeting = { kind: 'client' };

/** The most bytes that are ever inspected or buffered. */
export const GREETING_BYTES_MAX = FRAME_HEADER_BYTES + HELLO_BYTES_MAX;

export function readGreeting(bytes: Uint8Array): Greeting {
  if (!mayBeHello(bytes)) return CLIENT;
  if (bytes.length <= FRAME_HEADER_BYTES) return MORE;
  const payloadBytes = getU32BE(bytes, 8);
  if (payloadBytes > HELLO_BYTES_MAX || bytes[FRAME_HEADER_BYTES] !== ROLE.PEER) return CLIENT;
  const size = FRAME_HEADER_BYTES + payloadBytes;
  if (bytes.length < size) return MORE;
  const hello = readHello(bytes, FRAME_HEADER_BYTES, payloadBytes);
  if (typeof hello === 'string' || hello.role !== ROLE.PEER) return CLIENT;
  const isExpress = (hello.features & FEATURE_EXPRESS) !== 0;
  return { kind: 'peer', node: hello.node as NodeId, isExpress, bytes: size };
}

/** Whether the bytes so far can start a HELLO with a payload. */
function mayBeHello(bytes: Uint8Array): boolean {
  const known = Math.min(4, bytes.length);
  for (let at = 0; at < known; at++) {
    if (bytes[at] !== ((FRAME_MAGIC >>> (24 - at * 8)) & 0xff)) return false;
  }
  if (bytes.length > 4 && bytes[4] !== REQUEST.HELLO) return false;
  return bytes.length < FRAME_HEADER_BYTES || getU32BE(bytes, 8) > 0;
}

/** The first bytes that a dialling node sends. Its later frames carry cluster and store ids. */
export function peerGreeting(self: NodeId, isExpress = false): Uint8Array {
  const writer = new FrameWriter(self);
  writeHello(writer, 0, {
    role: ROLE.PEER,
    versionMin: PEER_VERSION,
    versionMax: PEER_VERSION,
    features: isExpress ? FEATURE_EXPRESS : 0,
    node: self,
    cluster: new Uint8Array(16),
    store: new Uint8Array(16),
  });
  return writer.take();
}
