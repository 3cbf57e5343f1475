/** DIGEST, and the conditions IFDEQ and IFDNE of SET and DELEX. */
import { SINCE } from '../../capabilities.ts';
import { lengthOfBlocks } from '../../commands/cells/blocks.ts';
import { DIGEST_DIGITS, digestOf } from '../../commands/digest.ts';
import { notWholeText } from '../../commands/key-space.ts';
import { error, type Reply, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import { commands, ONE_KEY, READS, type Run, type Translation } from '../../commands/row.ts';
import { CONDITION } from '../../transaction.ts';

export const DIGEST_OPTIONS = ['IFDEQ', 'IFDNE'] as const;
const BAD_DIGEST = error('ERR must be exactly 16 hexadecimal characters');

/**
 * Decides the option whose digest is in `word`, for the key in word 1. Steps know no digests, so it
 * returns a CONDITION with the same outcome. A reply is an error.
 */
export function digestCondition(call: Translation, word: number): number | Reply {
  const { args } = call;
  const blocks = call.collectionAt!(1);
  const refusal = blocks && notWholeText(lengthOfBlocks(blocks), call.memoryBytesMax!);
  if (refusal !== null) return error(refusal);
  const digest = call.digestAt!(1);
  if (digest !== null && args.bytes[word] !== DIGEST_DIGITS) return BAD_DIGEST;
  const isEqual = digest !== null && args.text(word).toLowerCase() === digest;
  const holds = isEqual === args.is(word - 1, 'IFDEQ');
  return holds === (digest !== null) ? CONDITION.PRESENT : CONDITION.ABSENT;
}

const digest: Run = (args, keys, out) => {
  const key = keys.string(args, 1);
  if (key === null) return out.error(WRONG_TYPE_TEXT);
  const refusal = notWholeText(keys.length(key), keys.memoryBytesMax);
  if (refusal !== null) return out.error(refusal);
  const text = digestOf(key, keys);
  if (text === null) out.null();
  else out.string(text);
};

export const DIGEST_COMMANDS = commands('string', SINCE.redis8, [
  ['DIGEST key', 2, READS, ONE_KEY, digest, 'Returns a hash of a value, for IFDEQ and IFDNE'],
]);
