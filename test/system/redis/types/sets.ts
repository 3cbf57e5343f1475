import type { Words } from '../random-commands.ts';
import type { TypeTest } from './index.ts';
import {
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

/** It has only integers, so its order must be the same. */
const INTEGERS = 's:integers';

export const SETS: TypeTest = {
  kinds(draw) {
    const key = keyOf(draw, 's');
    const one = (): string => member(draw);
    const integer = (): string => `${draw.below(300) - 150}`;
    const sintercard = (): Words => {
      const keys = draw.some(3, key);
      const count = draw.below(10) === 0 ? draw.integer('0', '-1', '9') : `${keys.length}`;
      const limit = draw.pick([[], ['LIMIT', draw.integer('0', '1', '3', '-1')]]);
      return ['SINTERCARD', count, ...keys, ...limit];
    };
    const single: (() => Words)[] = [
      () => ['SADD', key(), ...several(draw, one)],
      () => ['SADD', key(), ...several(draw, one)],
      () => [draw.pick(['SREM', 'SMISMEMBER']), key(), ...several(draw, one)],
      () =>
        draw.pick([
          ['SISMEMBER', key(), one()],
          ['SCARD', key()],
          ['SMEMBERS', key()],
        ]),
      () => ['SMOVE', key(), key(), one()],
      () => ['SRANDMEMBER', key(), ...draw.pick([[], [draw.integer(...SAMPLE_COUNTS)]])],
      () => ['SSCAN', key(), ...scanWords(draw)],
      () => [draw.pick(['SINTER', 'SUNION', 'SDIFF']), ...draw.some(3, key)],
      () => [draw.pick(['SINTERSTORE', 'SUNIONSTORE', 'SDIFFSTORE']), key(), ...draw.some(3, key)],
      sintercard,
    ];
    const integers = (): Words[] => [
      [draw.pick(['SADD', 'SREM']), INTEGERS, ...several(draw, integer)],
      ['SMEMBERS', INTEGERS],
    ];
    // The servers pop different members, so it uses a key of its own. No member comes twice: Redis
    // chooses the encoding by the number of words.
    const spop = (): Words[] => [
      ['SADD', 's:new', ...new Set(several(draw, draw.pick([one, integer])))],
      ['OBJECT', 'ENCODING', 's:new'],
      ['SPOP', 's:new', ...draw.pick([[], [draw.integer(...SAMPLE_COUNTS)]])],
      ['SCARD', 's:new'],
      ['DEL', 's:new'],
      ['SPOP', 's:new', ...draw.pick([[], ['2']])],
    ];
    return [
      ...single.map((kind) => () => [kind()]),
      integers,
      () => (draw.below(3) === 0 ? spop() : []),
    ];
  },
  probes: keysOf('s').map((key) => ['SMEMBERS', key]),
  views: {
    SMEMBERS: (reply, words) => (words[1] === INTEGERS ? null : unordered(reply)),
    SINTER: (reply) => unordered(reply),
    SUNION: (reply) => unordered(reply),
    SDIFF: (reply) => unordered(reply),
    SPOP: sampled,
    SRANDMEMBER: sampled,
    SSCAN: (reply) => scanned(reply, 1),
  },
};
