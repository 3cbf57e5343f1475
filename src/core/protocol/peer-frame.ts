/**
 * Frames between nodes: many messages of many groups, from one node to one other.
 * docs/internals/formats/peer-frame.md has the picture.
 *
 *   0  u32 magic                      24  16 bytes cluster id
 *   4  u8  version (1)                40  16 bytes store of the sender
 *   5  u8  kind (1: messages)         56  16 bytes store of the receiver, zeros if not known
 *   6  u16 flags                      72  u32 CRC32C of bytes 0…71
 *   8  u32 bytes of the whole frame   76  u32 CRC32C of bytes 80…
 *  12  u32 message count              80  messages, back to back
 *  16  u16 from node
 *  18  u16 to node                    a message:
 *  20  u32 sender's highest level       0 u32 size, this head included, a multiple of 8
 *                                       4 u8 channel · 5 u8 type · 6 u16 zero
 *                                       8 u32 group · 12 u32 zero · 16 body, zero-padded to 8
 *
 * 1. Little-endian, everything 8-byte aligned from the frame's start.
 * 2. Every frame names its sender, store and cluster. The receiver checks it independently of the
 *    connection or simulated link.
 * 3. The count has 32 bits, enough for a frame full of the smallest messages.
 * 4. The reader returns padding with the body, so a body is self-delimiting or a multiple of 8.
 *
 * Bodies are opaque here. The writer does not split frames: call `wouldExceed` before each message.
 */
import { assert } from '../../base/assert.ts';
import { align8, getU16, getU32, putU16, putU32 } from '../../base/bytes.ts';
import { crc32c } from '../../base/crc32c.ts';
import type { ErrorCode } from '../../base/errors.ts';
import { ID_BYTES, IdTexts } from '../../base/id-texts.ts';
import { Arena } from '../arena.ts';
import { FEATURE_LEVEL_MAX } from '../capabilities.ts';
import { ENTRY_BODY_BYTES_MAX } from '../types.ts';

/** On the wire: a9 50 45 52. Shares the client frames' first byte, nothing after it. */
export const PEER_MAGIC = 0x5245_50a9;
export const PEER_VERSION = 1;
export const PEER_KIND = { MESSAGES: 1 } as const;
export const PEER_HEADER_BYTES = 80;
export const MESSAGE_HEAD_BYTES = 16;
/** Fits an entry of the maximum size plus its message headers. */
export const PEER_FRAME_BYTES_MAX = ENTRY_BODY_BYTES_MAX + 64 * 1024;

export const CHANNEL = {
  RAFT: 1,
  SNAPSHOT: 2,
  FORWARD: 3,
  FORMATION: 4,
  HASH: 5,
  REPAIR: 6,
  PUBSUB: 7,
  MEMBERS: 8,
  PLACEMENT: 10,
  FEED: 11,
  DIRECTORY: 12,
  USES: 14,
  TOKEN_KEYS: 15,
  CONFIRM: 16,
  EFFECTS: 17,
} as const;

/** The sender's catalog has users. */
export const HAS_USERS = 1;
/** The frame takes the express link, or is dropped if there is none. */
export const EXPRESS = 2;
/** The sender's catalog has a record of revoked certificates. */
export const HAS_REVOCATIONS = 4;
/** The receiver may wait for the sync of this frame's entries inside its turn. */
export const SYNC_IN_TURN = 8;

const FLAGS_AT = 6;
const LEVEL_AT = 20;
const CLUSTER_AT = 24;
const FROM_STORE_AT = 40;
const TO_STORE_AT = 56;

/** Sender and receiver, prepared once per peer. Each id has 16 bytes, all zeros if unknown. */
export interface PeerAddress {
  readonly from: number;
  readonly to: number;
  readonly cluster: Uint8Array;
  readonly fromStore: Uint8Array;
  readonly toStore: Uint8Array;
}

export interface MessageHead {
  readonly channel: number;
  readonly type: number;
  readonly group: number;
}

export class PeerFrameWriter {
  readonly #arena = new Arena();
  /** The last frame's address, and the part of a header that follows from it. */
  #address: PeerAddress | null = null;
  readonly #header = new Uint8Array(PEER_HEADER_BYTES);
  #count = 0;

