/** The messages of the channel EFFECTS. docs/internals/formats/peer-frame.md has their fields. */

import { getU32, getU64, isSafeU64, putU32, putU64 } from '../../base/bytes.ts';
import { entryHeaderCrc, entryIndex, entryTerm } from '../../core/entry.ts';
import { areWellFormed, ENTRY_EFFECTS_BYTES_MAX } from '../../core/features/scripts/public.ts';
import type { PeerFrameView } from '../../core/protocol/peer-frame.ts';
import type { EffectsRecord } from '../group-state/log-progress.ts';

export const EFFECTS_TYPE = { RECORD: 1, PROGRESS: 2 } as const;

const RECORD_HEAD_BYTES = 32;
const PROGRESS_BYTES = 24;

/** A leader has sent the records through `applied`. Those through `commit` may follow. */
export interface LeaderProgress {
  readonly term: number;
  readonly applied: number;
  readonly commit: number;
}

type Body = Pick<PeerFrameView, 'bytes' | 'bodyAt' | 'bodyBytes'>;

/** Returns the parts of the message's body. */
export function encodeRecord(
  entry: Uint8Array,
  chain: { readonly low: number; readonly high: number },
  effects: Uint8Array,
): Uint8Array[] {
  const head = new Uint8Array(RECORD_HEAD_BYTES);
  putU64(head, 0, entryIndex(entry));
  putU64(head, 8, entryTerm(entry));
  putU32(head, 16, entryHeaderCrc(entry));
  putU32(head, 20, chain.low);
  putU32(head, 24, chain.high);
  putU32(head, 28, effects.length);
  return [head, effects];
}

/** Copies the effects, so that the record does not keep its frame alive. Null: it is ill-formed. */
export function decodeRecord({ bytes, bodyAt: at, bodyBytes }: Body): EffectsRecord | null {
  if (bodyBytes < RECORD_HEAD_BYTES || !isSafeU64(bytes, at) || !isSafeU64(bytes, at + 8)) {
    return null;
  }
  const size = getU32(bytes, at + 28);
  if (size > Math.min(bodyBytes - RECORD_HEAD_BYTES, ENTRY_EFFECTS_BYTES_MAX)) return null;
  const from = at + RECORD_HEAD_BYTES;
  const effects = new Uint8Array(bytes.subarray(from, from + size));
  if (!areWellFormed(effects)) return null;
  return {
    index: getU64(bytes, at),
    term: getU64(bytes, at + 8),
    headerCrc: getU32(bytes, at + 16),
    chainLow: getU32(bytes, at + 20),
    chainHigh: getU32(bytes, at + 24),
    effects,
  };
}

export function encodeProgress({ term, applied, commit }: LeaderProgress): Uint8Array[] {
  const body = new Uint8Array(PROGRESS_BYTES);
  putU64(body, 0, term);
  putU64(body, 8, applied);
  putU64(body, 16, commit);
  return [body];
}

export function decodeProgress({ bytes, bodyAt: at, bodyBytes }: Body): LeaderProgress | null {
  if (bodyBytes < PROGRESS_BYTES) return null;
  if (!isSafeU64(bytes, at) || !isSafeU64(bytes, at + 8) || !isSafeU64(bytes, at + 16)) return null;
  return {
    term: getU64(bytes, at),
    applied: getU64(bytes, at + 8),
    commit: getU64(bytes, at + 16),
  };
}
