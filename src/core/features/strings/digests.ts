/** DIGEST, and the conditions IFDEQ and IFDNE of SET and DELEX. */
import { SINCE } from '../../capabilities.ts';
import { DIGEST_DIGITS, digestOf } from '../../commands/digest.ts';
import { error, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import { commands, ONE_KEY, READS, type Run, type Translation } from '../../commands/row.ts';
import { CONDITION } from '../../transaction.ts';

export const DIGEST_OPTIONS = ['IFDEQ', 'IFDNE'] as const;
export const BAD_DIGEST = error('ERR must be exactly 16 hexadecimal characters');

/**
 * Decides the option whose digest is in `word`, for the key in word 1. Steps know no digests, so it
 * returns a CONDITION with the same outcome. Null: the word is no digest.
 */
export function digestCondition(call: Translation, word: number): number | null {
  const { args } = call;
  const digest = call.digestAt!(1);
  if (digest !== null && args.bytes[word] !== DIGEST_DIGITS) return null;
  const isEqual = digest !== null && args.text(word).toLowerCase() === digest;
  const holds = isEqual === args.is(word - 1, 'IFDEQ');
  return holds === (digest !== null) ? CONDITION.PRESENT : CONDITION.ABSENT;
}

const digest: Run = (args, keys, out) => {
  const key = keys.string(args, 1);
  if (key === null) return out.error(WRONG_TYPE_TEXT);
  const text = digestOf(key, keys);
  if (text === null) out.null();
  else out.string(text);
};

export const DIGEST_COMMANDS = commands('string', SINCE.redis8, [
  ['DIGEST key', 2, READS, ONE_KEY, digest, 'Returns a hash of a value, for IFDEQ and IFDNE'],
]);
