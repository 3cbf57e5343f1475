/** Reads the words of a search. The first fault counts, so they are checked in Redis' order. */
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import type { Arguments } from '../../commands/arguments.ts';
import type { Collection } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT } from '../../commands/replies.ts';
import { type Area, Box, Circle, DISTANCE_WORK, Polygon } from './areas.ts';
import { Position } from './grid.ts';
import { positionOf } from './members.ts';
import { BAD_UNIT, readNumber, readPosition, readUnit } from './words.ts';

/** What a command's name decides. */
export interface Form {
  /** The word of the sorted set that it reads. 2: word 1 gets the result. */
  readonly source: 1 | 2;
  /** What follows that word, before a radius. Null: options give the center and the shape. */
  readonly center: Origin | null;
  /** It has the options STORE and STOREDIST, with a key. */
  readonly mayStore: boolean;
}

type Origin = 'FROMLONLAT' | 'FROMMEMBER';
type Shape = 'BYRADIUS' | 'BYBOX' | 'BYPOLYGON';
/** The text of an error, or null. */
type Fault = string | null;

const FLAGS = ['ASC', 'DESC', 'WITHDIST', 'WITHCOORD', 'WITHHASH', 'ANY'] as const;
/** How many words must follow each of the other options. */
const OPERANDS = { FROMLONLAT: 2, FROMMEMBER: 1, BYRADIUS: 2, BYBOX: 3, BYPOLYGON: 2 } as const;
const PLACING = Object.keys(OPERANDS) as (Origin | Shape)[];
const VERTICES_MIN = 3;

export class Query {
  order: 'ASC' | 'DESC' | null = null;
  hasDistances = false;
  hasHashes = false;
  hasPositions = false;
  /** The value of the option COUNT, or 0 for no limit. */
  count = 0;
  /** The first `count` members will do, in place of the nearest. */
  takesAny = false;
  /** The word of the destination, or 0. */
  target: number;
  storesDistances = false;
  unitMeters = 1;
  #origin: Origin | null = null;
  #shape: Shape | null = null;
  #center = new Position();
  /** The width of the box, or the radius of the circle, in the query's unit. */
  #width = 0;
  #height = 0;
  #polygon: Polygon | null = null;
  /** The position of the next word to read. */
  #word: number;
  readonly #form: Form;
  readonly #args: Arguments;
  readonly #keys: KeySpace;
  readonly #zset: Collection;

  constructor(form: Form, args: Arguments, keys: KeySpace, zset: Collection) {
    this.target = form.source - 1;
    this.#word = form.source + 1;
    this.#form = form;
    this.#args = args;
    this.#keys = keys;
    this.#zset = zset;
  }

