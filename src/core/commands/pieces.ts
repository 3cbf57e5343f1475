/**
 * The formats of a request whose long words are sent in pieces (ADR 0132). Numbers are big-endian.
 * See docs/internals/protocol/commands.md.
 *
 *   upload       0 ticket · 16 u32 idle time in ms · 20 u8 last part · 21 u8 1 if it passes a fence
 *   staged word  0 u32 command · 4 u32 word · 8 u32 length, plus IS_STRING
 *
 * The key of the condition STAGED is an upload, followed by its words in the order of the request. Each word
 * with IS_STRING is a part of its own, from 1 on. All other words lie back to back in part 0.
 * The value of a step with the flag STAGED is an upload and a word's length field. The word is its last part.
 */
import { STAGED_MARK } from '../types.ts';

export const UPLOAD = { IDLE_MS: 16, LAST_PART: 20, PASSES_FENCE: 21, BYTES: 22 } as const;
export const STAGED_WORD = { COMMAND: 0, WORD: 4, LENGTH: 8, BYTES: 12 } as const;
export const IS_STRING = 2 ** 31;
export const SHARED_PART = 0;
export const LAST_PART_MAX = 255;
export const PIECE_BYTES_MAX = 1024 * 1024;

/** The name of the catalog's record that gathers one part of an upload. */
export function partName(upload: Uint8Array, part: number): Uint8Array {
  return Uint8Array.of(STAGED_MARK, ...upload.subarray(0, UPLOAD.IDLE_MS), part);
}
