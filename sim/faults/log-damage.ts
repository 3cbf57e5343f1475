/** Removes a whole log, or damages its last synced flush. */

import { fromHex } from '../../src/base/bytes.ts';
import { decodeIdentity } from '../../src/core/identity/format.ts';
import { IDENTITY_FILE } from '../../src/core/identity/state.ts';
import {
  BLOCK_BYTES,
  FLUSH_HEADER_BYTES,
  type FlushHeader,
  type Position,
  readFlushHeader,
} from '../../src/core/wal/flush.ts';
import { encodeFlush } from '../../src/core/wal/payload.ts';
import type { WalState } from '../../src/core/wal/state.ts';
import type { SimulatedDisk } from '../world/disk.ts';
import type { Stream } from '../world/streams.ts';

/** Returns false and removes nothing if the identity file does not record a log yet. */
export function loseLog(disk: SimulatedDisk): boolean {
  const [file] = disk.durableFiles(IDENTITY_FILE);
  const reading = file === undefined ? null : decodeIdentity(file.bytes);
  if (reading?.kind !== 'identity' || !reading.identity.hasLog) return false;
  disk.lose('wal-');
  return true;
}

/** `log` is the state at the power loss. False: the last flush is empty, or no space follows it. */
export function loseLastFlush(disk: SimulatedDisk, log: WalState, stream: Stream): boolean {
  const { config, durableEnd: end, segments, spare } = log;
  const tail = segments.find(({ sequence }) => sequence === end.sequence);
  const file = tail === undefined ? null : disk.find(tail.file);
  const last = file === null ? null : lastHeader(file.durableBytes(), config.storeId, end);
  // Of a segment the last block takes only marks, which have nothing to lose beside their header.
  const isFull = tail !== undefined && end.offset + 2 * BLOCK_BYTES > tail.bytes;
  const position = isFull ? { sequence: spare?.sequence ?? 0, offset: 0 } : end;
  const next = isFull ? disk.find(spare?.file ?? '') : file;
  if (last === null || last.count === 0 || next === null) return false;
  const header = {
    count: 1,
    position,
    previousEnd: end,
    durableThrough: end,
    firstLive: last.firstLive,
    ordinal: last.ordinal + last.count,
    payloadBytes: 2 * FLUSH_HEADER_BYTES,
    groupCount: last.groupCount,
  };
  const [torn] = encodeFlush(config.storeId, header, []);
  next.damage(position.offset, BLOCK_BYTES, (block) => block.fill(0).set(torn!));
  disk.options.faults.count('disk-last-flush', disk.options.node);
  const damagedAt = last.position.offset + FLUSH_HEADER_BYTES + stream.below(last.payloadBytes);
  file!.damage(damagedAt, 1, (byte) => byte.set([byte[0]! ^ 0xee]));
  return true;
}

/** The header of the flush that ends at `end`. */
function lastHeader(bytes: Uint8Array, storeId: string, end: Position): FlushHeader | null {
  const store = fromHex(storeId);
  for (let at = end.offset - BLOCK_BYTES; at >= 0; at -= BLOCK_BYTES) {
    const header = readFlushHeader(bytes, at, store, end.sequence);
    if (header !== null) return header;
  }
  return null;
}
