/** The commands that find the members in an area. They read a few tiles, and test each member there. */
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { Sorter } from '../../commands/cells/sorter.ts';
import { type Cells, type Collection, EMPTY } from '../../commands/collection.ts';
import { emitsStored } from '../../commands/events.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import {
  commands,
  EXPANDS,
  GROWS,
  type KeyWords,
  ONE_KEY,
  portion,
  READS,
  type Run,
  type Traits,
  TWO_KEYS,
} from '../../commands/row.ts';
import { ZSET } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { addMember, memberOf, orderedKey, orderedOf, scoreIn } from '../zsets/public.ts';
import { DISTANCE_WORK, OUTSIDE } from './areas.ts';
import { Position } from './grid.ts';
import { type Form, findStoring, Query } from './query.ts';
import { tilesOf } from './tiles.ts';
import { UNIT_SYNTAX, writeDistance, writePosition } from './words.ts';

/** So much work on a member counts as one byte for the request's limit. */
const WORK_PER_BYTE = 16;
const USUAL_MATCHES = 128;

class Matches {
  /** Their members and distances. For DESC those are negative. */
  readonly sorter: Sorter;
  /** By the sorter's row. */
  readonly scores: number[] = [];
  readonly #query: Query;
  readonly #keys: KeySpace;

  constructor(query: Query, keys: KeySpace, members: number) {
    this.sorter = new Sorter(keys, Math.min(members, USUAL_MATCHES));
    this.#query = query;
    this.#keys = keys;
  }

  /** How many of the found members the result has. */
  get count(): number {
    return Math.min(this.sorter.count, this.#query.count || this.sorter.count);
  }

  *find(ordered: Cells): Job {
    const { order, count, takesAny } = this.#query;
    const { sorter, scores } = this;
    const keys = this.#keys;
    const area = this.#query.area();
    const { work } = area;
    const position = new Position();
    keys.spend(2 * WORK.KEY);
    tiles: for (const { from, to } of tilesOf(area)) {
      let has = ordered.seekFrom(orderedKey(from, EMPTY)) < ordered.count;
      for (; has; has = ordered.next()) {
        const score = scoreIn(ordered.key);
        if (score >= to) break;
        const meters = area.distanceIfInside(position.decode(score));
        if (meters !== OUTSIDE) {
          sorter.add(memberOf(ordered), order === 'DESC' ? -meters : meters);
          scores.push(score);
          if (takesAny && scores.length === count) break tiles;
        }
        keys.spend(work);
        keys.charge(Math.floor(work / WORK_PER_BYTE));
        if (keys.isDue) yield;
      }
    }
    if (order !== null || (count > 0 && !takesAny)) yield* sorter.sort();
  }

  *write(out: RespWriter): Job {
    const { hasDistances, hasHashes, hasPositions } = this.#query;
    const details = Number(hasDistances) + Number(hasHashes) + Number(hasPositions);
    const { count, scores } = this;
    const keys = this.#keys;
    out.array(count);
    for (let n = 0; n < count; n++) {
      const row = this.#rowAt(n);
      if (details > 0) out.array(1 + details);
      out.span(this.sorter.memberOf(row));
      if (hasDistances) writeDistance(out, this.#distanceOf(row), keys);
      if (hasHashes) out.integer(Math.trunc(scores[row]!));
      if (hasPositions) writePosition(out, new Position().decode(scores[row]!), keys);
      if (keys.isDue) yield;
    }
  }

  *addTo(zset: Collection): Job {
    for (let n = 0; n < this.count; n++) {
      const row = this.#rowAt(n);
      const score = this.#query.storesDistances ? this.#distanceOf(row) : this.scores[row]!;
      addMember(zset, this.sorter.memberOf(row), score);
      if (this.#keys.isDue) yield;
    }
  }

  #rowAt(rank: number): number {
    const { order } = this.sorter;
    return order.length === 0 ? rank : order[rank]!;
  }

  #distanceOf(row: number): number {
    return Math.abs(this.sorter.scores[row]!) / this.#query.unitMeters;
  }
}

const search = (form: Form): Run =>
  function* (args, keys, out): Job {
    const zset = keys.collection(args, form.source, ZSET);
    if (zset === null) return out.error(WRONG_TYPE_TEXT);
    const query = new Query(form, args, keys, zset);
    const fault = yield* query.read();
    if (fault !== null) return out.error(fault);
    const matches = new Matches(query, keys, zset.cells.count);
    if (zset.exists) yield* matches.find(orderedOf(zset));
    if (query.target === 0) return yield* matches.write(out);
    const result = keys.fresh(ZSET);
    yield* matches.addTo(result);
    keys.assign(args, query.target, result);
    out.integer(matches.count);
  };

/**
 * The words do not tell how many members an area has. Most searches read few, so the estimate lets
 * a connection have about ten open. Assuming all members would run a pipeline one by one.
 */
const USUAL_CELLS = 400;
const READING = { portion: portion((_, count) => Math.min(count, USUAL_CELLS), DISTANCE_WORK) };
const storing = (event: string, effect: Traits['effect']) => ({
  ...READING,
  effect,
  events: emitsStored('z', event),
});

/** The options start at word `from`. */
const withTarget = (from: number): KeyWords => [
  1,
  1,
  1,
  { word: 'STORE', synonym: 'STOREDIST', from, isList: false, find: (it) => findStoring(it, from) },
];

const radius = (center: Form['center'], mayStore: boolean): Run =>
  search({ source: 1, center, mayStore });

const STORES = GROWS | EXPANDS;
const UNIT = `<${UNIT_SYNTAX}>`;
const LIMITS = '[ASC | DESC] [COUNT count [ANY]]';
const DETAILS = '[WITHCOORD] [WITHDIST] [WITHHASH]';
const AREA =
  `<<FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius ${UNIT} | BYBOX width height ${UNIT}>` +
  ' | BYPOLYGON numvertices longitude latitude [longitude latitude ...]>';
const AROUND = `radius ${UNIT} ${LIMITS} ${DETAILS}`;
const TARGET = '[STORE destination | STOREDIST destination]';

// biome-ignore format: a table
export const GEO_SEARCH_COMMANDS = commands('geo', SINCE.geo, [
  [`GEOSEARCH key ${AREA} ${LIMITS} ${DETAILS}`, -7, READS, ONE_KEY, search({ source: 1, center: null, mayStore: false }),
    'Returns the members in a circle, a box or a polygon', READING],
  [`GEOSEARCHSTORE destination source ${AREA} ${LIMITS} [STOREDIST]`, -8, STORES, TWO_KEYS,
    search({ source: 2, center: null, mayStore: false }), 'Stores the members that GEOSEARCH finds in a key', storing('geosearchstore', 'stores-first')],
  [`GEORADIUS key longitude latitude ${AROUND} ${TARGET}`, -6, STORES, withTarget(6), radius('FROMLONLAT', true),
    'Returns or stores the members around a position', storing('georadiusstore', 'stores-last')],
  [`GEORADIUS_RO key longitude latitude ${AROUND}`, -6, READS, ONE_KEY, radius('FROMLONLAT', false),
    'The same as GEORADIUS without STORE, as a read', READING],
  [`GEORADIUSBYMEMBER key member ${AROUND} ${TARGET}`, -5, STORES, withTarget(5), radius('FROMMEMBER', true),
    'Returns or stores the members around a member', storing('georadiusstore', 'stores-last')],
  [`GEORADIUSBYMEMBER_RO key member ${AROUND}`, -5, READS, ONE_KEY, radius('FROMMEMBER', false),
    'The same as GEORADIUSBYMEMBER without STORE, as a read', READING],
]);
