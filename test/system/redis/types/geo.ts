/**
 * Geo. Members at one distance have no defined order, so a member's position is random, and only the
 * keys of this file are searched. Distances may differ in their last digits.
 */
import { latin1 } from '../../../../src/core/commands/arguments.ts';
import type { RespReply } from '../../../../src/core/protocol/resp/client.ts';
import type { RandomCommands, Words } from '../random-commands.ts';
import type { TypeTest } from './index.ts';
import { I64_MAX, keyOf, keysOf, member, several } from './shared.ts';

const LATITUDE_MAX = 85.05112878;
/** Cities, borders of tiles, and the edges of the map. */
const PLACES = [
  [13.4, 52.5],
  [13.4, 52.5],
  [-58.4, -34.6],
  [0, 0],
  [179.99, 67],
  [-179.9, -84],
] as const;
const ODD_POSITIONS = ['181 0', '0 -85.06', 'x 1', '1 ', 'inf -0', '1e30 200.0078125', 'nan 1'];
const ODD_SIZES = ['0', '-1', 'x', '', 'inf', '1e300', '1e-300'];

/** Within so many degrees of a place. */
function near(draw: RandomCommands, place: readonly number[], degrees: number): Words {
  return [180, LATITUDE_MAX].map((max, axis) => {
    const value = place[axis]! + (draw.below(2e9) / 1e9 - 1) * degrees;
    return (Math.abs(value) < max ? value : 2 * max * Math.sign(value) - value).toFixed(9);
  });
}

const anywhere = (draw: RandomCommands): Words =>
  near(draw, draw.pick(PLACES), draw.pick([0.01, 1, 1, 60]));

const position = (draw: RandomCommands): Words =>
  draw.below(30) === 0 ? draw.pick(ODD_POSITIONS).split(' ') : anywhere(draw);

const unit = (draw: RandomCommands): string =>
  draw.below(30) === 0 ? 'yd' : draw.pick(['m', 'KM', 'km', 'km', 'FT', 'mi']);

const size = (draw: RandomCommands): string =>
  draw.below(20) === 0 ? draw.pick(ODD_SIZES) : `${draw.below(9000) / draw.pick([1, 10, 1000])}`;

export const geoKey = (draw: RandomCommands): string =>
  draw.below(30) === 0 ? 'p1' : draw.pick(keysOf('g'));

export function geoadd(draw: RandomCommands): Words {
  const options = draw.below(3) > 0 ? [] : draw.some(2, () => draw.pick(['NX', 'xx', 'CH']));
  const located = several(draw, () => [...anywhere(draw), member(draw)]).flat();
  const last = draw.pick([[], [], [...position(draw), member(draw)]]);
  return ['GEOADD', draw.pick(keysOf('g')), ...options, ...located, ...last];
}

/** `more` are options that the command may lack. */
export function searchOptions(draw: RandomCommands, more: readonly string[]): Words {
  const count = (): Words => ['COUNT', draw.integer('1', '3', '10', '0', I64_MAX)];
  const option = (): Words =>
    draw.pick([[], ['ASC'], ['desc'], count(), [...count(), 'ANY'], [draw.pick(more)]]);
  return [...draw.some(4, option).flat(), ...(draw.below(40) === 0 ? ['ANY', 'WITHHASH'] : [])];
}

export const DETAILS = ['WITHDIST', 'withdist', 'WITHCOORD', 'WITHHASH'];

export function polygon(draw: RandomCommands): Words {
  const [place, degrees] = [draw.pick(PLACES.slice(0, 5)), draw.pick([0.02, 2, 15])];
  const vertices = [...draw.some(6, () => near(draw, place, degrees)), near(draw, place, degrees)];
  const count = draw.below(20) > 0 ? `${vertices.length}` : draw.integer('-3', '9', '4294967299');
  return ['BYPOLYGON', count, ...vertices.flat()];
}

function area(draw: RandomCommands): Words {
  const origin = (): Words =>
    draw.below(3) > 0 ? ['FROMLONLAT', ...position(draw)] : ['frommember', member(draw)];
  const shape = (): Words =>
    draw.below(2) > 0
      ? ['BYRADIUS', size(draw), unit(draw)]
      : ['BYBOX', size(draw), size(draw), unit(draw)];
  if (draw.below(12) > 0) return [...origin(), ...shape()];
  return draw.some(3, () => draw.pick([origin, shape])()).flat();
}

