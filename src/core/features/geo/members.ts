/** The geo commands that name members. Their key is an ordinary sorted set (grid.ts). */
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { onKey } from '../../commands/cells/words.ts';
import type { Cells, Span } from '../../commands/collection.ts';
import { emits } from '../../commands/events.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import { BLIND, commands, GROWS, ONE_KEY, READS, type Run, SHALLOW } from '../../commands/row.ts';
import { ZSET } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { ADDING, scoreIn, setScore } from '../zsets/public.ts';
import { DISTANCE_WORK, metersBetween } from './areas.ts';
import { geohashOf, Position, scoreOf } from './grid.ts';
import {
  BAD_UNIT,
  readPosition,
  readUnit,
  UNIT_SYNTAX,
  writeDistance,
  writePosition,
} from './words.ts';

const OPTIONS = ['NX', 'XX', 'CH'] as const;
const CONTRADICTION = ADDING.NX | ADDING.XX;

export const positionOf = (cells: Cells, member: Span): Position | null =>
  cells.find(member) ? new Position().decode(scoreIn(cells.value)) : null;

function* geoadd(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  let options = 0;
  let first = 2;
  for (let it = args.oneOf(first, OPTIONS); it !== null; it = args.oneOf(++first, OPTIONS)) {
    options |= ADDING[it];
  }
  const words = args.count - first;
  if (words === 0 || words % 3 !== 0 || (options & CONTRADICTION) === CONTRADICTION) {
    return out.error(SYNTAX_ERROR_TEXT);
  }
  const scores: number[] = [];
  for (let word = first; word < args.count; word += 3) {
    const position = readPosition(args, word, keys);
    if (typeof position === 'string') return out.error(position);
    scores.push(scoreOf(position));
    if (keys.isDue) yield;
  }
  const zset = keys.collection(args, 1, ZSET);
  if (zset === null) return out.error(WRONG_TYPE_TEXT);
  let counted = 0;
  for (let n = 0; n < scores.length; n++) {
    if (setScore(zset, args.span(first + 3 * n + 2), scores[n]!, options)) counted++;
    if (keys.isDue) yield;
  }
  out.integer(counted);
}

/** A command that replies with one item for each member that it names. `write` gets null for a missing one. */
const eachMember = (write: (out: RespWriter, position: Position | null, keys: KeySpace) => void) =>
  onKey(ZSET, function* (cells, args, keys, out): Job {
    out.array(args.count - 2);
    for (let word = 2; word < args.count; word++) {
      write(out, positionOf(cells, args.span(word)), keys);
      if (keys.isDue) yield;
    }
  });

const geopos = eachMember((out, position, keys) =>
  position === null ? out.nullArray() : writePosition(out, position, keys),
);

const geohash = eachMember((out, position, keys) => {
  keys.spend(WORK.KEY);
  return position === null ? out.null() : out.string(geohashOf(position));
});

const geodist: Run = (args, keys, out) => {
  if (args.count > 5) return out.error(SYNTAX_ERROR_TEXT);
  const unitMeters = args.count === 5 ? readUnit(args, 4) : 1;
  if (unitMeters === null) return out.error(BAD_UNIT);
  const zset = keys.collection(args, 1, ZSET);
  if (zset === null) return out.error(WRONG_TYPE_TEXT);
  const from = positionOf(zset.cells, args.span(2));
  const to = positionOf(zset.cells, args.span(3));
  if (from === null || to === null) return out.null();
  keys.spend(DISTANCE_WORK);
  writeDistance(out, metersBetween(from, to) / unitMeters, keys);
};

// biome-ignore format: a table
export const GEO_MEMBER_COMMANDS = commands('geo', SINCE.geo, [
  ['GEOADD key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]', -5,
    GROWS | SHALLOW | BLIND, ONE_KEY, geoadd,
    'Adds members with their positions to a sorted set', { events: emits('z', 'zadd') }],
  ['GEOPOS key [member ...]', -2, READS | SHALLOW, ONE_KEY, geopos, 'Returns the longitudes and latitudes of members'],
  ['GEOHASH key [member ...]', -2, READS | SHALLOW, ONE_KEY, geohash,
    'Returns the positions of members as geohashes'],
  [`GEODIST key member1 member2 [${UNIT_SYNTAX}]`, -4, READS | SHALLOW, ONE_KEY, geodist,
    'Returns the distance between two members of a geospatial index'],
]);
