/**
 * Reads ranges of the plain backup inside an age file, without a temporary file.
 *
 * The library decrypts only from the start. Groups are read in the file's order, so each read continues
 * the stream of the one before it. Only a read of earlier bytes starts again.
 */
import { damaged, expecting, removed } from '../failure.ts';
import type { Place, PlaceFile } from '../places/place.ts';
import { keyNeeded } from './keys.ts';

/** `verify` has a stream open for each snapshot, and each stream holds a few such pieces. */
const READ_BYTES = 2 * 1024 * 1024;

/** `show` gets the number of stored bytes that have been read. */
export function decrypted(
  place: Place,
  file: PlaceFile,
  show?: (bytes: number) => void,
): AsyncGenerator<Uint8Array, void> {
  const path = place.pathOf(file.name);
  if (place.identities === undefined) throw keyNeeded(path, []);
  async function* stored() {
    for (let at = 0; at < file.bytes; at += READ_BYTES) {
      const bytes = await place.read(file.name, at, Math.min(file.bytes, at + READ_BYTES));
      if (bytes === null) throw removed(path);
      show?.(at + bytes.length);
      yield bytes;
    }
  }
  return place.identities.decryptStream(stored(), path);
}

interface Cursor {
  readonly stream: AsyncGenerator<Uint8Array, void>;
  /** The stream's latest piece, which starts at byte `at`. */
  piece: Uint8Array;
  at: number;
}

/** For a file whose key is known to be given. `dataEnd` is where its last group ends. */
export function plaintextReader(place: Place, file: PlaceFile, dataEnd: number) {
  let idle: Cursor | null = null;
  const read = async (from: number, to: number): Promise<Buffer> => {
    const cursor: Cursor =
      idle !== null && idle.at <= from
        ? idle
        : { stream: decrypted(place, file), piece: new Uint8Array(), at: 0 };
    // A concurrent read, or one after a failure, gets a stream of its own.
    idle = null;
    const parts: Uint8Array[] = [];
    while (true) {
      const { piece, at } = cursor;
      if (at + piece.length > from) parts.push(piece.subarray(Math.max(0, from - at), to - at));
      if (at + piece.length >= to) break;
      const next = await cursor.stream.next();
      if (next.done) break;
      [cursor.piece, cursor.at] = [next.value, at + piece.length];
    }
    if (to < dataEnd) idle = cursor;
    // The rest is read too, because `age` would refuse a file whose end is damaged.
    else for await (const _ of cursor.stream);
    return Buffer.concat(parts);
  };
  return (from: number, to: number): Promise<Buffer> =>
    read(from, to).catch((error) => {
      expecting('BACKUP_ENCRYPTED')(error);
      throw damaged(place.pathOf(file.name), 'has a damaged header');
    });
}