  /** Whether a message with `bodyBytes` of body would overflow the open frame. */
  wouldExceed(bodyBytes: number): boolean {
    const size = align8(MESSAGE_HEAD_BYTES + bodyBytes);
    return this.#arena.pendingBytes + size > PEER_FRAME_BYTES_MAX;
  }

  /** Begins a frame. The one before must have been finished. */
  begin(address: PeerAddress, flags = 0): void {
    assert(this.#arena.pendingBytes === 0, 'internal', 'a peer frame is open');
    this.#count = 0;
    const at = this.#arena.reserve(PEER_HEADER_BYTES);
    const { bytes } = this.#arena;
    if (address !== this.#address) writeAddress(this.#header, address);
    this.#address = address;
    bytes.set(this.#header, at);
    putU16(bytes, at + FLAGS_AT, flags);
  }

  /** Replaces the flags of the open frame. */
  setFlags(flags: number): void {
    putU16(this.#arena.bytes, this.#arena.start + FLAGS_AT, flags);
  }

  /** Appends a message whose body is `parts` back to back. */
  addMessage(head: MessageHead, parts: readonly Uint8Array[]): void {
    let bodyBytes = 0;
    for (const part of parts) bodyBytes += part.length;
    let at = this.addBlank(head, bodyBytes);
    for (const part of parts) {
      this.bytes.set(part, at);
      at += part.length;
    }
  }

  /** Valid until the next message. */
  get bytes(): Uint8Array {
    return this.#arena.bytes;
  }

  /** Appends a message, and returns the offset in `bytes` at which the caller must write its body. */
  addBlank(head: MessageHead, bodyBytes: number): number {
    assert(this.#arena.pendingBytes > 0, 'internal', 'no peer frame is open');
    assert(!this.wouldExceed(bodyBytes), 'queue-bound', 'a peer frame is full');
    const size = align8(MESSAGE_HEAD_BYTES + bodyBytes);
    const at = this.#arena.reserve(size);
    const { bytes } = this.#arena;
    putU32(bytes, at, size);
    bytes[at + 4] = head.channel;
    bytes[at + 5] = head.type;
    putU16(bytes, at + 6, 0);
    putU32(bytes, at + 8, head.group);
    putU32(bytes, at + 12, 0);
    const bodyAt = at + MESSAGE_HEAD_BYTES;
    for (let pad = bodyAt + bodyBytes; pad < at + size; pad++) bytes[pad] = 0;
    this.#count++;
    return bodyAt;
  }

  /** Returns the finished frame. It stays unchanged until `rewind`. */
  finish(): Uint8Array {
    assert(this.#arena.pendingBytes > 0, 'internal', 'no peer frame is open');
    const frame = this.#arena.take();
    putU32(frame, 8, frame.length);
    putU32(frame, 12, this.#count);
    putU32(frame, 72, crc32c(frame, 0, 72));
    putU32(frame, 76, crc32c(frame, PEER_HEADER_BYTES, frame.length));
    return frame;
  }

  /** Reuses the memory of the finished frames. None may be open or still in use. */
  rewind(): void {
    this.#arena.rewind();
  }
}

function writeAddress(header: Uint8Array, address: PeerAddress): void {
  putU32(header, 0, PEER_MAGIC);
  header[4] = PEER_VERSION;
  header[5] = PEER_KIND.MESSAGES;
  putU16(header, 16, address.from);
  putU16(header, 18, address.to);
  putU32(header, LEVEL_AT, FEATURE_LEVEL_MAX);
  putId(header, CLUSTER_AT, address.cluster);
  putId(header, FROM_STORE_AT, address.fromStore);
  putId(header, TO_STORE_AT, address.toStore);
}

function putId(bytes: Uint8Array, at: number, id: Uint8Array): void {
  assert(id.length === ID_BYTES, 'internal', 'an id has 16 bytes');
  bytes.set(id, at);
}

/** A frame being read, and its current message. Reused; holds offsets into `bytes`. */
export interface PeerFrameView extends ReturnType<typeof newPeerFrameView> {
  readonly ids: IdTexts;
}

/** The message count in the header of a complete frame. */
export const peerFrameCount = (frame: Uint8Array): number => getU32(frame, 12);

export const peerFrameFlags = ({ bytes }: PeerFrameView): number => getU16(bytes, FLAGS_AT);

export const isExpressFrame = (frame: Uint8Array): boolean =>
  frame.length >= PEER_HEADER_BYTES && (frame[FLAGS_AT]! & EXPRESS) !== 0;

export function newPeerFrameView() {
  return {
    ids: new IdTexts(),
    bytes: new Uint8Array(0) as Uint8Array,
    count: 0,
    from: 0,
    to: 0,
    /** The current message; set by `nextMessage`. The body includes its padding. */
    channel: 0,
    type: 0,
    group: 0,
    bodyAt: 0,
    bodyBytes: 0,
    /** Where the next message begins. */
    cursor: 0,
  };
}

/**
 * The declared length of the frame at `at`, or 0 if it is not a peer frame. Needs 16 bytes. It
 * checks the length's bounds, which is enough to split a stream, but not the CRC.
 */
export function peerFrameBytes(bytes: Uint8Array, at: number): number {
  const total = getU32(bytes, at + 8);
  const possible =
    getU32(bytes, at) === PEER_MAGIC &&
    total % 8 === 0 &&
    total >= PEER_HEADER_BYTES &&
    total <= PEER_FRAME_BYTES_MAX;
  return possible ? total : 0;
}

/**
 * Verifies that `bytes` is exactly one frame, and positions `view` before its first message.
 * Returns null if valid, BAD_FRAME if corrupt, and WRONG_VERSION for another version or kind.
 */
export function readPeerFrame(view: PeerFrameView, bytes: Uint8Array): ErrorCode | null {
  if (bytes.length < PEER_HEADER_BYTES) return 'BAD_FRAME';
  if (peerFrameBytes(bytes, 0) !== bytes.length) return 'BAD_FRAME';
  if (getU32(bytes, 72) !== crc32c(bytes, 0, 72)) return 'BAD_FRAME';
  if (bytes[4] !== PEER_VERSION || bytes[5] !== PEER_KIND.MESSAGES) return 'WRONG_VERSION';
  if (getU32(bytes, 76) !== crc32c(bytes, PEER_HEADER_BYTES, bytes.length)) return 'BAD_FRAME';
  view.bytes = bytes;
  view.count = getU32(bytes, 12);
  view.from = getU16(bytes, 16);
  view.to = getU16(bytes, 18);
  view.cursor = PEER_HEADER_BYTES;
  return countMessages(bytes) === view.count ? null : 'BAD_FRAME';
}

/** -1 when the sizes do not add up to the frame. */
function countMessages(bytes: Uint8Array): number {
  let count = 0;
  let at = PEER_HEADER_BYTES;
  while (at < bytes.length) {
    // All sizes are multiples of 8, so 8 bytes may remain. That is less than a message head.
    if (bytes.length - at < MESSAGE_HEAD_BYTES) return -1;
    const size = getU32(bytes, at);
    if (size < MESSAGE_HEAD_BYTES || size % 8 !== 0 || size > bytes.length - at) return -1;
    at += size;
    count++;
  }
  return count;
}

/** Moves to the next message of a frame that `readPeerFrame` accepted. False: no more. */
export function nextMessage(view: PeerFrameView): boolean {
  const { bytes, cursor } = view;
  if (cursor >= bytes.length) return false;
  const size = getU32(bytes, cursor);
  view.channel = bytes[cursor + 4]!;
  view.type = bytes[cursor + 5]!;
  view.group = getU32(bytes, cursor + 8);
  view.bodyAt = cursor + MESSAGE_HEAD_BYTES;
  view.bodyBytes = size - MESSAGE_HEAD_BYTES;
  view.cursor = cursor + size;
  return true;
}

/** The highest feature level that the sender knows. */
export const peerFrameLevel = ({ bytes }: PeerFrameView): number => getU32(bytes, LEVEL_AT);

/** Ids as hex strings; all zeros if the sender did not know the id. */
export const peerFrameCluster = ({ ids, bytes }: PeerFrameView): string =>
  ids.textOf(bytes, CLUSTER_AT);
export const peerFrameFromStore = ({ ids, bytes }: PeerFrameView): string =>
  ids.textOf(bytes, FROM_STORE_AT);
export const peerFrameToStore = ({ ids, bytes }: PeerFrameView): string =>
  ids.textOf(bytes, TO_STORE_AT);
