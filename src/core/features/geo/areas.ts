/**
 * Distances on the Earth, and the areas that a search can cover.
 *
 * The Earth is Redis' sphere. The arithmetic has the order of Redis' too, so that results differ only
 * where its C library rounds a sine otherwise.
 */
import { angleOf, arcSine, cosine, PI, sine, squareRoot } from '../../../base/trigonometry.ts';
import { WORK } from '../../budget/budget.ts';
import { LATITUDE_MAX, LONGITUDE_MAX, Position } from './grid.ts';

const EARTH_RADIUS_METERS = 6372797.560856;
const DEGREE = PI / 180;
/** What `distanceIfInside` returns for a position outside. */
export const OUTSIDE = -1;
export const DISTANCE_WORK = WORK.KEY / 2;

const metersNorth = (from: number, to: number): number =>
  EARTH_RADIUS_METERS * Math.abs(to * DEGREE - from * DEGREE);

/** The haversine of a distance. `east` is in radians, and the latitudes in degrees. */
function haversine(east: number, from: number, to: number, cosineOfFrom: number): number {
  const across = sine(east / 2);
  const up = sine((to * DEGREE - from * DEGREE) / 2);
  return up * up + cosineOfFrom * cosine(to * DEGREE) * across * across;
}

const metersOf = (haversine: number): number =>
  2 * EARTH_RADIUS_METERS * arcSine(squareRoot(Math.min(haversine, 1)));

const meters = (east: number, from: number, to: number): number =>
  east === 0 ? metersNorth(from, to) : metersOf(haversine(east, from, to, cosine(from * DEGREE)));

const radiansEast = (from: Position, to: Position): number =>
  to.longitude * DEGREE - from.longitude * DEGREE;

export const metersBetween = (from: Position, to: Position): number =>
  meters(radiansEast(from, to), from.latitude, to.latitude);

/** The edges of an area, in degrees. They may lie beyond the map. */
export interface Bounds {
  west: number;
  east: number;
  south: number;
  north: number;
}

export interface Area {
  /** The point from which distances are measured. */
  readonly center: Position;
  readonly bounds: Bounds;
  /** The distance to its farthest point. */
  readonly reachMeters: number;
  /** The work of one call of `distanceIfInside`. */
  readonly work: number;
  /** The position's distance from the center in meters, or OUTSIDE. */
  distanceIfInside(position: Position): number;
}

/** A degree of longitude is shortest at the edge that is nearer to the pole. */
function boundsAround(center: Position, sideMeters: number, upMeters: number): Bounds {
  const { longitude, latitude } = center;
  const up = upMeters / EARTH_RADIUS_METERS / DEGREE;
  const edge = latitude < 0 ? latitude - up : latitude + up;
  const side = sideMeters / EARTH_RADIUS_METERS / cosine(edge * DEGREE) / DEGREE;
  return {
    west: longitude - side,
    east: longitude + side,
    south: latitude - up,
    north: latitude + up,
  };
}

/** Far more than the rounding of two ways to the same distance. */
const SLACK = 1.000001;
/** Up to this angle in radians, a sine is within a thousandth of its angle, also when both are squared. */
const SMALL_ANGLE = 0.03;

export class Circle implements Area {
  readonly center: Position;
  readonly bounds: Bounds;
  readonly reachMeters: number;
  readonly work = DISTANCE_WORK;
  readonly #cosine: number;
  /** The least product of that cosine and the one of a latitude within SMALL_ANGLE. */
  readonly #cosinesMin: number;
  /** A position with a larger haversine is outside. That spares it the root and the arc sine. */
  readonly #haversineMax: number;

  constructor(center: Position, radiusMeters: number) {
    this.center = center;
    this.bounds = boundsAround(center, radiusMeters, radiusMeters);
    this.reachMeters = radiusMeters;
    this.#cosine = cosine(center.latitude * DEGREE);
    this.#cosinesMin = this.#cosine * Math.max(0, this.#cosine - SMALL_ANGLE);
    // An angle is at least its sine.
    const halfAngle = radiusMeters / (2 * EARTH_RADIUS_METERS);
    this.#haversineMax = SLACK * halfAngle * halfAngle;
  }

