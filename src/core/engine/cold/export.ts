/**
 * Writes the full snapshot that a snapshot with stubs stands for. It reads only files, so the store
 * goes on meanwhile, and takes its own snapshots.
 *
 * 1. All blocks are copied in their order, without the stubs, except those of lost values.
 * 2. The cold records follow the others, in the order of the value files. So those are read
 *    sequentially, and a node that loads the result spills a queue in the same order.
 * 3. Everything that it reads is checked. It needs four bytes of memory for each stub.
 */
import { concatBytes } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { crc32c } from '../../../base/crc32c.ts';
import { grown } from '../../../base/lists.ts';
import { BLOCK_HEADER_BYTES, BLOCK_KIND, BlockSink, readBlockHeader } from '../snapshot/format.ts';
import { readItem, readStubItem } from '../snapshot/items.ts';
import { newRecordView } from '../table/record.ts';
import { checkStored, FRAME_BYTES, LOST_FILE, valueFileName } from './file-format.ts';

/** What the export asks of its caller. A read is answered with its bytes, which are fewer after an error. */
export type ExportStep =
  | {
      readonly kind: 'read';
      readonly file: string;
      readonly offset: number;
      readonly length: number;
    }
  /** The next bytes of the full snapshot's content. The answer is ignored. */
  | { readonly kind: 'content'; readonly bytes: Uint8Array };

type Steps<Result> = Generator<ExportStep, Result, Uint8Array>;

export interface ExportSource {
  readonly group: number;
  /** The snapshot's file, and the offset of its content. */
  readonly file: string;
  readonly contentAt: number;
  /** The usual size of a read, and of a block. */
  readonly pieceBytes: number;
}

/** Returns null, or the name of a file that is damaged. */
export const exportSnapshot = (source: ExportSource): Steps<string | null> =>
  new Export(source).run();

class Export {
  readonly #source: ExportSource;
  /** The offsets that stubs name, by value file. */
  readonly #places = new Map<number, { offsets: Uint32Array; count: number }>();
  readonly #records = new BlockSink(BLOCK_KIND.RECORDS);
  readonly #item = newRecordView();
  #blocks = 0;
  /** The bytes of the snapshot's file that were read and not yet used, and where they end in it. */
  #unused: Uint8Array = new Uint8Array(0);
  #readBytes: number;

  constructor(source: ExportSource) {
    this.#source = source;
    this.#readBytes = source.contentAt;
  }

  *run(): Steps<string | null> {
    for (let number = 0; ; number++) {
      const block = yield* this.#nextBlock(number);
      if (block === null) return this.#source.file;
      const { kind, body } = block;
      if (kind === BLOCK_KIND.RECORDS) {
        if (!this.#takeRecords(body)) return this.#source.file;
        yield* this.#flush(this.#source.pieceBytes);
        continue;
      }
      if (kind === BLOCK_KIND.REMOVALS || kind === BLOCK_KIND.END) {
        for (const file of [...this.#places.keys()].sort((left, right) => left - right)) {
          if (!(yield* this.#copyValues(file))) return valueFileName(this.#source.group, file);
        }
        yield* this.#flush(1);
      }
      const sink = new BlockSink(kind);
      append(sink, body, 0, body.length);
      yield { kind: 'content', bytes: sink.seal(this.#source.group, this.#blocks++) };
      if (kind === BLOCK_KIND.END) return null;
    }
  }

  *#nextBlock(number: number): Steps<{ kind: number; body: Uint8Array } | null> {
    const head = yield* this.#nextBytes(BLOCK_HEADER_BYTES);
    const header = head === null ? 'TRUNCATED' : readBlockHeader(head, 0);
    if (typeof header === 'string' || header.number !== number) return null;
    const body = yield* this.#nextBytes(header.bodyBytes);
    const isWhole = body !== null && crc32c(body, 0, body.length) === header.bodyCrc;
    return isWhole ? { kind: header.kind, body } : null;
  }

  *#nextBytes(count: number): Steps<Uint8Array | null> {
    if (this.#unused.length < count) {
      const { file, pieceBytes } = this.#source;
      const length = Math.max(pieceBytes, count - this.#unused.length);
      const bytes = yield { kind: 'read', file, offset: this.#readBytes, length };
      this.#readBytes += bytes.length;
      this.#unused = concatBytes([this.#unused, bytes]);
      if (this.#unused.length < count) return null;
    }
    const next = this.#unused.subarray(0, count);
    this.#unused = this.#unused.subarray(count);
    return next;
  }

  /** Copies the hot records, and notes the places of the others. False: the block is malformed. */
  #takeRecords(body: Uint8Array): boolean {
    for (let at = 0; at < body.length;) {
      const end = readItem(body, at, body.length, this.#item);
      if (end < 0) return false;
      const place = this.#item.isCold ? readStubItem(this.#item).place : null;
      if (place !== null && place.file !== LOST_FILE) {
        const { file, offset } = place;
        const list = this.#places.get(file) ?? { offsets: new Uint32Array(16), count: 0 };
        if (list.count === 0) this.#places.set(file, list);
        if (list.count === list.offsets.length)
          list.offsets = grown(list.offsets, new Uint32Array(2 * list.count));
        list.offsets[list.count++] = offset;
      } else append(this.#records, body, at, end);
      at = end;
    }
    return true;
  }

  /** False: one of the file's values is damaged. */
  *#copyValues(number: number): Steps<boolean> {
    const { group, pieceBytes } = this.#source;
    const { offsets, count } = this.#places.get(number)!;
    this.#places.delete(number);
    const file = valueFileName(group, number);
    let [bytes, from]: [Uint8Array, number] = [new Uint8Array(0), 0];
    for (const offset of offsets.subarray(0, count).sort()) {
      const place = { file: number, offset };
      let length = checkStored(bytes, offset - from, place, this.#item);
      while (length < 0) {
        yield* this.#flush(pieceBytes);
        bytes = yield { kind: 'read', file, offset, length: Math.max(pieceBytes, -length) };
        from = offset;
        length = bytes.length < -length ? 0 : checkStored(bytes, 0, place, this.#item);
      }
      if (length === 0) return false;
      append(this.#records, bytes, offset - from + FRAME_BYTES, offset - from + length);
    }
    yield* this.#flush(pieceBytes);
    return true;
  }

  *#flush(bytesMin: number): Steps<void> {
    if (this.#records.bodyBytes < bytesMin) return;
    yield { kind: 'content', bytes: this.#records.seal(this.#source.group, this.#blocks++) };
  }
}

function append(sink: BlockSink, bytes: Uint8Array, from: number, to: number): void {
  const at = sink.reserve(to - from);
  copyBytes(sink.bytes, at, bytes, from, to - from);
}
