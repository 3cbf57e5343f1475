/**
 * The state hash: a hash chain over the entries. It lets replicas detect divergence at once.
 *
 *   chain = wyhash64(bytes, seed 0) of
 *     0  u64 previous chain          16  u64 revision
 *     8  u32 header CRC of the entry 24  u64 live keys
 *    12  u32 command count           32  u64 logical bytes
 *    from feature level 4 on:        40  u64 digest of all records
 *    then one outcome byte per command
 *
 * From level 5 on, the CRC is XORed with that of the named settings, which is 0 for the usual ones.
 * Below level 4 the chain covers only the outcomes of commands and the size of their effects.
 */

import { putU32, putU64 } from '../../base/bytes.ts';
import { SINCE } from '../capabilities.ts';
import type { EntryHeader } from '../entry.ts';
import { namedChecksum } from '../named-settings.ts';
import type { ResultLane } from '../results.ts';
import { hasCapability } from './databases.ts';
import type { StoreState } from './state.ts';
import { liveKeys, logicalBytes, recordsDigest } from './totals.ts';

const HEAD_BYTES = 40;
const DIGEST_BYTES = 8;

/** Advances the chain; the entry's rows are those of `lane` from `firstRow` on. */
export function advanceChain(
  state: StoreState,
  header: EntryHeader,
  lane: ResultLane,
  firstRow: number,
): void {
  const { scratch, settings } = state;
  if (settings !== scratch.chainSettings) {
    scratch.chainSettings = settings;
    const hasNamed = settings !== null && settings.featureLevel >= SINCE.namedSettings;
    scratch.chainSettingsCrc = hasNamed ? namedChecksum(settings.named) | 0 : 0;
  }
  const outcomesAt = HEAD_BYTES + (hasCapability(state, SINCE.hashedValues) ? DIGEST_BYTES : 0);
  const size = outcomesAt + lane.count - firstRow;
  if (scratch.chainBytes.length < size) scratch.chainBytes = new Uint8Array(size * 2);
  const bytes = scratch.chainBytes;
  putU32(bytes, 0, state.chainLow);
  putU32(bytes, 4, state.chainHigh);
  putU32(bytes, 8, (header.headerCrc ^ scratch.chainSettingsCrc) >>> 0);
  putU32(bytes, 12, header.count);
  putU64(bytes, 16, state.revision);
  putU64(bytes, 24, liveKeys(state));
  const usedBytes = logicalBytes(state);
  if (usedBytes > state.peakBytes) state.peakBytes = usedBytes;
  putU64(bytes, 32, usedBytes);
  if (outcomesAt > HEAD_BYTES) {
    const { low, high } = recordsDigest(state, scratch.chainDigest);
    putU32(bytes, HEAD_BYTES, low);
    putU32(bytes, HEAD_BYTES + 4, high);
  }
  for (let row = firstRow; row < lane.count; row++) {
    bytes[outcomesAt + row - firstRow] = lane.status[row]!;
  }
  scratch.chainHash.hash(bytes, 0, size);
  state.chainHigh = scratch.chainHash.high;
  state.chainLow = scratch.chainHash.low;
}
