/**
 * Only a value may be longer than 8 MiB. Any other word is stored in one record, or becomes one string of
 * JavaScript. The trait `mayBeLong` of a command's row says which of its words are values.
 */
import { VALUE_BYTES_MAX } from '../types.ts';
import type { Arguments } from './arguments.ts';

export type MayBeLong = (args: Arguments, word: number) => boolean;

export const ANY_WORD: MayBeLong = () => true;
/** The command ends with pairs of a name and a value. */
export const VALUES_OF_PAIRS: MayBeLong = (args, word) => (args.count - word) % 2 === 1;
/** The words after a script's `numkeys`, or after the first two arguments of any command. */
export const AFTER_TWO: MayBeLong = (_, word) => word > 2;

/** Returns the error for the first long word that is no value, or null. */
export function longWordError(
  { mayBeLong }: { readonly mayBeLong: MayBeLong | null },
  args: Arguments,
): string | null {
  for (let word = 1; word < args.count; word++) {
    if (args.bytes[word]! > VALUE_BYTES_MAX && mayBeLong?.(args, word) !== true)
      return `ERR argument ${word} is longer than 8 MiB, which only a value may be. Use a shorter name or member`;
  }
  return null;
}

export const tooLongText = (what: string, bytesMax: number): string =>
  `ERR ${what} cannot be longer than ${bytesMax} bytes (a quarter of request-memory, or proto-max-bulk-len)`;
