/**
 * The geo commands. A search tests every member, so it checks the real store's choice of tiles. Only
 * near the edges of the map does it follow Redis' tiles, which miss some members there.
 *
 * It shares sines and digits with the real store; tests compare those with Redis. It does not know the
 * order of tiles, so workloads always ask for an order, and never for ANY.
 */
import { formatFixed, roundToEven } from '../../../../src/base/double.ts';
import {
  angleOf,
  arcSine,
  cosine,
  PI,
  sine,
  squareRoot,
} from '../../../../src/base/trigonometry.ts';
import { SINCE } from '../../../../src/core/capabilities.ts';
import type { Draft } from '../draft.ts';
import { NEVER } from '../key-space.ts';
import { integerOf } from '../values.ts';
import {
  fail,
  integer,
  NULL_ARRAY,
  type Reply,
  type Rows,
  type Run,
  SYNTAX,
  upper,
} from './row.ts';
import { compareTexts, type Scored, scoreIn } from './scores.ts';
import { SortedSet, zsetAt } from './sorted-set.ts';
import { ZSET_ROWS } from './zsets.ts';

type Point = readonly [longitude: number, latitude: number];

const LIMITS: Point = [180, 85.05112878];
const LINES = 2 ** 26;
const EARTH = 6372797.560856;
const UNITS: Readonly<Record<string, number>> = { M: 1, KM: 1000, FT: 0.3048, MI: 1609.34 };

const unitIn = (word: string): number =>
  UNITS[upper(word)] ?? fail('unsupported unit provided. please use M, KM, FT, MI');

function pointIn(words: string[]): Point {
  const point = words.splice(0, 2).map((word) => scoreIn(word)) as [number, number];
  if (point.every((degrees, axis) => Math.abs(degrees) <= LIMITS[axis]!)) return point;
  fail(`invalid longitude,latitude pair ${point.map((it) => formatFixed(it, 6))}`);
}

/** 52 binary digits, of the column and the row in turn. */
function digitsOf(point: Point, limits: Point): string {
  const [column, row] = limits.map((max, axis) => {
    const line = Math.floor(((point[axis]! + max) / (2 * max)) * LINES);
    return line.toString(2).padStart(26, '0').slice(-26);
  });
  return [...column!].map((digit, at) => digit + row![at]).join('');
}

/** The column and the row. They may lie beyond the map. */
function linesOf(score: number): number[] {
  const bits = score >= 2 ** 64 ? 0n : BigInt(Math.trunc(Math.max(score, -(2 ** 63))));
  const digits = [...BigInt.asUintN(64, bits).toString(2).padStart(64, '0')];
  return [0, 1].map((axis) =>
    Number.parseInt(digits.filter((_, at) => at % 2 === axis).join(''), 2),
  );
}

function pointOf(score: number): Point {
  return linesOf(score).map((line, axis) => {
    const max = LIMITS[axis]!;
    const edge = (at: number): number => ((at % 2 ** 32) / LINES) * (2 * max) - max;
    return Math.min(max, (edge(line) + edge(line + 1)) / 2);
  }) as [number, number];
}

function memberAt(zset: SortedSet, member: string): Point | null {
  const score = zset.scores.get(member);
  return score === undefined ? null : pointOf(score);
}

const radians = (point: Point) => point.map((it) => it * (PI / 180)) as [number, number];

function distance(from: Point, to: Point): number {
  const [[x1, y1], [x2, y2]] = [radians(from), radians(to)];
  if (x1 === x2) return EARTH * Math.abs(y2 - y1);
  const [u, v] = [sine((y2 - y1) / 2), sine((x2 - x1) / 2)];
  return 2 * EARTH * arcSine(squareRoot(Math.min(1, u * u + cosine(y1) * cosine(y2) * v * v)));
}

const distanceText = (value: number): string =>
  `${roundToEven(value * 10_000)}`.padStart(5, '0').replace(/....$/, '.$&');

const pointReply = (point: Point): Reply =>
  point.map((degrees) => {
    const text = formatFixed(degrees, 17).replace(/\.?0+$/, '');
    return { resp2: text, resp3: { raw: `,${text}\r\n` } };
  });

