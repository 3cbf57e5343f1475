/** Tells whether the file of lost writes, as it is on disk, has a given line. It keeps 8 bytes for each. */

import { createHash, type Hash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { EXIT } from '../../base/exit.ts';
import { placeOf } from '../../base/lists.ts';
import { countText, type Progress } from '../../terminal/progress.ts';
import { TransferFailure } from '../../transfer/failure.ts';

const newHash = (): Hash => createHash('sha256');
const numberOf = (hash: Hash): number => hash.digest().readUIntBE(0, 6);

/** A line includes its line end, so one that was cut short is not found. */
export async function readSavedLines(path: string, progress: Progress) {
  const hashes = await hashesIn(path, progress).catch(({ message }) => {
    throw new TransferFailure(
      EXIT.ERROR,
      `cannot read ${path} (${message}), so nothing was deleted.`,
    );
  });
  return (line: string): boolean => {
    const wanted = numberOf(newHash().update(line));
    return hashes[placeOf(hashes, wanted)] === wanted;
  };
}

async function hashesIn(path: string, progress: Progress): Promise<Float64Array> {
  const hashes: number[] = [];
  let hash = newHash();
  for await (let rest of createReadStream(path) as AsyncIterable<Buffer>) {
    for (let end = rest.indexOf('\n'); end >= 0; end = rest.indexOf('\n')) {
      hashes.push(numberOf(hash.update(rest.subarray(0, end + 1))));
      [hash, rest] = [newHash(), rest.subarray(end + 1)];
    }
    hash.update(rest);
    progress.show(`reading ${path}: ${countText(hashes.length, 'line')}`, 0, 0);
  }
  return Float64Array.from(hashes).sort();
}
