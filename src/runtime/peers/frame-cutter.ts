/** Cuts one connection's bytes into peer frames. */
import {
  emptyGather,
  type Gather,
  gatherUpTo,
  newGather,
  takeGathered,
} from '../../core/protocol/gather.ts';
import { PEER_HEADER_BYTES, peerFrameBytes } from '../../core/protocol/peer-frame.ts';

export class FrameCutter {
  readonly #tail: Gather = newGather();
  readonly #take: (frame: Uint8Array) => void;

  constructor(take: (frame: Uint8Array) => void) {
    this.#take = take;
  }

  /** Returns false if the bytes are not frames. The connection is then unusable. */
  push(bytes: Uint8Array): boolean {
    let at = 0;
    while (at < bytes.length) {
      const next = this.#tail.used > 0 ? this.#takeUp(bytes, at) : this.#takeHere(bytes, at);
      if (next < 0) return false;
      at = next;
    }
    return true;
  }

  /** At a frame boundary: delivers the next frame in place, or starts to buffer it. */
  #takeHere(bytes: Uint8Array, at: number): number {
    const left = bytes.length - at;
    if (left < PEER_HEADER_BYTES) return gatherUpTo(this.#tail, left, bytes, at);
    const total = peerFrameBytes(bytes, at);
    if (total === 0) return -1;
    if (left < total) return gatherUpTo(this.#tail, total, bytes, at);
    this.#take(total === bytes.length ? bytes : bytes.subarray(at, at + total));
    return at + total;
  }

  /** Within a frame: completes its header, then the rest. */
  #takeUp(bytes: Uint8Array, at: number): number {
    const tail = this.#tail;
    if (tail.used < PEER_HEADER_BYTES) return gatherUpTo(tail, PEER_HEADER_BYTES, bytes, at);
    const total = peerFrameBytes(tail.bytes, 0);
    if (total === 0) {
      emptyGather(tail);
      return -1;
    }
    const next = gatherUpTo(tail, total, bytes, at);
    if (tail.used === total) this.#take(takeGathered(tail));
    return next;
  }
}
