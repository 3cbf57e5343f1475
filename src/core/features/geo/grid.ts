/**
 * Positions as the scores of a sorted set, as Redis stores them.
 *
 * The map is a grid of 2²⁶ columns and rows, and a score has the bits of its column and its row in
 * turn. So each tile of a coarser grid is one interval of scores.
 */

export const GRID_BITS = 26;
export const LONGITUDE_MAX = 180;
/** Where the square map of the Mercator projection ends. */
export const LATITUDE_MAX = 85.05112878;

const GRID_SIZE = 1 << GRID_BITS;
const TWO_32 = 0x1_0000_0000;
const TWO_63 = 0x8000_0000_0000_0000;

/** A longitude and a latitude, in degrees. */
export class Position {
  longitude = 0;
  latitude = 0;

  /** Moves to the middle of the tile with this score. Any number is the score of some position. */
  decode(score: number): this {
    // A score from ZADD may not fit 64 bits. This is what Redis makes of it on x86-64.
    const bits = score >= 2 * TWO_63 ? 0 : Math.max(Math.trunc(score), -TWO_63);
    const high = Math.floor(bits / TWO_32) | 0;
    const low = bits | 0;
    this.longitude = middleOf(evenBits(high >> 1) * 0x1_0000 + evenBits(low >> 1), LONGITUDE_MAX);
    this.latitude = middleOf(evenBits(high) * 0x1_0000 + evenBits(low), LATITUDE_MAX);
    return this;
  }
}

/** Null: the place is off the map, or one of its numbers is NaN. */
export function positionAt(longitude: number, latitude: number): Position | null {
  if (!(Math.abs(longitude) <= LONGITUDE_MAX && Math.abs(latitude) <= LATITUDE_MAX)) return null;
  const position = new Position();
  position.longitude = longitude;
  position.latitude = latitude;
  return position;
}

/** Packs bits 0, 2, 4 and so on. */
function evenBits(word: number): number {
  let bits = word & 0x5555_5555;
  bits = (bits | (bits >> 1)) & 0x3333_3333;
  bits = (bits | (bits >> 2)) & 0x0f0f_0f0f;
  bits = (bits | (bits >> 4)) & 0x00ff_00ff;
  return (bits | (bits >> 8)) & 0xffff;
}

/** Undoes `evenBits`. */
function spread(half: number): number {
  let bits = (half | (half << 8)) & 0x00ff_00ff;
  bits = (bits | (bits << 4)) & 0x0f0f_0f0f;
  bits = (bits | (bits << 2)) & 0x3333_3333;
  return (bits | (bits << 1)) & 0x5555_5555;
}

/** The column or row of a coordinate between −`max` and `max`. `max` itself lies beyond the last. */
export const lineOf = (degrees: number, max: number, lines = GRID_SIZE): number =>
  Math.floor(((degrees + max) / (2 * max)) * lines);

/** Where a column or row begins. */
export const edgeOf = (line: number, max: number, lines = GRID_SIZE): number =>
  (line / lines) * (2 * max) - max;

const middleOf = (line: number, max: number): number =>
  Math.min(max, (edgeOf(line, max) + edgeOf((line + 1) >>> 0, max)) / 2);

/** The score of a tile of the finest grid, plus `more`. */
export function scoreAt(column: number, row: number, more = 0): number {
  const high = 2 * spread(column >> 16) + spread(row >> 16);
  return high * TWO_32 + (2 * spread(column & 0xffff) + spread(row & 0xffff) + more);
}

export const scoreOf = ({ longitude, latitude }: Position): number =>
  scoreAt(lineOf(longitude, LONGITUDE_MAX), lineOf(latitude, LATITUDE_MAX));

const LETTERS = '0123456789bcdefghjkmnpqrstuvwxyz';

/** The common geohash, whose map reaches the poles. Redis pads its ten letters with a zero. */
export function geohashOf({ longitude, latitude }: Position): string {
  const column = lineOf(longitude, LONGITUDE_MAX) & (GRID_SIZE - 1);
  let bits = scoreAt(column >> 1, lineOf(latitude, 90) >> 1);
  let text = '0';
  for (; text.length <= 10; bits = Math.floor(bits / 32)) text = LETTERS[bits & 31] + text;
  return text;
}
