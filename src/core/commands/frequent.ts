/** Recognizes the most frequent commands by their bytes, for the paths that skip the table (ADR 0042). */
import { getU32BE } from '../../base/bytes.ts';
import type { Arguments } from './arguments.ts';

const LOWER_CASE = 0x2020_2020;
/** The first four letters of the names, or all three. */
const MGET = 0x6d67_6574;
const SETE = 0x7365_7465;
const PSET = 0x7073_6574;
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

/** The first four bytes of a name, in lower case. The functions below take that as `name`. */
export const nameStartAt = (bytes: Uint8Array, at: number): number =>
  getU32BE(bytes, at) | LOWER_CASE;

export const mayBeMget = (name: number): boolean => name === MGET;

export const mayBeTimedSet = (name: number): boolean => name >>> 8 === SET || name === PSET;

/** Of SET … EX, SET … PX, SETEX or PSETEX, in milliseconds. 0: the words have another form. */
export function timeToLive(args: Arguments, name: number): number {
  let unitMs = 0;
  if (args.count === 5 && args.bytes[0] === 3 && name !== PSET) {
    unitMs = args.is(3, 'EX') ? 1000 : args.is(3, 'PX') ? 1 : 0;
  } else if (args.count === 4) {
    unitMs = name === SETE && args.is(0, 'SETEX') ? 1000 : args.is(0, 'PSETEX') ? 1 : 0;
  }
  const time = unitMs === 0 ? 0 : (args.integer(args.count === 5 ? 4 : 2) ?? 0);
  return time > 0 && time < TIME_MAX ? time * unitMs : 0;
}
