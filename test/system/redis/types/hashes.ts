import type { RespReply } from '../../../../src/core/protocol/resp/client.ts';
import type { Words } from '../random-commands.ts';
import type { TypeTest } from './index.ts';
import {
  hasOnlyKeys,
  I64_MAX,
  I64_MIN,
  keyOf,
  keysOf,
  member,
  SAMPLE_COUNTS,
  sampled,
  scanned,
  scanWords,
  several,
  unordered,
} from './shared.ts';

/** It stays small in both servers, so its order must be the same. */
const ORDERED = 'h:ordered';

const inAnyOrder = (size: number) => (reply: RespReply, words: Words) =>
  words[1] === ORDERED ? null : unordered(reply, size);

export const HASHES: TypeTest = {
  kinds(draw) {
    const key = keyOf(draw, 'h');
    const field = (): string => member(draw);
    const pair = (): Words => [field(), draw.below(4) === 0 ? draw.value() : field()];
    const number = (): string =>
      draw.pick(['1', '-7', '0.1', '3.0e3', 'inf', 'nan', I64_MAX, I64_MIN, '']);
    const few = (): string => `f${draw.below(12)}`;
    const single: (() => Words)[] = [
      () => [draw.pick(['HSET', 'HSET', 'HMSET']), key(), ...several(draw, pair).flat()],
      () => ['HSET', key(), ...pair()],
      () => ['HSETNX', key(), ...pair()],
      () => [draw.pick(['HGET', 'HEXISTS', 'HSTRLEN']), key(), field()],
      () => [draw.pick(['HMGET', 'HDEL', 'HDEL']), key(), ...several(draw, field)],
      () => [draw.pick(['HGETALL', 'HKEYS', 'HVALS', 'HLEN']), key()],
      () => [draw.pick(['HINCRBY', 'HINCRBYFLOAT']), key(), field(), number()],
      () => ['HRANDFIELD', key()],
      () => [
        'HRANDFIELD',
        key(),
        draw.integer(...SAMPLE_COUNTS),
        ...draw.pick([[], ['withvalues']]),
      ],
      () => ['HSCAN', key(), ...scanWords(draw)],
      () =>
        draw.pick([
          ['HSET', ORDERED, few(), 'v'.repeat(draw.below(9))],
          ['HDEL', ORDERED, few()],
        ]),
      () => [draw.pick(['HGETALL', 'HKEYS', 'HVALS']), ORDERED],
    ];
    // No field comes twice: Redis' encoding also depends on the values that were overwritten.
    const encoding = (): Words[] => [
      ['HSET', 'h:new', ...new Map(several(draw, pair).map((it) => [it[0], it])).values()].flat(),
      ['OBJECT', 'ENCODING', 'h:new'],
      ['DEL', 'h:new'],
    ];
    const long = (): Words[] => {
      const length = draw.pick([100, draw.level >= 5 ? 500 : 116]);
      return [
        ['HSET', ORDERED, ...Array.from({ length }, (_, n) => [`g${n}`, 'value']).flat()],
        ['HKEYS', ORDERED],
        ['OBJECT', 'ENCODING', ORDERED],
        ['DEL', ORDERED],
      ];
    };
    const rare = (): Words[] =>
      draw.below(8) === 0 ? draw.pick([encoding, encoding, long])() : [];
    return [...single.map((kind) => () => [kind()]), rare];
  },
  probes: keysOf('h').map((key) => ['HGETALL', key]),
  views: {
    HGETALL: inAnyOrder(2),
    HKEYS: inAnyOrder(1),
    HVALS: inAnyOrder(1),
    HRANDFIELD: sampled,
    HSCAN: (reply, words) => scanned(reply, hasOnlyKeys(words) ? 1 : 2),
  },
};
