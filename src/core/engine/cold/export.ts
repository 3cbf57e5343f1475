/**
 * Plans the full snapshot that a snapshot with stubs stands for, and makes any of its blocks from one
 * read. It reads only files, so the store goes on meanwhile, and takes its own snapshots.
 *
 * 1. All blocks are copied in their order, without the stubs, except those of lost values.
 * 2. The cold records follow the others, in the order of the value files. So those are read
 *    sequentially, and a node that loads the result spills a queue in the same order.
 * 3. The plan reads no value. A stub has its value's length and CRC, and those give each block's.
 * 4. A block that differs from its plan is damaged. A plan keeps four bytes for each stub, and needs
 *    eight while it is made.
 */
import { align8 } from '../../../base/bytes.ts';
import { crc32c, joinCrc32c } from '../../../base/crc32c.ts';
import { grown } from '../../../base/lists.ts';
import { BlockCutter } from '../snapshot/block-cutter.ts';
import {
  BLOCK_HEADER_BYTES,
  BLOCK_KIND,
  type BlockHeader,
  BlockSink,
  bodyCrcOf,
} from '../snapshot/format.ts';
import { copyItems, crcOfFullItem, readStubItem } from '../snapshot/items.ts';
import type { RecordView } from '../table/record.ts';
import { FRAME_BYTES, LOST_FILE, type Place, storedBytesOf, valueFileName } from './file-format.ts';

/** Offsets and lengths within a window fit 16 bits, as multiples of 8. */
const WINDOW_BYTES_MAX = 8 << 16;

export interface FileRange {
  readonly file: string;
  readonly offset: number;
  readonly length: number;
}

export interface PlannedBlock extends BlockHeader {
  /** A block's body in the snapshot's file, or a window of a value file. */
  readonly source: FileRange;
  /** For each stored item of a window, its offset in the upper half and its length in the lower. */
  readonly items: Uint32Array | null;
}

export type ExportStep =
  /** It is answered with the bytes, which are fewer after an error. */
  | ({ readonly kind: 'read' } & FileRange)
  /** The next block, and its bytes unless they lie in a value file. The answer is ignored. */
  | { readonly kind: 'block'; readonly block: PlannedBlock; readonly bytes: Uint8Array | null };

/** The stored items that start in one stretch of a value file, and where the last one ends. */
interface Window {
  /** Two words for each: its CRC as a record, and its word of `items`. As one u64, they sort by offset. */
  words: Uint32Array;
  used: number;
  end: number;
}

/** `source` is the first read of the snapshot's content, and gives the usual size of reads. False: it is damaged. */
export function* planExport(
  group: number,
  { file, offset, length }: FileRange,
): Generator<ExportStep, boolean, Uint8Array> {
  const cutter = new BlockCutter(group);
  const windows = new Windows(Math.min(align8(length), WINDOW_BYTES_MAX));
  let number = 0;
  for (let [readAt, blockAt] = [offset, offset]; cutter.fault === null;) {
    const read = yield { kind: 'read', file, offset: readAt, length };
    if (read.length === 0) break;
    readAt += read.length;
    for (const { kind, bodyBytes, bodyCrc, bytes: chunk, at, end } of cutter.cut(read)) {
      if (crc32c(chunk, at, end) !== bodyCrc) return false;
      const source = { file, offset: blockAt + BLOCK_HEADER_BYTES, length: bodyBytes };
      blockAt = source.offset + bodyBytes;
      if (kind === BLOCK_KIND.REMOVALS || kind === BLOCK_KIND.END) {
        for (const cold of windows.takeBlocks(group))
          yield { kind: 'block', block: { ...cold, number: number++ }, bytes: null };
      }
      const sink = new BlockSink(kind);
      if (!copyHot(chunk.subarray(at, end), sink, windows)) return false;
      if (sink.bodyBytes === 0) continue;
      const header = { kind, group, number, bodyBytes: sink.bodyBytes };
      const bytes = sink.seal(group, number++);
      const block = { ...header, bodyCrc: bodyCrcOf(bytes), source, items: null };
      yield { kind: 'block', block, bytes };
      if (kind === BLOCK_KIND.END) return true;
    }
  }
  return false;
}

