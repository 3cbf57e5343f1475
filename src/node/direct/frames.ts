/**
 * The frames with which readers confirm reads (ports/mandate.ts). Each is an express frame with one
 * message of six u64. native/reader/confirm_frame.h has the same layout.
 */
import { getU64, isSafeU64, putU64 } from '../../base/bytes.ts';
import {
  CHANNEL,
  EXPRESS,
  MESSAGE_HEAD_BYTES,
  PEER_HEADER_BYTES,
  type PeerAddress,
  PeerFrameWriter,
} from '../../core/protocol/peer-frame.ts';
import { CATALOG_GROUP } from '../../core/types.ts';

export const CONFIRM_TYPE = { QUESTION: 1, ANSWER: 2 } as const;

export interface ConfirmMessage {
  readonly type: number;
  readonly term: number;
  /** The boot and the round are those of the node that asks. */
  readonly boot: number;
  readonly round: number;
  /** A question has its sender's commit index, and a leader's answer has the read index. */
  readonly index: number;
  /** Only a leader's answer has a stamp, and only a question has the number of its reads. */
  readonly stamp: number;
  readonly reads: number;
}

const FIELDS = ['term', 'boot', 'round', 'index', 'stamp', 'reads'] as const;
const BODY_AT = PEER_HEADER_BYTES + MESSAGE_HEAD_BYTES;
const BODY_BYTES = 8 * FIELDS.length;

export const BLANK_QUESTION: ConfirmMessage = {
  type: CONFIRM_TYPE.QUESTION,
  term: 0,
  boot: 0,
  round: 0,
  index: 0,
  stamp: 0,
  reads: 0,
};

const writer = new PeerFrameWriter();

export function encodeConfirmFrame(address: PeerAddress, message: ConfirmMessage): Uint8Array {
  writer.rewind();
  writer.begin(address, EXPRESS);
  const head = { channel: CHANNEL.CONFIRM, type: message.type, group: CATALOG_GROUP };
  const at = writer.addBlank(head, BODY_BYTES);
  for (const [n, field] of FIELDS.entries()) putU64(writer.bytes, at + 8 * n, message[field]);
  return new Uint8Array(writer.finish());
}

/** Returns null for a frame of another kind. The caller checks the address and the checksums. */
export function decodeConfirmFrame(frame: Uint8Array): ConfirmMessage | null {
  if (frame.length !== BODY_AT + BODY_BYTES) return null;
  if (frame[PEER_HEADER_BYTES + 4] !== CHANNEL.CONFIRM) return null;
  const message = { ...BLANK_QUESTION, type: frame[PEER_HEADER_BYTES + 5]! };
  for (const [n, field] of FIELDS.entries()) {
    if (!isSafeU64(frame, BODY_AT + 8 * n)) return null;
    message[field] = getU64(frame, BODY_AT + 8 * n);
  }
  return message;
}