  /** Only after `read` has found no fault. */
  area(): Area {
    const width = this.#width * this.unitMeters;
    if (this.#shape === 'BYBOX')
      return new Box(this.#center, width, this.#height * this.unitMeters);
    return this.#polygon ?? new Circle(this.#center, width);
  }

  *read(): Job<Fault> {
    const args = this.#args;
    const { center } = this.#form;
    let fault: Fault = null;
    // Redis does not look at the radius around a member of a missing key.
    if (center === 'FROMMEMBER' && !this.#zset.exists) this.#word += 3;
    else if (center !== null) fault = this.#readCenter(center) ?? this.#readRadius();
    while (fault === null && this.#word < args.count) {
      const option = center === null ? args.oneOf(this.#word, PLACING) : null;
      if (option === null) fault = this.#readOption();
      else if (!this.#admits(option)) fault = SYNTAX_ERROR_TEXT;
      else if (option === 'BYPOLYGON') fault = yield* this.#readPolygon();
      else if (option === 'BYRADIUS') fault = this.#readRadius();
      else fault = option === 'BYBOX' ? this.#readBox() : this.#readCenter(option);
      this.#keys.spend(WORK.CELL);
      if (this.#keys.isDue) yield;
    }
    return fault ?? this.#faultOfWhole();
  }

  /** Moves past the option. It may be repeated, but not mixed with another of its kind. */
  #admits(option: Origin | Shape): boolean {
    if (++this.#word + OPERANDS[option] > this.#args.count) return false;
    if (option === 'FROMLONLAT' || option === 'FROMMEMBER') {
      this.#origin ??= option;
      return this.#origin === option && this.#shape !== 'BYPOLYGON';
    }
    this.#shape ??= option;
    return this.#shape === option && (option !== 'BYPOLYGON' || this.#origin === null);
  }

  #readOption(): Fault {
    const args = this.#args;
    const word = this.#word++;
    const flag = args.oneOf(word, FLAGS);
    const hasOperand = this.#word < args.count;
    if (flag === 'ASC' || flag === 'DESC') this.order = flag;
    else if (flag === 'WITHDIST') this.hasDistances = true;
    else if (flag === 'WITHCOORD') this.hasPositions = true;
    else if (flag === 'WITHHASH') this.hasHashes = true;
    else if (flag === 'ANY') this.takesAny = true;
    else if (hasOperand && args.is(word, 'COUNT')) {
      const count = args.integer(this.#word++);
      if (count === null) return NOT_AN_INTEGER_TEXT;
      if (count <= 0) return 'ERR COUNT must be > 0';
      this.count = count;
    } else if (hasOperand && this.#form.mayStore && isStoring(args, word)) {
      this.storesDistances = args.is(word, 'STOREDIST');
      this.target = this.#word++;
    } else if (this.#form.source === 2 && args.is(word, 'STOREDIST')) this.storesDistances = true;
    else return SYNTAX_ERROR_TEXT;
    return null;
  }

  #readCenter(origin: Origin): Fault {
    const word = this.#word;
    this.#word += OPERANDS[origin];
    if (origin === 'FROMMEMBER' && !this.#zset.exists) return null;
    const center =
      origin === 'FROMLONLAT'
        ? readPosition(this.#args, word, this.#keys)
        : positionOf(this.#zset.cells, this.#args.span(word));
    if (center === null) return 'ERR could not decode requested zset member';
    if (typeof center === 'string') return center;
    this.#center = center;
    return null;
  }

  #readRadius(): Fault {
    this.#width = readNumber(this.#args, this.#word++, this.#keys);
    if (Number.isNaN(this.#width)) return 'ERR need numeric radius';
    return this.#width < 0 ? 'ERR radius cannot be negative' : this.#readUnit();
  }

  #readBox(): Fault {
    this.#width = readNumber(this.#args, this.#word++, this.#keys);
    this.#height = readNumber(this.#args, this.#word++, this.#keys);
    if (Number.isNaN(this.#width)) return 'ERR need numeric width';
    if (Number.isNaN(this.#height)) return 'ERR need numeric height';
    const isNegative = this.#width < 0 || this.#height < 0;
    return isNegative ? 'ERR height or width cannot be negative' : this.#readUnit();
  }

  #readUnit(): Fault {
    const unitMeters = readUnit(this.#args, this.#word++);
    this.unitMeters = unitMeters ?? 1;
    return unitMeters === null ? BAD_UNIT : null;
  }

  *#readPolygon(): Job<Fault> {
    const args = this.#args;
    const count = args.integer(this.#word++);
    if (count === null || count !== (count | 0)) return 'ERR invalid number of vertices';
    const end = this.#word + 2 * count;
    if (count < VERTICES_MIN || end > args.count) {
      return `ERR GEOSEARCH BYPOLYGON must have at least ${VERTICES_MIN} vertices`;
    }
    const polygon = new Polygon();
    for (; this.#word < end; this.#word += 2) {
      const vertex = readPosition(args, this.#word, this.#keys);
      if (typeof vertex === 'string') return vertex;
      polygon.add(vertex);
      this.#keys.spend(DISTANCE_WORK);
      if (this.#keys.isDue) yield;
    }
    polygon.close();
    this.#polygon = polygon;
    return null;
  }

  #faultOfWhole(): Fault {
    const { source, center } = this.#form;
    if (this.target > 0 && (this.hasDistances || this.hasHashes || this.hasPositions)) {
      const what = source === 2 ? 'GEOSEARCHSTORE' : 'STORE option in GEORADIUS';
      return `ERR ${what} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`;
    }
    const lacksOrigin = this.#origin === null && this.#shape !== 'BYPOLYGON';
    if (center === null && (lacksOrigin || this.#shape === null)) {
      const choice = lacksOrigin ? 'FROMMEMBER or FROMLONLAT' : 'BYRADIUS and BYBOX';
      return `ERR exactly one of ${choice} can be specified for ${this.#args.text(0)}`;
    }
    return this.takesAny && this.count === 0
      ? 'ERR the ANY argument requires COUNT argument'
      : null;
  }
}

const isStoring = (args: Arguments, word: number): boolean =>
  args.is(word, 'STORE') || args.is(word, 'STOREDIST');

/** The last STORE or STOREDIST among the options from word `from` on, or 0. */
export function findStoring(args: Arguments, from: number): number {
  let found = 0;
  for (let word = from; word + 1 < args.count; word++) if (isStoring(args, word)) found = word++;
  return found;
}