/** Makes the block from what was read at its source. Null: that is damaged. */
export function makeBlock(block: PlannedBlock, read: Uint8Array): Uint8Array | null {
  const { kind, items, source, bodyBytes } = block;
  if (read.length < source.length) return null;
  const sink = new BlockSink(kind);
  sink.bytes = new Uint8Array(BLOCK_HEADER_BYTES + bodyBytes);
  if (items === null) copyHot(read, sink, null);
  items?.forEach((_, n) => {
    sink.append(read, startOf(items, n), endOf(items, n, source.length));
  });
  if (sink.bodyBytes !== bodyBytes) return null;
  const bytes = sink.seal(block.group, block.number);
  return bodyCrcOf(bytes) === block.bodyCrc ? bytes : null;
}

/** Where the record of a window's item starts and ends. Only the last can be too long for its 16 bits. */
const startOf = (items: Uint32Array, n: number): number => 8 * (items[n]! >>> 16) + FRAME_BYTES;
const endOf = (items: Uint32Array, n: number, lastEnd: number): number =>
  n === items.length - 1 ? lastEnd : 8 * ((items[n]! >>> 16) + (items[n]! & 0xffff));

/** Copies a block's body without its stubs, which go to `windows`. False: it is malformed. */
function copyHot(body: Uint8Array, sink: BlockSink, windows: Windows | null): boolean {
  return copyItems(body, sink, (item, at) => {
    const place = item.isCold ? readStubItem(item).place : null;
    if (place === null || place.file === LOST_FILE) return false;
    windows?.add(place, item, crcOfFullItem(item, at));
    return true;
  });
}

class Windows {
  readonly #windowBytes: number;
  readonly #byFile = new Map<number, (Window | undefined)[]>();

  constructor(windowBytes: number) {
    this.#windowBytes = windowBytes;
  }

  add({ file, offset }: Place, stub: RecordView, crc: number): void {
    const windows = this.#byFile.getOrInsertComputed(file, () => []);
    const [nth, at] = [Math.floor(offset / this.#windowBytes), offset % this.#windowBytes];
    windows[nth] ??= { words: new Uint32Array(16), used: 0, end: 0 };
    const window = windows[nth];
    if (window.used === window.words.length)
      window.words = grown(window.words, new Uint32Array(window.used + 2 * (window.used >>> 2)));
    const length = storedBytesOf(stub);
    window.words[window.used++] = crc;
    window.words[window.used++] = ((at / 8) << 16) | ((length / 8) & 0xffff);
    window.end = Math.max(window.end, at + length);
  }

  /** Plans one block for each window, and forgets them. */
  *takeBlocks(group: number): Generator<Omit<PlannedBlock, 'number'>> {
    for (const [number, windows] of [...this.#byFile].sort(([left], [right]) => left - right)) {
      this.#byFile.delete(number);
      const file = valueFileName(group, number);
      for (const [nth, window] of windows.entries()) {
        if (window === undefined) continue;
        windows[nth] = undefined;
        const { words, used, end } = window;
        new BigUint64Array(words.buffer, 0, used / 2).sort();
        const items = new Uint32Array(used / 2).map((_, n) => words[2 * n + 1]!);
        let [bodyBytes, bodyCrc] = [0, 0];
        for (let n = 0; n < items.length; n++) {
          const length = endOf(items, n, end) - startOf(items, n);
          bodyCrc = joinCrc32c(bodyCrc, words[2 * n]!, length);
          bodyBytes += length;
        }
        const source = { file, offset: nth * this.#windowBytes, length: end };
        yield { kind: BLOCK_KIND.RECORDS, group, bodyBytes, bodyCrc, source, items };
      }
    }
  }
}
