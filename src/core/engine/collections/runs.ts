/**
 * Reads a value that is stored as a run of blobs (page.ts).
 *
 * 1. A cursor that loads the cell reads none of the blobs, so passing by the value costs nothing.
 * 2. The first use of the part's `source` joins them into a copy. That counts the same work on every
 *    replica, wherever the blobs lie.
 * 3. The part is an ordinary one again as soon as it gets other bytes.
 */
import { putU32 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { EMPTY, type Pieces, type Span } from '../../commands/collection.ts';
import { BLOB_BYTES, BLOB_LENGTH, pieceBytesOf, piecesOf } from './page.ts';

type Part = { -readonly [Field in keyof Span]: Span[Field] };

/** The part of a cursor that a run needs. */
interface BlobReader {
  readonly space: { readonly budget: { spent: number }; countCopy?(bytes: number): void };
  /** `bytes` has a blob's id and length at `at`. */
  readBlob(part: Part, bytes: Uint8Array, at: number): void;
}

/** The id and the length of the blob that is being read. It holds nothing between calls. */
const BLOB = new Uint8Array(BLOB_BYTES);

class Run implements Pieces {
  readonly count: number;
  readonly pieceBytes: number;
  readonly #reader: BlobReader;
  readonly #firstId: number;
  readonly #bytes: number;

  constructor(reader: BlobReader, firstId: number, bytes: number) {
    this.count = piecesOf(bytes);
    this.pieceBytes = pieceBytesOf(bytes);
    this.#reader = reader;
    this.#firstId = firstId;
    this.#bytes = bytes;
  }

  read(piece: number): Span {
    const part = { source: EMPTY.source, at: 0, bytes: 0 };
    putU32(BLOB, 0, this.#firstId + piece);
    putU32(BLOB, 4, Math.min(this.pieceBytes, this.#bytes - piece * this.pieceBytes));
    this.#reader.readBlob(part, BLOB, 0);
    return part;
  }

  join(): Uint8Array {
    const whole = new Uint8Array(this.#bytes);
    for (let n = 0; n < this.count; n++) {
      const { source, at, bytes } = this.read(n);
      copyBytes(whole, n * this.pieceBytes, source, at, bytes);
    }
    this.#reader.space.budget.spent += whole.length;
    this.#reader.space.countCopy?.(whole.length);
    return whole;
  }
}

/** Makes `part` the run that starts at this id. Its `bytes` are the length from the cell. */
export function openRun(reader: BlobReader, part: Part, firstId: number): void {
  part.at = 0;
  part.bytes &= BLOB_LENGTH;
  const run = new Run(reader, firstId, part.bytes);
  const set = (value: Uint8Array): Uint8Array => {
    part.pieces = undefined;
    Object.defineProperty(part, 'source', { value, writable: true });
    return value;
  };
  part.pieces = run;
  Object.defineProperty(part, 'source', { get: () => set(run.join()), set });
}
