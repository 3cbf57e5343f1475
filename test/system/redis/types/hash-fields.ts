import type { Words } from '../random-commands.ts';
import type { ValkeyTest } from './index.ts';
import { keyOf, keysOf, member, several } from './shared.ts';

const EXPIRES = { EX: 'HEXPIRE', PX: 'HPEXPIRE', EXAT: 'HEXPIREAT', PXAT: 'HPEXPIREAT' };
const TIMES = ['HTTL', 'HPTTL', 'HEXPIRETIME', 'HPEXPIRETIME'];
const USUAL_FIELDS = ['FIELDS', '6', 'm0', 'm1', 'm2', 'm3', 'm4', 'm5'];

export const HASH_FIELDS: ValkeyTest = {
  names: ['HGETDEL', 'HGETEX', 'HSETEX', 'HPERSIST', ...Object.values(EXPIRES), ...TIMES],
  kinds(draw) {
    const key = keyOf(draw, 'h');
    const field = (): string => member(draw);
    const counted = (items: readonly Words[]): Words => [
      draw.pick(['FIELDS', 'FIELDS', 'fields']),
      draw.below(30) === 0 ? draw.integer('0', '-1', '2') : `${items.length}`,
      ...items.flat(),
    ];
    const fields = (): Words => counted(several(draw, () => [field()]));
    const pairs = (): Words[] => several(draw, () => [field(), field()]);
    const upTo = (most: number, option: () => Words): Words =>
      Array.from({ length: draw.below(most + 1) }, option).flat();
    const time = (): Words => {
      const unit = draw.pick(Object.keys(EXPIRES));
      return [unit, draw.time(unit)];
    };
    const option = (plain: readonly string[]) => (): Words =>
      draw.below(2) === 0 ? time() : [draw.pick(plain)];
    const expire = (): Words => {
      const [unit, name] = draw.pick(Object.entries(EXPIRES));
      const flags = upTo(2, () => [draw.pick(['NX', 'xx', 'GT', 'lt'])]);
      return [name, key(), draw.time(unit), ...flags, ...fields()];
    };
    const setting = option(['NX', 'XX', 'FNX', 'fxx', 'KEEPTTL', 'keepttl', 'PERSIST', 'EX']);
    const single: (() => Words)[] = [
      expire,
      () => expire().filter((word) => word !== 'FIELDS' || draw.below(10) > 0),
      () => ['HSETEX', key(), ...time(), ...counted(pairs())],
      () => ['HSETEX', key(), ...upTo(3, setting), ...counted(pairs())],
      () => ['HGETEX', key(), ...upTo(2, option(['PERSIST', 'persist', 'NX'])), ...fields()],
      () => [draw.pick(['HPERSIST', 'HGETDEL']), key(), ...fields()],
      () => [draw.pick(TIMES), key(), ...fields()],
      () => [draw.pick(['HSET', 'HMSET']), key(), ...pairs().flat()],
      () => [draw.pick(['HSETNX', 'HINCRBY', 'HINCRBYFLOAT']), key(), field(), '2'],
      () => [draw.pick(['HGET', 'HEXISTS', 'HSTRLEN', 'HMGET', 'HDEL']), key(), field()],
      () => [draw.pick(['HGETALL', 'HKEYS', 'HVALS', 'HLEN']), key()],
      () =>
        draw.pick([
          ['HRANDFIELD', key(), '100000'],
          ['HSCAN', key(), '0', 'COUNT', '50000'],
        ]),
      () =>
        draw.pick([
          ['COPY', key(), key(), 'REPLACE'],
          ['RENAME', key(), key()],
        ]),
    ];
    return single.map((kind) => () => [kind()]);
  },
  probes: keysOf('h').flatMap((key) => [
    ['HGETALL', key],
    ['HPEXPIRETIME', key, ...USUAL_FIELDS],
    ['PEXPIRETIME', key],
  ]),
  views: {},
};
