/**
 * Turns the streamed reply to a native client's GET, which is a bulk string of RESP, into one RESULT frame. The
 * bulk string begins with its length, so the frame's header can be sent first.
 */
import { concatBytes, putU32BE } from '../../base/bytes.ts';
import { decodeUtf8 } from '../../base/text.ts';
import { FrameWriter } from '../../core/protocol/frame-writer.ts';
import { FLAG, FRAME_HEADER_BYTES, REQUEST } from '../../core/protocol/wire.ts';
import {
  newReplyView,
  RESULT_BYTES,
  type ReplyView,
  writeResult,
} from '../../core/protocol/writer.ts';
import { STATUS } from '../../core/types.ts';
import type { ReplySource } from './outlets.ts';

const LINE_FEED = 0x0a;

export class FramedString implements ReplySource {
  readonly #source: ReplySource;
  /** The frame without its value. */
  readonly #head: Uint8Array;
  /** The bytes of the value that are still to come. Null: its length has not arrived. */
  #left: number | null = null;
  #isBroken = false;

  constructor(
    source: ReplySource,
    sender: number,
    fields: Pick<ReplyView, 'seq' | 'staleMs' | 'revision'>,
  ) {
    const writer = new FrameWriter(sender);
    const typed = { command: REQUEST.GET, flags: FLAG.TYPED, status: STATUS.VALUE };
    writeResult(writer, { ...newReplyView(), ...fields, ...typed });
    this.#head = writer.take();
    this.#source = source;
  }

  get state(): ReplySource['state'] {
    return this.#isBroken ? 'lost' : this.#source.state;
  }

  take(): Uint8Array | null {
    const bytes = this.#source.take();
    if (bytes === null || bytes.length === 0) return bytes;
    if (this.#left !== null) return this.#valueIn(bytes);
    const valueAt = bytes.indexOf(LINE_FEED) + 1;
    const length = /^\$(\d+)\r\n$/.exec(decodeUtf8(bytes, 0, valueAt))?.[1];
    this.#isBroken = length === undefined;
    if (this.#isBroken) return null;
    this.#left = Number(length);
    putU32BE(this.#head, 8, RESULT_BYTES + this.#left);
    putU32BE(this.#head, FRAME_HEADER_BYTES + RESULT_BYTES - 4, this.#left);
    return concatBytes([this.#head, this.#valueIn(bytes.subarray(valueAt))]);
  }

  close(): void {
    this.#source.close();
  }

  #valueIn(bytes: Uint8Array): Uint8Array {
    const value = bytes.subarray(0, this.#left!);
    this.#left! -= value.length;
    return value;
  }
}
