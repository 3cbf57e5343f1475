/** LCS finds the longest common subsequence of two values, by dynamic programming. */
import { BRIEF } from '../../../base/byte-pool.ts';
import { WORK } from '../../budget/budget.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import type { KeySpace, StringKey } from '../../commands/key-space.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT } from '../../commands/replies.ts';
import { commands, READS, type Run, SLOW, TWO_KEYS } from '../../commands/row.ts';
import type { RespWriter } from '../../commands/writer.ts';

/** The table has a cell for each pair of bytes. With one very short value, this many take 0.1 s. */
const CELLS_MAX = 2 ** 24;

interface Options {
  wantsLength: boolean;
  wantsPlaces: boolean;
  wantsLengths: boolean;
  lengthMin: number;
}

/** A run of bytes that both values have: where it starts in each, and its length. */
interface Match {
  left: number;
  right: number;
  length: number;
}

/** The options, or the text of an error. */
function readOptions(args: Arguments): Options | string {
  const options = { wantsLength: false, wantsPlaces: false, wantsLengths: false, lengthMin: 0 };
  for (let word = 3; word < args.count; word++) {
    if (args.is(word, 'LEN')) options.wantsLength = true;
    else if (args.is(word, 'IDX')) options.wantsPlaces = true;
    else if (args.is(word, 'WITHMATCHLEN')) options.wantsLengths = true;
    else if (args.is(word, 'MINMATCHLEN') && ++word < args.count) {
      const lengthMin = args.integer(word);
      if (lengthMin === null) return NOT_AN_INTEGER_TEXT;
      options.lengthMin = lengthMin;
    } else return SYNTAX_ERROR_TEXT;
  }
  if (!options.wantsLength || !options.wantsPlaces) return options;
  return 'ERR If you want both the length and indexes, please just use IDX.';
}

const wordsFor = (bits: number): number => (bits + 31) >>> 5;

/** For each byte that `left` has: a bit for each of its places in `right`. */
function placesOf(left: Uint8Array, right: Uint8Array): (Int32Array | null)[] {
  const places: (Int32Array | null)[] = new Array(256).fill(null);
  for (let i = 0; i < left.length; i++)
    places[left[i]!] ??= BRIEF.column(Int32Array, wordsFor(right.length));
  for (let j = 0; j < right.length; j++) {
    const bits = places[right[j]!]!;
    if (bits !== null) bits[j >>> 5]! |= 1 << j;
  }
  return places;
}

/**
 * Row i is for the first i bytes of `left`. Its bit j is set if byte j of `right` makes the
 * subsequence longer. An addition computes 32 cells at once (Crochemore and others 2001).
 */
function tableOf(left: Uint8Array, right: Uint8Array): Int32Array {
  const words = wordsFor(right.length);
  const places = placesOf(left, right);
  const table = BRIEF.column(Int32Array, (left.length + 1) * words);
  for (let i = 0, at = 0; i < left.length; i++) {
    const bits = places[left[i]!]!;
    for (let word = 0, carry = 0; word < words; word++, at++) {
      const level = ~table[at]!;
      const matched = level & bits[word]!;
      const sum = (level + matched + carry) | 0;
      carry = (matched | (level & ~sum)) >>> 31;
      table[at + words] = ~(sum | (level ^ matched));
    }
  }
  return table;
}

/** The matches, the last one first. Among subsequences of equal length it picks Redis' one. */
function matchesOf(left: Uint8Array, right: Uint8Array): Match[] {
  const words = wordsFor(right.length);
  const table = tableOf(left, right);
  const matches: Match[] = [];
  for (let i = left.length, j = right.length; i > 0 && j > 0;) {
    if (left[i - 1] === right[j - 1]) {
      const next = matches.at(-1);
      const length = next?.left === i && next.right === j ? matches.pop()!.length + 1 : 1;
      matches.push({ left: --i, right: --j, length });
    } else if ((table[i * words + ((j - 1) >>> 5)]! & (1 << (j - 1))) !== 0) i--;
    else j--;
  }
  return matches;
}

function writePlaces(out: RespWriter, matches: readonly Match[], options: Options): void {
  const shown = matches.filter(({ length }) => length >= options.lengthMin);
  out.array(shown.length);
  for (const { left, right, length } of shown) {
    out.array(options.wantsLengths ? 3 : 2);
    for (const start of [left, right]) {
      out.array(2);
      out.integer(start);
      out.integer(start + length - 1);
    }
    if (options.wantsLengths) out.integer(length);
  }
}

/** A value that is too long for any table stays unread. */
const bytesOf = (keys: KeySpace, key: StringKey): Uint8Array =>
  keys.length(key) < CELLS_MAX ? keys.bytes(key) : new Uint8Array(0);

const lcs: Run = (args, keys, out) => {
  const [first, second] = [keys.string(args, 1), keys.string(args, 2)];
  if (first === null || second === null) {
    return out.error('ERR The specified keys must contain string values');
  }
  const [left, right] = [bytesOf(keys, first), bytesOf(keys, second)];
  const options = readOptions(args);
  if (typeof options === 'string') return out.error(options);
  const cells = (keys.length(first) + 1) * (keys.length(second) + 1);
  if (cells > CELLS_MAX) {
    return out.error(
      'ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len',
    );
  }
  const steps = left.length * wordsFor(right.length) + 2 * (left.length + right.length);
  if (!keys.charge(steps * WORK.STEP)) return;
  const matches = matchesOf(left, right);
  const total = matches.reduce((sum, { length }) => sum + length, 0);
  if (options.wantsPlaces) {
    out.map(2);
    out.string('matches');
    writePlaces(out, matches, options);
    out.string('len');
  }
  if (options.wantsPlaces || options.wantsLength) return out.integer(total);
  const common = BRIEF.blank(total);
  let end = total;
  for (const match of matches) {
    end -= match.length;
    common.set(left.subarray(match.left, match.left + match.length), end);
  }
  out.bulk(common, 0, total);
};

// biome-ignore format: a table
export const LCS_COMMANDS = commands('string', SINCE.commandWords, [
  ['LCS key1 key2 [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]', -3, READS | SLOW, TWO_KEYS, lcs,
    'Finds the longest common subsequence of two values', { cost: 'square' }],
]);
