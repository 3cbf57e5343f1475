/** The kinds of data with which main.ts fills a quota. */
import type { Words } from '../heavy/exchange.ts';

/** The commands that write piece number `piece`. Round 0 adds it, and later rounds keep its size. */
export type Shape = (piece: number, round: number) => Words[];

const ELEMENTS_PER_PIECE = 20;

const strings =
  (valueBytes: number): Shape =>
  (piece, round) => [['SET', `key:${piece}`, `${round}`.padEnd(valueBytes, 'x')]];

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

export const shapesOf = (valueBytes: number): ReadonlyMap<string, Shape> =>
  new Map([
    ['strings', strings(valueBytes)],
    ['small-collections', collections((piece) => piece, 40)],
    // Elements of this size leave the most unused space in pages.
    ['large-collections', collections((piece) => piece % 2, 200)],
  ]);
