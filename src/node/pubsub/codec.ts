/** The messages of the PUBSUB channel between nodes. See docs/internals/protocol/peers.md#subscribers. */

import { getU16, getU32, getU64, isSafeU64, putU16, putU32, putU64 } from '../../base/bytes.ts';
import { CHANNEL_BYTES_MAX, PATTERN_BYTES_MAX } from '../../core/access/channels.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { TOPIC, TOPIC_KINDS, type TopicKind } from '../../core/protocol/resp/pubsub.ts';

export const PUBSUB_TYPE = { COUNTS: 1, RECEIPT: 2, RESTART: 3 } as const;

const HEAD_BYTES = 24;
const COUNT_BYTES = 8;

/** Names one message of counts. Its answer repeats it. */
export interface Head {
  /** The nonce of the sender's process. */
  readonly nonce: number;
  readonly stream: number;
  readonly sequence: number;
}

export interface Count {
  readonly kind: TopicKind;
  readonly name: string;
  readonly count: number;
}

function withHead({ nonce, stream, sequence }: Head, rows: number, rowBytes: number): Uint8Array {
  const bytes = new Uint8Array(HEAD_BYTES + rowBytes);
  putU32(bytes, 0, nonce);
  putU32(bytes, 4, rows);
  putU64(bytes, 8, stream);
  putU64(bytes, 16, sequence);
  return bytes;
}

/** Both readers return null for a malformed body. */
export function readHead(body: Uint8Array): Head | null {
  if (body.length < HEAD_BYTES || !isSafeU64(body, 8) || !isSafeU64(body, 16)) return null;
  return { nonce: getU32(body, 0), stream: getU64(body, 8), sequence: getU64(body, 16) };
}

export function encodeCounts(head: Head, counts: readonly Count[]): Uint8Array {
  const size = counts.reduce((sum, { name }) => sum + COUNT_BYTES + name.length, 0);
  const bytes = withHead(head, counts.length, size);
  let at = HEAD_BYTES;
  for (const { kind, name, count } of counts) {
    putU16(bytes, at, kind);
    putU16(bytes, at + 2, name.length);
    putU32(bytes, at + 4, count);
    bytes.set(latin1Bytes(name), at + COUNT_BYTES);
    at += COUNT_BYTES + name.length;
  }
  return bytes;
}

export function readCounts(body: Uint8Array): Count[] | null {
  const counts: Count[] = [];
  for (let at = HEAD_BYTES, left = getU32(body, 4); left > 0; left--) {
    if (at + COUNT_BYTES > body.length) return null;
    const kind = TOPIC_KINDS[getU16(body, at)];
    const size = getU16(body, at + 2);
    const end = at + COUNT_BYTES + size;
    const sizeMax = kind === TOPIC.PATTERN ? PATTERN_BYTES_MAX : CHANNEL_BYTES_MAX;
    if (kind === undefined || size > sizeMax || end > body.length) return null;
    counts.push({
      kind,
      name: latin1(body.subarray(end - size, end)),
      count: getU32(body, at + 4),
    });
    at = end;
  }
  return counts;
}

export function encodeAnswer(head: Head): Uint8Array[] {
  return [withHead(head, 0, 0)];
}
