/** The timeout of a blocking pop. Scripts see these errors, so they are replicated behaviour. */
import { parseLongDouble } from '../../../base/long-double.ts';
import { I64_MAX } from '../../../base/text.ts';
import type { Arguments } from '../../commands/arguments.ts';

const NEGATIVE = 'ERR timeout is negative';
const OUT_OF_RANGE = 'ERR timeout is out of range';
/** Redis refuses a timeout whose sum with the time overflows. */
const MS_MAX = I64_MAX - 2n ** 41n;

/** Reads seconds. Returns milliseconds, or the text of an error. 0 means for ever. */
export function readTimeout(args: Arguments, word: number): number | string {
  const ms = secondsInMs(args, word);
  if (ms === null) return 'ERR timeout is not a float or out of range';
  if (ms < 0n) return NEGATIVE;
  return ms > MS_MAX ? OUT_OF_RANGE : Number(ms);
}

/** Converts a word with seconds to milliseconds, and rounds up. Null: the word is no number. */
function secondsInMs(args: Arguments, word: number): bigint | null {
  const whole = args.bigint(word);
  if (whole !== null) return whole * 1000n;
  const at = args.at[word]!;
  const seconds = parseLongDouble(args.source, at, at + args.bytes[word]!);
  if (seconds === null) return null;
  if (seconds === 'infinite') return args.source[at] === 0x2d ? -1n : I64_MAX;
  return -((-1000n * seconds.mantissa) << BigInt(seconds.exponent));
}
