/** Corrupts the files of a stopped node. */
import { closeSync, openSync, readdirSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { fromHex } from '../../../src/base/bytes.ts';
import { decodeIdentity } from '../../../src/core/identity/format.ts';
import { IDENTITY_FILE } from '../../../src/core/identity/state.ts';
import { BLOCK_BYTES, type FlushHeader, readFlushHeader } from '../../../src/core/wal/flush.ts';
import { segmentFile, sequenceOf } from '../../../src/core/wal/state.ts';
import { demand } from '../harness/verdict.ts';

const DAMAGED_BYTES = 4096;

/** Overwrites the middle of the data in the fullest live segment of the log. */
export function damageLog(directory: string): void {
  const flushes = lastFlushes(directory);
  const firstLive = Math.max(...flushes.map((flush) => flush.firstLive));
  const [fullest] = flushes
    .map(({ position }) => position)
    .filter(({ sequence, offset }) => sequence >= firstLive && offset > 4 * DAMAGED_BYTES)
    .sort((left, right) => right.offset - left.offset);
  demand(fullest !== undefined, `there is no log to damage in ${directory}`);
  overwrite(join(directory, segmentFile(fullest.sequence)), fullest.offset / 2);
}

export function overwrite(file: string, at: number): void {
  const descriptor = openSync(file, 'r+');
  writeSync(descriptor, new Uint8Array(DAMAGED_BYTES).fill(0x5a), 0, DAMAGED_BYTES, at);
  closeSync(descriptor);
}

/**
 * The header of the last flush in each segment that has one. A reused file is not zeroed, so only
 * the headers tell where its data ends.
 */
function lastFlushes(directory: string): FlushHeader[] {
  const reading = decodeIdentity(readFileSync(join(directory, IDENTITY_FILE)));
  demand(reading.kind === 'identity', `the identity file in ${directory} cannot be read`);
  const store = fromHex(reading.identity.storeId);
  return readdirSync(directory).flatMap((name) => {
    const sequence = sequenceOf(name);
    if (sequence === 0) return [];
    const bytes = readFileSync(join(directory, name));
    for (let at = bytes.length - BLOCK_BYTES; at >= 0; at -= BLOCK_BYTES) {
      const header = readFlushHeader(bytes, at, store, sequence);
      if (header !== null) return [header];
    }
    return [];
  });
}
