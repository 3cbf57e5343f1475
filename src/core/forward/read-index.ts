/**
 * A follower asks the leader for a read index, and then answers reads itself. Both bodies are five
 * u64, on the FORWARD channel, from feature level 4 on.
 *
 *   question  nonce · term · sequence · the follower's commit index · the number of reads
 *   answer    nonce · term · sequence · the read index, or 0 for a refusal · the leader's stamp
 *
 * Nonce and term name the follower's stream (codec.ts). The sequence counts its batches of such reads.
 */
import { getU64, isSafeU64, putU64 } from '../../base/bytes.ts';

const BODY_BYTES = 40;

export interface ReadIndexMessage {
  readonly nonce: number;
  readonly term: number;
  readonly sequence: number;
  readonly index: number;
  /** The number of reads in a question, and the stamp in an answer. */
  readonly value: number;
}

export function encodeReadIndex(message: ReadIndexMessage): Uint8Array {
  const bytes = new Uint8Array(BODY_BYTES);
  putU64(bytes, 0, message.nonce);
  putU64(bytes, 8, message.term);
  putU64(bytes, 16, message.sequence);
  putU64(bytes, 24, message.index);
  putU64(bytes, 32, message.value);
  return bytes;
}

export function readReadIndex(bytes: Uint8Array, at: number, end: number): ReadIndexMessage | null {
  if (end - at !== BODY_BYTES) return null;
  for (let word = at; word < end; word += 8) if (!isSafeU64(bytes, word)) return null;
  return {
    nonce: getU64(bytes, at),
    term: getU64(bytes, at + 8),
    sequence: getU64(bytes, at + 16),
    index: getU64(bytes, at + 24),
    value: getU64(bytes, at + 32),
  };
}
