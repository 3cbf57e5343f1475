/** LCS finds the longest common subsequence of two values, by dynamic programming. */
import { COMMANDS_LEVEL } from '../settings.ts';
import type { Arguments } from './arguments.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT } from './replies.ts';
import { commands, READS, type Run, TWO_KEYS } from './row.ts';
import type { RespWriter } from './writer.ts';

/** The table has a cell for each pair of bytes. This many take some tens of milliseconds. */
const CELLS_MAX = 2 ** 24;
/** A length fits 16 bits, because the shorter value has fewer than 2^12 bytes. */
const CELL_BYTES = 2;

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

/** The matches, the last one first. Among subsequences of equal length it picks Redis' one. */
function matchesOf(left: Uint8Array, right: Uint8Array): Match[] {
  const width = right.length + 1;
  // Cell (i, j): the length for the first i bytes of `left` and the first j of `right`.
  const lengths = new Uint16Array((left.length + 1) * width);
  for (let i = 1; i <= left.length; i++) {
    for (let j = 1, at = i * width + 1; j < width; j++, at++) {
      if (left[i - 1] === right[j - 1]) lengths[at] = lengths[at - width - 1]! + 1;
      else lengths[at] = Math.max(lengths[at - width]!, lengths[at - 1]!);
    }
  }
  const matches: Match[] = [];
  for (let i = left.length, j = right.length; i > 0 && j > 0; ) {
    if (left[i - 1] === right[j - 1]) {
      const next = matches.at(-1);
      const length = next?.left === i && next.right === j ? matches.pop()!.length + 1 : 1;
      matches.push({ left: --i, right: --j, length });
    } else if (lengths[(i - 1) * width + j]! > lengths[i * width + j - 1]!) i--;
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

const lcs: Run = (args, keys, out) => {
  const left = keys.bytes(keys.string(args, 1));
  const right = keys.bytes(keys.string(args, 2));
  const options = readOptions(args);
  if (typeof options === 'string') return out.error(options);
  const cells = (left.length + 1) * (right.length + 1);
  if (cells > CELLS_MAX) {
    return out.error(
      'ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len',
    );
  }
  if (!keys.charge(cells * CELL_BYTES)) return;
  const matches = matchesOf(left, right);
  const total = matches.reduce((sum, { length }) => sum + length, 0);
  if (options.wantsPlaces) {
    out.map(2);
    out.string('matches');
    writePlaces(out, matches, options);
    out.string('len');
  }
  if (options.wantsPlaces || options.wantsLength) return out.integer(total);
  const common = new Uint8Array(total);
  let end = total;
  for (const match of matches) {
    end -= match.length;
    common.set(left.subarray(match.left, match.left + match.length), end);
  }
  out.bulk(common, 0, total);
};

// biome-ignore format: a table
export const LCS_COMMANDS = commands('string', COMMANDS_LEVEL, [
  ['LCS key1 key2 [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]', -3, READS, TWO_KEYS, lcs,
    'Finds the longest common subsequence of two values'],
]);
