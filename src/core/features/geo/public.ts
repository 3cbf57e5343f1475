/** What other features and the protocol may use of places. */
export { Circle, metersBetween } from './areas.ts';
export { LATITUDE_MAX, LONGITUDE_MAX, Position, scoreOf } from './grid.ts';
export { tilesOf } from './tiles.ts';