/** The command stores distances in the key `distances`. Their ranks show them, since their digits may differ. */
export const withDistances = (command: Words): Words[] => [
  command,
  ['ZRANGE', 'distances', '0', '-1'],
  ...['0', '1.5', '20', '300'].map((most) => ['ZCOUNT', 'distances', '0', most]),
  ['DEL', 'distances'],
];

function radius(draw: RandomCommands): Words[] {
  const isByMember = draw.below(3) === 0;
  const name = `GEORADIUS${isByMember ? 'BYMEMBER' : ''}${draw.pick(['', '', '_RO'])}`;
  const center = isByMember ? [member(draw)] : position(draw);
  const start = [name, geoKey(draw), ...center, size(draw), unit(draw)];
  const storing = [...start, ...searchOptions(draw, ['ASC'])];
  return draw.pick([
    [[...start, ...searchOptions(draw, DETAILS)]],
    [[...start, ...searchOptions(draw, DETAILS)]],
    [[...storing, 'STORE', draw.pick(['g2', 'stored'])]],
    withDistances([...storing, ...draw.pick([[], ['STORE', 'g2']]), 'STOREDIST', 'distances']),
  ]);
}

/** The middle of the finest tile at each corner, and the positions that lie beyond the last tile. */
function onCorners(draw: RandomCommands): Words[] {
  const corner = (): Words => [draw.pick(['180', '-180']), `${draw.pick([1, -1]) * LATITUDE_MAX}`];
  return [
    ['GEOADD', 'corners', ...corner(), 'a', '180', anywhere(draw)[1]!, 'b'],
    ['GEOSEARCH', 'corners', 'FROMLONLAT', ...corner(), 'BYRADIUS', size(draw), 'km', 'WITHHASH'],
    ['GEORADIUSBYMEMBER_RO', 'corners', draw.pick(['a', 'b']), size(draw), 'km', 'WITHCOORD'],
    ['GEOHASH', 'corners', 'a', 'b'],
    ['DEL', 'corners'],
  ];
}

/** Distances lose their decimals. Two that differ in the last one are nearly always equal then. */
const roughly = ({ bytes }: RespReply): string =>
  latin1(bytes).replace(/\n(\d+)\.\d{4}\r/g, '\n$1\r');

const SEARCHES = ['GEOSEARCH', 'GEORADIUS', 'GEORADIUSBYMEMBER'];

export const GEO: TypeTest = {
  kinds(draw) {
    if (draw.level < 5) return [];
    const key = (): string => geoKey(draw);
    // Any score is a position.
    const anyKey = (): string => draw.pick([key, keyOf(draw, 'z')])();
    const one = (): string => member(draw);
    const storing = (target: string): Words => [
      ...['GEOSEARCHSTORE', target, key(), ...area(draw)],
      ...searchOptions(draw, ['ASC']),
    ];
    return [
      () => [geoadd(draw)],
      () => [geoadd(draw)],
      () => [[draw.pick(['GEOPOS', 'GEOHASH']), anyKey(), ...draw.some(4, one)]],
      () => [['GEODIST', anyKey(), one(), one(), ...draw.pick([[], [unit(draw)]])]],
      () => [['GEOSEARCH', key(), ...area(draw), ...searchOptions(draw, DETAILS)]],
      () => [['GEOSEARCH', key(), ...area(draw), ...searchOptions(draw, DETAILS)]],
      () => radius(draw),
      () => radius(draw),
      () =>
        draw.pick([
          [storing('g2')],
          [storing('stored')],
          withDistances([...storing('distances'), 'STOREDIST']),
          onCorners(draw),
        ]),
    ];
  },
  probes: [...keysOf('g'), 'stored'].map((key) => ['ZRANGE', key, '0', '-1', 'WITHSCORES']),
  views: Object.fromEntries(
    ['GEODIST', ...SEARCHES, ...SEARCHES.map((name) => `${name}_RO`)].map((it) => [it, roughly]),
  ),
};
