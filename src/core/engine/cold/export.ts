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
 * 5. If a key's expiry has changed, its stored item has an older head. The plan keeps the stub's, in 24 more bytes.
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
import {
  copyItems,
  crcOfFullItem,
  itemDatabase,
  putRecord,
  readItem,
  readStubItem,
} from '../snapshot/items.ts';
import { MARK_BITS, NO_DEADLINE, newRecordView, type RecordView } from '../table/record.ts';
import {
  FRAME_BYTES,
  LOST_FILE,
  MARK,
  type Place,
  storedBytesOf,
  valueFileName,
} from './file-format.ts';

/** Offsets and lengths within a window fit 16 bits, as multiples of 8. */
const WINDOW_BYTES_MAX = 8 << 16;
const NO_HEADS = new Float64Array(0);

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
  /** Three numbers for each of those items whose head is old: its offset with the marks, and the revision and the deadline of its stub. */
  readonly heads: Float64Array;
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
  heads: Float64Array;
  usedHeads: number;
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
      const block = { ...header, bodyCrc: bodyCrcOf(bytes), source, items: null, heads: NO_HEADS };
      yield { kind: 'block', block, bytes };
      if (kind === BLOCK_KIND.END) return true;
    }
  }
  return false;
}

/** Makes the block from what was read at its source. Null: that is damaged. */
export function makeBlock(block: PlannedBlock, read: Uint8Array): Uint8Array | null {
  const { kind, items, heads, source, bodyBytes } = block;
  if (read.length < source.length) return null;
  const sink = new BlockSink(kind);
  sink.bytes = new Uint8Array(BLOCK_HEADER_BYTES + bodyBytes);
  if (items === null) copyHot(read, sink, null);
  const [newHeads, item] = [byStart(heads), newRecordView()];
  items?.forEach((_, n) => {
    const [start, end] = [startOf(items, n), endOf(items, n, source.length)];
    const head = newHeads.get(start);
    if (head === undefined) sink.append(read, start, end);
    else if (readItem(read, start, end, item) === end && !item.isCold) {
      [item.revision, item.deadline] = [head.revision, head.deadline];
      putRecord(sink, item, itemDatabase(read, start));
    }
  });
  if (sink.bodyBytes !== bodyBytes) return null;
  const bytes = sink.seal(block.group, block.number);
  return bodyCrcOf(bytes) === block.bodyCrc ? bytes : null;
}

/** Where the record of a window's item starts and ends. Only the last can be too long for its 16 bits. */
const startOf = (items: Uint32Array, n: number): number => 8 * (items[n]! >>> 16) + FRAME_BYTES;
const endOf = (items: Uint32Array, n: number, lastEnd: number): number =>
  n === items.length - 1 ? lastEnd : 8 * ((items[n]! >>> 16) + (items[n]! & 0xffff));

/** Decodes a window's `heads`. `addedBytes` is by how much the new head is longer than the old one. */
function byStart(heads: Float64Array) {
  const decoded = new Map<number, { revision: number; deadline: number; addedBytes: number }>();
  for (let at = 0; at < heads.length; at += 3) {
    const [offset, revision, deadline] = [heads[at]!, heads[at + 1]!, heads[at + 2]!];
    const addedBytes = (deadline === NO_DEADLINE ? 0 : 8) - (offset & MARK.OLD_DEADLINE ? 8 : 0);
    decoded.set((offset & ~MARK_BITS) + FRAME_BYTES, { revision, deadline, addedBytes });
  }
  return decoded;
}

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
    const [nth, marks] = [Math.floor(offset / this.#windowBytes), offset & MARK_BITS];
    const at = (offset % this.#windowBytes) - marks;
    windows[nth] ??= { words: new Uint32Array(16), used: 0, end: 0, heads: NO_HEADS, usedHeads: 0 };
    const window = windows[nth];
    if (window.used === window.words.length)
      window.words = grown(window.words, new Uint32Array(window.used + 2 * (window.used >>> 2)));
    const length = storedBytesOf(stub, marks);
    window.words[window.used++] = crc;
    window.words[window.used++] = ((at / 8) << 16) | ((length / 8) & 0xffff);
    window.end = Math.max(window.end, at + length);
    if (marks === 0) return;
    if (window.usedHeads === window.heads.length)
      window.heads = grown(window.heads, new Float64Array(2 * window.usedHeads + 3));
    window.heads.set([at + marks, stub.revision, stub.deadline], window.usedHeads);
    window.usedHeads += 3;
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
        const heads = window.heads.slice(0, window.usedHeads);
        const newHeads = byStart(heads);
        let [bodyBytes, bodyCrc] = [0, 0];
        for (let n = 0; n < items.length; n++) {
          const start = startOf(items, n);
          const length = endOf(items, n, end) - start + (newHeads.get(start)?.addedBytes ?? 0);
          bodyCrc = joinCrc32c(bodyCrc, words[2 * n]!, length);
          bodyBytes += length;
        }
        const source = { file, offset: nth * this.#windowBytes, length: end };
        yield { kind: BLOCK_KIND.RECORDS, group, bodyBytes, bodyCrc, source, items, heads };
      }
    }
  }
}