const onZset = (name: string): Run => ZSET_ROWS[name]![2];

const geoadd: Run = (draft, key, ...words) => {
  const options: string[] = [];
  while (/^(NX|XX|CH)$/.test(upper(words[0]))) options.push(upper(words.shift()));
  if (words.length % 3 > 0 || (options.includes('NX') && options.includes('XX'))) fail(SYNTAX);
  while (words.length > 0) {
    options.push(`${Number.parseInt(digitsOf(pointIn(words), LIMITS), 2)}`, words.shift()!);
  }
  return onZset('ZADD')(draft, key, ...options);
};

const eachMember =
  (reply: (point: Point) => Reply, missing: Reply): Run =>
  (draft, key, ...members) => {
    const zset = zsetAt(draft, key);
    return members.map((member) => memberAt(zset, member)).map((it) => (it ? reply(it) : missing));
  };

const geohash = (point: Point): string =>
  `${digitsOf(point, [180, 90]).slice(0, 50)}00000`.replace(
    /.{5}/g,
    (digits) => '0123456789bcdefghjkmnpqrstuvwxyz'[Number.parseInt(digits, 2)]!,
  );

const geodist: Run = (draft, key, one, other, unit = 'M', ...rest) => {
  const meters = rest.length > 0 ? fail(SYNTAX) : unitIn(unit);
  const [from, to] = [one, other].map((member) => memberAt(zsetAt(draft, key), member));
  return from && to ? distanceText(distance(from, to) / meters) : null;
};

interface Shape {
  readonly center: Point;
  readonly unit: number;
  holds(point: Point): boolean;
  reads(score: number): boolean;
}

const isOnMap = (score: number): boolean => score >= 0 && score < LINES * LINES;

/** Whether Redis reads a score, in a search that reaches so many meters. */
function tilesAround(center: Point, side: number, up: number, reach: number): Shape['reads'] {
  const north = Math.abs(center[1]);
  if (north < 60 && Math.abs(center[0]) < 150) return isOnMap;
  const tall = up / EARTH / (PI / 180);
  const spans = [side / EARTH / cosine((north + tall) * (PI / 180)) / (PI / 180), tall];
  let bits = reach === 0 ? 26 : -1 - Number(north > 66) - Number(north > 80);
  while (
    bits < 26 &&
    reach * 2 ** (bits + 1 + Number(north > 66) + Number(north > 80)) < 20037726.37
  )
    bits++;
  bits = Math.max(1, bits);
  const axes = () =>
    LIMITS.map((max, axis) => {
      const [count, low, high] = [
        2 ** bits,
        center[axis]! - spans[axis]!,
        center[axis]! + spans[axis]!,
      ];
      const own = Math.floor(((center[axis]! + max) / (2 * max)) * count);
      const edge = (line: number): number => (line / count) * (2 * max) - max;
      const [before, after] = [(own + count - 1) % count, (own + 1) % count];
      const lines = [own];
      if (bits === 1 || edge(own) >= low) lines.push(before);
      if (bits === 1 || edge(own + 1) <= high) lines.push(after);
      return { lines, isShort: edge(before) > low || edge(after + 1) < high };
    });
  if (bits > 1 && axes().some(({ isShort }) => isShort)) bits--;
  const read = axes();
  return (score) =>
    score >= 0 &&
    score < 2 ** 64 &&
    linesOf(score).every((line, axis) => read[axis]!.lines.includes(line >>> (26 - bits)));
}

