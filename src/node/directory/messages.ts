/** The messages of the DIRECTORY channel. See docs/internals/protocol/peers.md#the-directory. */
import { align8, getU32, putU32 } from '../../base/bytes.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import type { Member } from '../../core/types.ts';
import type { DirectoryView } from './view.ts';

export const DIRECTORY_TYPE = {
  CARD: 1,
  LIST: 2,
  KILL: 3,
  ANSWER: 4,
  FAILOVER: 5,
  ROOM: 6,
} as const;
const HEAD_BYTES = 8;

export interface Message {
  readonly type: number;
  /** An answer repeats that of its question. */
  readonly number: number;
  /** One character for each byte. */
  readonly text: string;
}

export function send(node: DirectoryView, to: Member, { type, number, text }: Message): void {
  const body = new Uint8Array(HEAD_BYTES + align8(text.length));
  putU32(body, 0, number);
  putU32(body, 4, text.length);
  body.set(latin1Bytes(text), HEAD_BYTES);
  node.peers!.send(to, { channel: CHANNEL.DIRECTORY, type, group: 0 }, [body]);
}

/** Returns null if the message is malformed. */
export function readMessage(type: number, body: Uint8Array): Message | null {
  if (body.length < HEAD_BYTES) return null;
  const end = HEAD_BYTES + getU32(body, 4);
  if (end > body.length) return null;
  return { type, number: getU32(body, 0), text: latin1(body.subarray(HEAD_BYTES, end)) };
}