  distanceIfInside(position: Position): number {
    const { center, reachMeters } = this;
    const north = metersNorth(center.latitude, position.latitude);
    if (north > SLACK * reachMeters) return OUTSIDE;
    const east = radiansEast(center, position);
    // A lower bound of the haversine rejects most positions without a sine.
    const up = north / EARTH_RADIUS_METERS;
    const least = 0.999 * ((up * up + this.#cosinesMin * east * east) / 4);
    if (least > this.#haversineMax && up < SMALL_ANGLE && Math.abs(east) < SMALL_ANGLE)
      return OUTSIDE;
    const found = haversine(east, center.latitude, position.latitude, this.#cosine);
    if (found > this.#haversineMax) return OUTSIDE;
    const distance = east === 0 ? north : metersOf(found);
    return distance > reachMeters ? OUTSIDE : distance;
  }
}

export class Box implements Area {
  readonly center: Position;
  readonly bounds: Bounds;
  readonly reachMeters: number;
  readonly work = 2 * DISTANCE_WORK;
  readonly #sideMeters: number;
  readonly #upMeters: number;

  constructor(center: Position, widthMeters: number, heightMeters: number) {
    const [side, up] = [widthMeters / 2, heightMeters / 2];
    this.center = center;
    this.bounds = boundsAround(center, side, up);
    this.reachMeters = squareRoot(side * side + up * up);
    this.#sideMeters = side;
    this.#upMeters = up;
  }

  distanceIfInside(position: Position): number {
    const { center } = this;
    const { latitude } = position;
    if (metersNorth(latitude, center.latitude) > this.#upMeters) return OUTSIDE;
    if (meters(radiansEast(position, center), latitude, latitude) > this.#sideMeters)
      return OUTSIDE;
    return metersBetween(center, position);
  }
}

/** Its edges are straight on a flat map. Add all vertices, then call `close`. */
export class Polygon implements Area {
  /** The direction of the vertices' mean, seen from the middle of the Earth. */
  readonly center = new Position();
  readonly bounds: Bounds = {
    west: LONGITUDE_MAX,
    east: -LONGITUDE_MAX,
    south: LATITUDE_MAX,
    north: -LATITUDE_MAX,
  };
  reachMeters = 0;
  readonly #longitudes: number[] = [];
  readonly #latitudes: number[] = [];
  readonly #sum = { x: 0, y: 0, z: 0 };

  get work(): number {
    return DISTANCE_WORK + WORK.STEP * this.#latitudes.length;
  }

  add({ longitude, latitude }: Position): void {
    const { bounds } = this;
    this.#longitudes.push(longitude);
    this.#latitudes.push(latitude);
    bounds.west = Math.min(bounds.west, longitude);
    bounds.east = Math.max(bounds.east, longitude);
    bounds.south = Math.min(bounds.south, latitude);
    bounds.north = Math.max(bounds.north, latitude);
    this.#sum.x += cosine(latitude * DEGREE) * cosine(longitude * DEGREE);
    this.#sum.y += cosine(latitude * DEGREE) * sine(longitude * DEGREE);
    this.#sum.z += sine(latitude * DEGREE);
  }

  close(): void {
    const { center, bounds } = this;
    const { x, y, z } = this.#sum;
    center.longitude = angleOf(x, y) / DEGREE;
    center.latitude = angleOf(squareRoot(x * x + y * y), z) / DEGREE;
    const corner = new Position();
    for (corner.longitude of [bounds.west, bounds.east]) {
      for (corner.latitude of [bounds.south, bounds.north]) {
        this.reachMeters = Math.max(this.reachMeters, metersBetween(center, corner));
      }
    }
  }

  /** A position is inside if a ray to the east crosses an odd number of edges. */
  distanceIfInside(position: Position): number {
    const { longitude, latitude } = position;
    const xs = this.#longitudes;
    const ys = this.#latitudes;
    let isInside = false;
    for (let to = 0, from = ys.length - 1; to < ys.length; from = to++) {
      if (ys[to]! > latitude === ys[from]! > latitude) continue;
      const east = ((xs[from]! - xs[to]!) * (latitude - ys[to]!)) / (ys[from]! - ys[to]!);
      if (longitude < east + xs[to]!) isInside = !isInside;
    }
    return isInside ? metersBetween(this.center, position) : OUTSIDE;
  }
}
