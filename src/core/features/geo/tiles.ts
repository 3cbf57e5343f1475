/**
 * Chooses the tiles that a search reads: that of the area's center, and up to eight around it.
 *
 * They are Redis' tiles in Redis' order, because a search without ASC or DESC shows that order, and
 * ANY takes the first members in it.
 */
import type { Area } from './areas.ts';
import { edgeOf, GRID_BITS, LATITUDE_MAX, LONGITUDE_MAX, lineOf, scoreAt } from './grid.ts';

const HALF_EQUATOR_METERS = 20037726.37;
/** Steps to the east and to the north. */
// biome-ignore format: a table
const AROUND = [[0, 0], [0, 1], [0, -1], [1, 0], [-1, 0], [1, 1], [-1, 1], [1, -1], [-1, -1]] as const;

/** The scores [from, to). */
export interface Tile {
  readonly from: number;
  readonly to: number;
}

/** The column or the row of the center, in a grid with 2^`bits` of them. */
class Axis {
  readonly #max: number;
  readonly #lines: number;
  readonly #line: number;

  constructor(degrees: number, max: number, bits: number) {
    this.#max = max;
    this.#lines = 1 << bits;
    // The center of a polygon may be nearer to a pole than the map reaches.
    this.#line = lineOf(Math.max(-max, Math.min(degrees, max)), max, this.#lines);
  }

  /** The map wraps around. */
  lineAt(step: number): number {
    return step === 0 ? this.#line : (this.#line + step) & (this.#lines - 1);
  }

  /** Whether the line and its two neighbours reach from `low` to `high`. */
  covers(low: number, high: number): boolean {
    return !(this.#edge(this.lineAt(-1)) > low || this.#edge(this.lineAt(1) + 1) < high);
  }

  /** Whether the line alone reaches beyond `low` or `high`, on the side of `step`. */
  spares(step: number, low: number, high: number): boolean {
    if (step === 0) return false;
    return step < 0 ? this.#edge(this.#line) < low : this.#edge(this.#line + 1) > high;
  }

  #edge(line: number): number {
    return edgeOf(line, this.#max, this.#lines);
  }
}

/** Tiles of about twice the area's reach. They are narrower near the poles, so it takes larger ones. */
function bitsFor({ center, reachMeters }: Area): number {
  if (reachMeters === 0) return GRID_BITS;
  const latitude = Math.abs(center.latitude);
  let bits = -1 - Number(latitude > 66) - Number(latitude > 80);
  for (let size = reachMeters; size < HALF_EQUATOR_METERS && bits < GRID_BITS; size *= 2) bits++;
  return Math.max(1, bits);
}

export function tilesOf(area: Area): Tile[] {
  const { longitude, latitude } = area.center;
  const { west, east, south, north } = area.bounds;
  let bits = bitsFor(area);
  let columns = new Axis(longitude, LONGITUDE_MAX, bits);
  let rows = new Axis(latitude, LATITUDE_MAX, bits);
  if (bits > 1 && !(columns.covers(west, east) && rows.covers(south, north))) {
    columns = new Axis(longitude, LONGITUDE_MAX, --bits);
    rows = new Axis(latitude, LATITUDE_MAX, bits);
  }
  const side = 1 << (GRID_BITS - bits);
  const tiles: Tile[] = [];
  for (const [right, up] of AROUND) {
    if (bits > 1 && (columns.spares(right, west, east) || rows.spares(up, south, north))) continue;
    const column = side * columns.lineAt(right);
    const row = side * rows.lineAt(up);
    const from = scoreAt(column, row);
    // In the coarsest grid, the neighbours on both sides are the same.
    if (from !== tiles.at(-1)?.from) tiles.push({ from, to: scoreAt(column, row, side * side) });
  }
  return tiles;
}
