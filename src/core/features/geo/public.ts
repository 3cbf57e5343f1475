/** What other features and the protocol may use of places. */
export { Circle, metersBetween } from './areas.ts';
export { Position, positionAt, scoreOf } from './grid.ts';
export { tilesOf } from './tiles.ts';