function polygonIn(words: string[]): Shape {
  const length = Number(integerOf(words.shift()!) ?? 2 ** 31);
  if (length !== (length | 0)) fail('invalid number of vertices');
  if (length < 3 || 2 * length > words.length)
    fail('GEOSEARCH BYPOLYGON must have at least 3 vertices');
  const vertices = Array.from({ length }, () => pointIn(words));
  const sum = (part: (x: number, y: number) => number): number =>
    vertices.reduce((total, vertex) => total + part(...radians(vertex)), 0);
  const x = sum((east, north) => cosine(north) * cosine(east));
  const y = sum((east, north) => cosine(north) * sine(east));
  const z = sum((_, north) => sine(north));
  const center = [angleOf(x, y), angleOf(squareRoot(x * x + y * y), z)].map(
    (it) => it / (PI / 180),
  );
  const holds = ([east, north]: Point): boolean => {
    const crossed = vertices.filter(([x1, y1], at) => {
      const [x2, y2] = vertices.at(at - 1)!;
      return y1 > north !== y2 > north && east < x1 + ((x2 - x1) * (north - y1)) / (y2 - y1);
    });
    return crossed.length % 2 === 1;
  };
  return { center: center as [number, number], unit: 1, holds, reads: isOnMap };
}

function sizesIn(words: string[], ...names: string[]): { meters: number[]; unit: number } {
  const sizes = names.map((name) => scoreIn(words.shift()!, `need numeric ${name}`));
  if (sizes.some((size) => size < 0)) {
    fail(`${names.toReversed().join(' or ')} cannot be negative`);
  }
  const unit = unitIn(words.shift()!);
  return { meters: sizes.map((size) => size * unit), unit };
}

function around(center: Point, { meters, unit }: ReturnType<typeof sizesIn>): Shape {
  const [width, height] = meters as [number, number?];
  const holds = (point: Point): boolean =>
    height === undefined
      ? distance(center, point) <= width
      : distance([0, point[1]], [0, center[1]]) <= height / 2 &&
        distance(point, [center[0], point[1]]) <= width / 2;
  const [side, up] = height === undefined ? [width, width] : [width / 2, height / 2];
  const reach = height === undefined ? width : squareRoot(side * side + up * up);
  return { center, unit, holds, reads: tilesAround(center, side, up, reach) };
}

/** For the options that place a search: how many words must follow, and which others they exclude. */
const PLACING = new Map<string, readonly [number, RegExp]>([
  ['FROMLONLAT', [2, /FROMMEMBER|BYPOLYGON/]],
  ['FROMMEMBER', [1, /FROMLONLAT|BYPOLYGON/]],
  ['BYRADIUS', [2, /BYBOX|BYPOLYGON/]],
  ['BYBOX', [3, /BYRADIUS|BYPOLYGON/]],
  ['BYPOLYGON', [2, /FROM|BYRADIUS|BYBOX/]],
]);

/** The older commands pass their center and radius as the first two options. */
function queryIn(command: string, zset: SortedSet, words: string[]) {
  const options = new Map<string, string>();
  const given = (names: RegExp): boolean => [...options.keys()].some((it) => names.test(it));
  const isOld = command.startsWith('GEORADIUS');
  let [center, sizes, polygon] = [LIMITS, { meters: [0], unit: 1 }, null as Shape | null];
  let target = null as string | null;
  while (words.length > 0) {
    const name = upper(words.shift());
    const placing = isOld && options.size >= 2 ? undefined : PLACING.get(name);
    options.set(name, words[0] ?? '');
    if (placing === undefined) {
      const hasKey = isOld && !command.endsWith('_RO') && /^STORE(DIST)?$/.test(name);
      const isFlag = /^(ANY|ASC|DESC|WITH(DIST|HASH|COORD))$/.test(name);
      if (hasKey) target = words.shift() ?? fail(SYNTAX);
      else if (name === 'COUNT') {
        if (integer(words.shift() ?? fail(SYNTAX)) < 1n) fail('COUNT must be > 0');
      } else if (!isFlag && `${command} ${name}` !== 'GEOSEARCHSTORE STOREDIST') fail(SYNTAX);
    } else if (words.length < placing[0] || given(placing[1])) fail(SYNTAX);
    else if (name === 'FROMLONLAT') center = pointIn(words);
    else if (name === 'FROMMEMBER') {
      const found = memberAt(zset, words.shift()!);
      if (zset.size > 0) center = found ?? fail('could not decode requested zset member');
    } else if (name === 'BYPOLYGON') polygon = polygonIn(words);
    else sizes = name === 'BYBOX' ? sizesIn(words, 'width', 'height') : sizesIn(words, 'radius');
  }
  if ((target !== null || command === 'GEOSEARCHSTORE') && given(/^WITH/)) {
    const what = isOld ? 'STORE option in GEORADIUS' : command;
    fail(`${what} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`);
  }
  const lacking = !given(/FROM|BYPOLYGON/) ? 'FROMMEMBER or FROMLONLAT' : 'BYRADIUS and BYBOX';
  if (!given(/FROM|BYPOLYGON/) || !given(/^BY/)) {
    fail(`exactly one of ${lacking} can be specified for ${command}`);
  }
  if (given(/ANY/) && !given(/COUNT/)) fail('the ANY argument requires COUNT argument');
  return { ...(polygon ?? around(center, sizes)), options, target };
}

