/** What Valkey has added to strings, scans and geo: MSETEX, NOVALUES, NOSCORES and BYPOLYGON. */
import type { RandomCommands, Words } from '../random-commands.ts';
import { DETAILS, geoadd, geoKey, polygon, searchOptions, withDistances } from './geo.ts';
import type { ValkeyTest } from './index.ts';
import { keysOf, member, several } from './shared.ts';

function msetex(draw: RandomCommands): Words[] {
  const keys = draw.some(3, draw.key);
  const count = draw.below(12) > 0 ? `${keys.length}` : draw.integer('0', '-1', '9', '2147483648');
  const option = (): Words => {
    const unit = draw.pick(['EX', 'PX', 'EXAT', 'PXAT']);
    return draw.pick([[], ['NX'], ['xx'], ['KEEPTTL'], [unit, draw.time(unit)]]);
  };
  const pairs = keys.flatMap((key) => [key, draw.value()]);
  const command = ['MSETEX', count, ...pairs, ...draw.some(2, option).flat()];
  return draw.pick([[command], [command, ['MGET', ...keys], ['PEXPIRETIME', keys[0]!]]]);
}

/** Its count makes the first page the last. */
function scan(draw: RandomCommands): Words[] {
  const [add, name, option] = draw.pick([
    ['HSET', 'HSCAN', 'NOVALUES'],
    ['ZADD', 'ZSCAN', 'noscores'],
  ] as const);
  const pair = (): Words => (add === 'HSET' ? [member(draw), 'v'] : ['1', member(draw)]);
  const options = draw.some(3, () => draw.pick([[option], ['MATCH', draw.pick(['m?', '*1*'])]]));
  return [
    [add, 'scanned', ...several(draw, pair).flat()],
    [name, 'scanned', '0', ...options.flat(), 'COUNT', '50000', ...draw.pick([[], [option]])],
    ['DEL', 'scanned'],
  ];
}

export const LATER_OPTIONS: ValkeyTest = {
  names: ['MSETEX', 'HSCAN', 'ZSCAN'],
  kinds(draw) {
    const area = (): Words => [
      ...polygon(draw),
      ...draw.pick([...Array(20).fill([]), ['FROMLONLAT', '1', '1'], ['BYRADIUS', '1', 'm']]),
    ];
    const storing = (target: string): Words => [
      ...['GEOSEARCHSTORE', target, geoKey(draw), ...area()],
      ...searchOptions(draw, ['ASC']),
    ];
    return [
      () => msetex(draw),
      () => msetex(draw),
      () => scan(draw),
      () => [geoadd(draw)],
      () => [['GEOSEARCH', geoKey(draw), ...area(), ...searchOptions(draw, DETAILS)]],
      () => draw.pick([[storing('g2')], withDistances([...storing('distances'), 'STOREDIST'])]),
    ];
  },
  probes: keysOf('g').map((key) => ['ZRANGE', key, '0', '-1', 'WITHSCORES']),
  views: {},
};
