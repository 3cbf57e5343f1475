/**
 * The answer to a peer's greeting: which node accepted it, and what it knows of the caller.
 * docs/formats/peer-frame.md has the layout. Answers serve diagnosis and keep-alive, never Raft.
 */
import { concatBytes, getU16BE, getU32BE, putU16BE, putU32BE } from '../../base/bytes.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/text.ts';
import type { NodeId } from '../../base/units.ts';

const MAGIC = 0xa9414e53;
const FIXED_BYTES = 22;
const ANSWER_BYTES_MAX = 1024;
const FLAG_UNREACHABLE = 1;

export interface Instance {
  readonly node: NodeId;
  /** Random at each start, never 0: it tells two processes with one id apart. */
  readonly nonce: number;
}

export interface GreetingAnswer {
  readonly from: Instance;
  /** The caller's address in the sender's `--peers`; null: the caller is not listed. */
  readonly address: string | null;
  /** The sender hears the caller, but its own connections to `address` fail. */
  readonly isUnreachable: boolean;
  /** The node that answers the sender at `address`; null: none. */
  readonly reached: Instance | null;
}

export function encodeAnswer(answer: GreetingAnswer): Uint8Array {
  const address = encodeUtf8(answer.address ?? '').subarray(0, ANSWER_BYTES_MAX - FIXED_BYTES);
  const bytes = new Uint8Array(FIXED_BYTES + address.length);
  putU32BE(bytes, 0, MAGIC);
  putU16BE(bytes, 4, bytes.length);
  putU16BE(bytes, 6, answer.isUnreachable ? FLAG_UNREACHABLE : 0);
  putInstance(bytes, 8, answer.from);
  if (answer.reached !== null) putInstance(bytes, 14, answer.reached);
  putU16BE(bytes, 20, address.length);
  bytes.set(address, FIXED_BYTES);
  return bytes;
}

/** Reads the answers of one connection. After bytes that are no answer it ignores the rest. */
export class AnswerReader {
  #unread: Uint8Array | null = new Uint8Array(0);

  /** The newest answer that `chunk` completes, or null. */
  push(chunk: Uint8Array): GreetingAnswer | null {
    if (this.#unread === null) return null;
    let bytes = concatBytes([this.#unread, chunk]);
    let newest: GreetingAnswer | null = null;
    while (bytes.length >= FIXED_BYTES) {
      const size = getU16BE(bytes, 4);
      const used = FIXED_BYTES + getU16BE(bytes, 20);
      if (getU32BE(bytes, 0) !== MAGIC || size < used || size > ANSWER_BYTES_MAX) {
        this.#unread = null;
        return newest;
      }
      if (bytes.length < size) break;
      newest = decodeAnswer(bytes.subarray(0, used));
      bytes = bytes.subarray(size);
    }
    this.#unread = bytes.slice();
    return newest;
  }
}

function decodeAnswer(bytes: Uint8Array): GreetingAnswer {
  const reached = getInstance(bytes, 14);
  // The address ends up in log lines.
  const address = decodeUtf8(bytes.subarray(FIXED_BYTES)).replace(/[^!-~]/g, '?');
  return {
    from: getInstance(bytes, 8),
    address: address === '' ? null : address,
    isUnreachable: (getU16BE(bytes, 6) & FLAG_UNREACHABLE) !== 0,
    reached: reached.nonce === 0 ? null : reached,
  };
}

function putInstance(bytes: Uint8Array, at: number, { node, nonce }: Instance): void {
  putU16BE(bytes, at, node);
  putU32BE(bytes, at + 2, nonce);
}

function getInstance(bytes: Uint8Array, at: number): Instance {
  return { node: getU16BE(bytes, at) as NodeId, nonce: getU32BE(bytes, at + 2) };
}