function search(draft: Draft, command: string, [key, ...words]: string[], into?: string): Reply {
  const zset = zsetAt(draft, key!);
  const query = queryIn(command, zset, words);
  const { center, unit, holds, reads, options } = query;
  const sign = options.has('DESC') ? -1 : 1;
  const found = zset.members
    .filter(([, score]) => reads(score) && holds(pointOf(score)))
    .map(([member, score]) => ({ member, score, meters: distance(center, pointOf(score)) }))
    .sort((a, b) => sign * (a.meters - b.meters) || compareTexts(a.member, b.member))
    .slice(0, Number(options.get('COUNT') ?? zset.size));
  const target = into ?? query.target;
  if (target === null) {
    return found.map(({ member, score, meters }) => {
      const details = [
        ...(options.has('WITHDIST') ? [distanceText(meters / unit)] : []),
        ...(options.has('WITHHASH') ? [Math.trunc(score)] : []),
        ...(options.has('WITHCOORD') ? [pointReply(pointOf(score))] : []),
      ];
      return details.length > 0 ? [member, ...details] : member;
    });
  }
  const members = found.map(
    ({ member, score, meters }): Scored => [
      member,
      options.has('STOREDIST') ? meters / unit : score,
    ],
  );
  if (members.length === 0) draft.remove(target);
  else draft.put(target, SortedSet.EMPTY.with(draft, members), NEVER);
  return members.length;
}

const radius =
  (command: string): Run =>
  (draft, key, ...words) => {
    const isByMember = command.includes('BYMEMBER');
    const center = [
      isByMember ? 'FROMMEMBER' : 'FROMLONLAT',
      ...words.splice(0, isByMember ? 1 : 2),
    ];
    // Around a member of a missing key, the radius is not read.
    if (isByMember && zsetAt(draft, key).size === 0) words.splice(0, 2, '0', 'M');
    return search(draft, command, [key, ...center, 'BYRADIUS', ...words]);
  };

const geosearch: Run = (draft, ...words) => search(draft, 'GEOSEARCH', words);
const geosearchstore: Run = (draft, into, ...words) => search(draft, 'GEOSEARCHSTORE', words, into);

export const GEO_ROWS: Rows = {
  GEOADD: [-5, 'write', geoadd, SINCE.geo],
  GEOPOS: [-2, 'read', eachMember(pointReply, NULL_ARRAY), SINCE.geo],
  GEOHASH: [-2, 'read', eachMember(geohash, null), SINCE.geo],
  GEODIST: [-4, 'read', geodist, SINCE.geo],
  GEOSEARCH: [-7, 'read', geosearch, SINCE.geo],
  GEOSEARCHSTORE: [-8, 'write', geosearchstore, SINCE.geo],
  GEORADIUS: [-6, 'write', radius('GEORADIUS'), SINCE.geo],
  GEORADIUS_RO: [-6, 'read', radius('GEORADIUS_RO'), SINCE.geo],
  GEORADIUSBYMEMBER: [-5, 'write', radius('GEORADIUSBYMEMBER'), SINCE.geo],
  GEORADIUSBYMEMBER_RO: [-5, 'read', radius('GEORADIUSBYMEMBER_RO'), SINCE.geo],
};
