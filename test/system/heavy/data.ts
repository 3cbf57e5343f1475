/** The keys and values that the heavy commands work on. */
import type { Address } from '../../../src/client/address.ts';
import { encodeCommands } from '../../../src/core/protocol/resp/client.ts';
import { KEY_BYTES_MAX } from '../../../src/core/types.ts';
import { repeated, succeed, type Words } from './exchange.ts';

export const MIB = 1024 * 1024;
const KEYS_PER_BATCH = 20_000;
const LONG_KEYS = 16;

export const scaled = (full: number, scale: number): number =>
  Math.max(1, Math.round(full * scale));

/** Digits, so that a short one is also a number. */
export const valueOfSize = (bytes: number): Uint8Array => new Uint8Array(bytes).fill(0x31);

export const shortKey = (n: number): string => n.toString(36);

/** A pattern of `bytes` bytes that nearly matches at every place of a long key. */
export const slowPattern = (bytes: number): string => `*${'a'.repeat(bytes - 3)}b*`;

export const flush = (address: Address): Promise<void> =>
  succeed(address, repeated(['FLUSHALL'], 1));

export async function store(address: Address, keys: Words, bytes: number): Promise<void> {
  for (const key of keys) await succeed(address, repeated(['SET', key, valueOfSize(bytes)], 1));
}

export function storeLongKeys(address: Address): Promise<void> {
  const keys = Array.from({ length: LONG_KEYS }, (_, n) => `${n}`.padEnd(KEY_BYTES_MAX, 'a'));
  return store(address, keys, 1);
}

/** Sends the commands for the first `count` short keys, a batch at a time. */
export async function forShortKeys(
  address: Address,
  count: number,
  commandsOf: (keys: readonly string[]) => readonly Words[],
): Promise<void> {
  for (let from = 0; from < count; from += KEYS_PER_BATCH) {
    const length = Math.min(KEYS_PER_BATCH, count - from);
    const keys = Array.from({ length }, (_, n) => shortKey(from + n));
    await succeed(address, [encodeCommands(commandsOf(keys))]);
  }
}

export const storeShortKeys = (address: Address, count: number): Promise<void> =>
  forShortKeys(address, count, (keys) => [['MSET', ...keys.flatMap((key) => [key, '1'])]]);
