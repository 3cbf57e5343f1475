/**
 * Writes client protocol frames: a client's requests or a node's replies.
 *
 * `frame` reserves a whole frame and writes its header. The caller fills in exactly the payload.
 */
import { putU16BE, putU32BE } from '../../base/bytes.ts';
import { copyBytes } from '../../base/copy.ts';
import { Arena } from '../arena.ts';
import { FRAME_HEADER_BYTES, FRAME_MAGIC } from './wire.ts';

export class FrameWriter {
  readonly sender: number;
  readonly #arena = new Arena();

  /** `sender`: the node's id in replies, any value in requests. */
  constructor(sender: number) {
    this.sender = sender;
  }

  get bytes(): Uint8Array {
    return this.#arena.bytes;
  }

  /** Bytes appended since the last `take`. */
  get pendingBytes(): number {
    return this.#arena.pendingBytes;
  }

  /** Returns the bytes appended since the last `take`. They never change again. */
  take(): Uint8Array {
    return this.#arena.take();
  }

  /** Returns the payload's offset in `bytes`. It is valid until the next `frame`. */
  frame(command: number, flags: number, seq: number, payloadBytes: number): number {
    const at = this.#arena.reserve(FRAME_HEADER_BYTES + payloadBytes);
    const bytes = this.#arena.bytes;
    putU32BE(bytes, at, FRAME_MAGIC);
    bytes[at + 4] = command;
    bytes[at + 5] = flags;
    putU16BE(bytes, at + 6, this.sender);
    putU32BE(bytes, at + 8, payloadBytes);
    putU32BE(bytes, at + 12, seq);
    return at + FRAME_HEADER_BYTES;
  }

  /** Writes str(source[from, from + length)) at `at` and returns its end. */
  string(at: number, source: Uint8Array, from: number, length: number): number {
    putU32BE(this.#arena.bytes, at, length);
    copyBytes(this.#arena.bytes, at + 4, source, from, length);
    return at + 4 + length;
  }
}
