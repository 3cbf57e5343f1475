/** The kinds of data with which peaks.ts fills a quota. */
import type { Words } from '../heavy/exchange.ts';

/** The commands that write piece number `piece`. Round 0 adds it, and later rounds keep its size. */
export type Shape = (piece: number, round: number) => Words[];

const STRING_BYTES = 4000;
const ELEMENTS_PER_PIECE = 20;

export const STRINGS: Shape = (piece, round) => [
  ['SET', `key:${piece}`, `${round}`.padEnd(STRING_BYTES, 'x')],
];

/** A piece has some elements of a hash, a set, a sorted set and a list. */
const collections =
  (keyOf: (piece: number) => number, elementBytes: number): Shape =>
  (piece, round) => {
    const key = keyOf(piece);
    const names = Array.from({ length: ELEMENTS_PER_PIECE }, (_, at) => `${at}:${piece}`);
    const elements = names.map((name) => name.padEnd(elementBytes, 'x'));
    const value = `${round}`.padEnd(elementBytes, 'x');
    return [
      ['HSET', `hash:${key}`, ...names.flatMap((name) => [name, value])],
      ['SADD', `set:${key}`, ...elements],
      ['ZADD', `zset:${key}`, ...elements.flatMap((it) => [`${(piece + round) % 997}`, it])],
      ...(round > 0 ? [['LPOP', `list:${key}`, `${ELEMENTS_PER_PIECE}`]] : []),
      ['RPUSH', `list:${key}`, ...elements],
    ];
  };

export const SMALL_COLLECTIONS = collections((piece) => piece, 40);
/** Elements of this size leave the most unused space in pages. */
export const LARGE_COLLECTIONS = collections((piece) => piece % 2, 200);
