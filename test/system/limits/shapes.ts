/**
 * A shape describes commands of any size in a few bytes. It becomes words for a client, Lua that
 * builds the same words inside the store, or one line for a finding.
 */
import type { Word } from '../../../src/core/protocol/resp/client.ts';

export interface Piece {
  readonly text: string;
  /** The word is padded to this length. Null: it is not padded. */
  readonly bytes: number | null;
  /** The word ends with a number that differs in each repetition and each round. */
  readonly isNumbered: boolean;
  /** It follows the padding of a word that is not numbered. */
  readonly ending?: string;
}

export interface Shape {
  readonly head: readonly Piece[];
  /** These words stand `times` times between the head and the tail. */
  readonly repeated: readonly Piece[];
  readonly times: number;
  readonly tail: readonly Piece[];
  /** How often the whole command runs. */
  readonly rounds: number;
}

/** All numbers have the same width, so that all words of a piece have the same length. */
const FIRST_NUMBER = 1_000_000;
const NUMBER_BYTES = `${FIRST_NUMBER}`.length;
/** It is a digit, so that a padded number is still a number. */
const PADDING = '0';

export const literal = (text: string): Piece => ({ text, bytes: null, isNumbered: false });

/** In Lua it stands for the last reply of the block before, which has granted a lease. */
export const TOKEN = literal('1');

export const single = (head: readonly Piece[]): Shape => ({
  head,
  repeated: [],
  times: 1,
  tail: [],
  rounds: 1,
});

export const shapeOf = (...words: readonly string[]): Shape => single(words.map(literal));

const tailBytes = ({ isNumbered, ending = '' }: Piece): number =>
  isNumbered ? NUMBER_BYTES : ending.length;

/** The length of a word without its number or its ending. */
const stemBytes = (piece: Piece): number =>
  piece.bytes === null ? piece.text.length : Math.max(0, piece.bytes - tailBytes(piece));

export const bytesOf = (pieces: readonly Piece[]): number =>
  pieces.reduce((sum, it) => sum + stemBytes(it) + tailBytes(it), 0);

export function wordOf(piece: Piece, number: number): Buffer {
  const word = Buffer.alloc(bytesOf([piece]), PADDING);
  word.write(piece.text, 'latin1');
  word.write(
    piece.isNumbered ? `${FIRST_NUMBER + number}` : (piece.ending ?? ''),
    stemBytes(piece),
  );
  return word;
}

export function commandsOf({ head, repeated, times, tail, rounds }: Shape): Word[][] {
  // A million strings cost much less than a million buffers.
  const word = (it: Piece, number: number): Word =>
    it.bytes !== null ? wordOf(it, number) : it.text + (it.isNumbered ? FIRST_NUMBER + number : '');
  return Array.from({ length: rounds }, (_, round) => {
    const words = head.map((it) => word(it, round));
    for (let time = 0; time < times; time++) {
      for (const it of repeated) words.push(word(it, round * times + time));
    }
    return words.concat(tail.map((it) => word(it, round)));
  });
}

const quoted = (text: string): string =>
  `'${text.replace(/[^ -&(-[\]-~]/g, (it) => `\\${`${it.charCodeAt(0)}`.padStart(3, '0')}`)}'`;

/** A block that runs the shape, and leaves its last reply in the variable `reply`. */
export function luaOf({ head, repeated, times, tail, rounds }: Shape, call: string): string {
  const stems: string[] = [];
  const word = (piece: Piece, number: string): string => {
    if (piece === TOKEN) return 'token';
    const text = piece.text.slice(0, stemBytes(piece));
    const padding = stemBytes(piece) - text.length;
    const stem =
      padding === 0 ? quoted(text) : `stems[${stems.push(`${quoted(text)}..pad(${padding})`)}]`;
    if (piece.ending !== undefined) return `${stem}..${quoted(piece.ending)}`;
    return piece.isNumbered ? `${stem}..(${FIRST_NUMBER}+${number})` : stem;
  };
  const adding = (pieces: readonly Piece[], number: string): string =>
    pieces.map((it) => `words[#words+1]=${word(it, number)}`).join(' ');
  const all = [...head, ...repeated, ...tail];
  // A call in Lua has at most 250 arguments in its text.
  const body =
    times === 1 && all.length < 200
      ? `reply=${call}(${all.map((it) => word(it, 'round'))})`
      : `local words={} ${adding(head, 'round')} ` +
        `for time=0,${times - 1} do ${adding(repeated, `round*${times}+time`)} end ` +
        `${adding(tail, 'round')} reply=${call}(unpack(words))`;
  return `do local token,stems=reply,{${stems}} for round=0,${rounds - 1} do ${body} end end`;
}

/** The blocks of `luaOf` need this before them. `string.rep` alone would use up a script's memory. */
export const LUA_START = `local reply
local function pad(bytes)
  if bytes<1024 then return string.rep('${PADDING}',bytes) end
  local part=pad(math.floor(bytes/8))
  return part..part..part..part..part..part..part..part..pad(bytes%8)
end`;

export function textOfPiece({ text, bytes, isNumbered }: Piece): string {
  const shown = text.slice(0, 40);
  const length = bytes ?? (shown === text ? null : text.length);
  const word = /^[!-~]+$/.test(shown) ? shown : quoted(shown);
  return word + (isNumbered ? '<n>' : '') + (length === null ? '' : `<${length} bytes>`);
}

export function textOf({ head, repeated, times, tail, rounds }: Shape): string {
  const middle = repeated.map(textOfPiece);
  const words = [
    ...head.slice(0, 24).map(textOfPiece),
    ...(head.length > 24 ? ['…'] : []),
    ...(times === 1 ? middle : [`(${middle.join(' ')})×${times}`]),
    ...tail.map(textOfPiece),
  ];
  return (rounds === 1 ? '' : `${rounds} times `) + words.join(' ');
}
