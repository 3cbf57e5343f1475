/** Cuts a snapshot, which comes in chunks of any size, into its blocks. It buffers only an incomplete one. */
import { grown } from '../../../base/lists.ts';
import {
  BLOCK_HEADER_BYTES,
  type BlockHeader,
  readBlockHeader,
  type SnapshotFault,
} from './format.ts';

/** Its body is [at, end) of `bytes`. The caller checks the body's CRC. */
export interface Block extends BlockHeader {
  readonly bytes: Uint8Array;
  readonly at: number;
  readonly end: number;
}

export class BlockCutter {
  /** What is wrong with the header after the last block. Further input is ignored. */
  fault: SnapshotFault | null = null;
  /** The bytes that it has of an incomplete block. */
  heldBytes = 0;
  #held = new Uint8Array(BLOCK_HEADER_BYTES);
  #blocks = 0;
  readonly #group: number;

  constructor(group: number) {
    this.#group = group;
  }

  /** Returns the blocks that these next bytes complete. */
  cut(bytes: Uint8Array): Block[] {
    const blocks: Block[] = [];
    for (let at = 0; at < bytes.length && this.fault === null;) {
      const end = this.heldBytes > 0 ? Number.POSITIVE_INFINITY : this.#take(bytes, at, blocks);
      at = end <= bytes.length ? end : at + this.#hold(bytes.subarray(at), blocks);
    }
    return blocks;
  }

  /** Adds the block at `from` if it is complete. Returns the offset up to which it needs bytes. */
  #take(bytes: Uint8Array, from: number, blocks: Block[]): number {
    const at = from + BLOCK_HEADER_BYTES;
    if (at > bytes.length) return at;
    const header = readBlockHeader(bytes, from);
    if (typeof header === 'string') this.fault = header;
    else if (header.group !== this.#group) this.fault = 'WRONG_GROUP';
    else if (header.number !== this.#blocks) this.fault = 'DAMAGED';
    else {
      const end = at + header.bodyBytes;
      if (end > bytes.length) return end;
      blocks.push({ ...header, bytes, at, end });
      this.#blocks++;
      return end;
    }
    return at;
  }

  /** Buffers the rest of a header, or of a body. Returns how many bytes it has used. */
  #hold(bytes: Uint8Array, blocks: Block[]): number {
    const part = bytes.subarray(0, this.#held.length - this.heldBytes);
    this.#held.set(part, this.heldBytes);
    this.heldBytes += part.length;
    if (this.heldBytes < this.#held.length) return part.length;
    const end = this.#take(this.#held, 0, blocks);
    if (end > this.heldBytes) this.#held = grown(this.#held, new Uint8Array(end));
    else [this.#held, this.heldBytes] = [new Uint8Array(BLOCK_HEADER_BYTES), 0];
    return part.length;
  }
}
