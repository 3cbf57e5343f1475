/**
 * Feeds a stream in pieces. The stream reports only completed writes, so small writes let the
 * caller see progress.
 */

/** The part of a socket that the queue uses. */
export interface ByteSink {
  readonly destroyed: boolean;
  readonly writableLength: number;
  write(bytes: Uint8Array, done: () => void): unknown;
}

/** A reader that takes less than this within its timeout counts as stalled. */
export const PIECE_BYTES = 256 * 1024;

export class WriteQueue {
  readonly #sink: ByteSink;
  readonly #onTaken: () => void;
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  /** One callback shared by all writes. */
  readonly #done = (): void => {
    this.#fill();
    this.#onTaken();
  };

  /** `onTaken`: the sink has taken a piece, or failed. */
  constructor(sink: ByteSink, onTaken: () => void) {
    this.#sink = sink;
    this.#onTaken = onTaken;
  }

  /** Bytes not yet passed to the sink. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  get unsentBytes(): number {
    return this.#sink.destroyed ? 0 : this.#waitingBytes + this.#sink.writableLength;
  }

  /** The caller must not change `bytes` until they are sent. */
  send(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
    this.#fill();
  }

  #fill(): void {
    const sink = this.#sink;
    if (sink.destroyed) {
      this.#waiting = [];
      this.#waitingBytes = 0;
    }
    while (this.#waiting.length > 0 && sink.writableLength < PIECE_BYTES) {
      const bytes = this.#waiting[0]!;
      const piece = bytes.subarray(0, PIECE_BYTES - sink.writableLength);
      if (piece.length === bytes.length) this.#waiting.shift();
      else this.#waiting[0] = bytes.subarray(piece.length);
      this.#waitingBytes -= piece.length;
      sink.write(piece, this.#done);
    }
  }
}
