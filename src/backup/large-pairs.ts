/**
 * Below feature level 6, a field with its value, or a consumer's name with its group's, may fill a
 * whole request (core/commands/pairs.ts). No tool can write such a pair again. So tools name its key,
 * and go on without the pair.
 */

import { exceedsPair } from '../core/commands/pairs.ts';
import { TX_BYTES_MAX } from '../core/transaction.ts';
import { VALUE_BYTES_MAX } from '../core/types.ts';
import { printable } from '../terminal/quoting.ts';
import type { Words } from './restore/target.ts';

const BYTES_SHOWN = 60;
/** A request also has a head, and the command that opens the closed group. */
const GUARD_BYTES = 1024;

const bytesOf = (word: unknown): number => (word instanceof Uint8Array ? word.length : 0);

/** About what a command takes of a request. A word that is not bytes is a name, a number or an id. */
const sizeOf = (words: Words): number =>
  words.reduce<number>(
    (sum, word) => sum + (typeof word === 'string' ? word.length : bytesOf(word) || 20) + 4,
    8,
  );

/** `otherBytes` is what the caller adds to each request. */
export const fitsRequest = (words: Words, otherBytes = 0): boolean =>
  !hasLargePair(words) || sizeOf(words) + GUARD_BYTES + otherBytes <= TX_BYTES_MAX;

/** Whether a cluster that serves clients would refuse the command. */
export const hasLargePair = (words: Words): boolean =>
  words.every((word) => bytesOf(word) <= VALUE_BYTES_MAX) &&
  words.some((word, at) => at > 0 && exceedsPair(bytesOf(words[at - 1]), bytesOf(word)));

export const largePairText = (
  key: Uint8Array,
  database: number,
  leftOut: 'that element' | 'the key',
): string =>
  `the key that starts with ${printable(key.subarray(0, BYTES_SHOWN))} in database ${database} has a field or ` +
  `a consumer of more than 15 MiB, so ${leftOut} is left out. See docs/operate/upgrades.md#elements-above-the-limit`;
