/** Recognizes the most frequent commands by their bytes, for the paths that skip the table (ADR 0059). */
import { getU32BE } from '../../base/bytes.ts';
import type { Arguments } from './arguments.ts';
import type { Command } from './row.ts';

const LOWER_CASE = 0x2020_2020;
/** The first four letters of the names, or all three. */
const MGET = 0x6d67_6574;
const GET = 0x67_6574;
const SET = 0x73_6574;
const TIME_MAX = 2 ** 40;

/** Whether the words are a GET or a SET without options. */
export function isPlainGetOrSet({ source, at, bytes, count }: Arguments): boolean {
  if (bytes[0] !== 3) return false;
  const from = at[0]!;
  const name = (source[from]! << 16) | (source[from + 1]! << 8) | source[from + 2]! | 0x20_2020;
  return count === 2 ? name === GET : count === 3 && name === SET;
}

/** Whether the name at `at` starts like MGET. */
export const mayBeMget = (bytes: Uint8Array, at: number): boolean =>
  (getU32BE(bytes, at) | LOWER_CASE) === MGET;

/** The time to live in milliseconds that SET … EX, SET … PX, SETEX or PSETEX gives. 0: the words have another form. */
export function timeToLive({ name }: Command, args: Arguments): number {
  let unitMs = 0;
  if (args.count === 5 && name === 'set')
    unitMs = args.is(3, 'EX') ? 1000 : args.is(3, 'PX') ? 1 : 0;
  else if (args.count === 4) unitMs = name === 'setex' ? 1000 : name === 'psetex' ? 1 : 0;
  const time = unitMs === 0 ? 0 : (args.integer(args.count === 5 ? 4 : 2) ?? 0);
  return time > 0 && time < TIME_MAX ? time * unitMs : 0;
}
