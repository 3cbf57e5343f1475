/** Positions, lengths and units in words and in replies. */
import { formatFixed, roundToEven } from '../../../base/double.ts';
import { WORK } from '../../budget/budget.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { failureText } from '../../commands/failures.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { readingWork, readScore } from '../zsets/public.ts';
import { LATITUDE_MAX, LONGITUDE_MAX, Position } from './grid.ts';

export const UNIT_SYNTAX = 'M | KM | FT | MI';
export const BAD_UNIT = 'ERR unsupported unit provided. please use M, KM, FT, MI';

const UNIT_METERS = { M: 1, KM: 1000, FT: 0.3048, MI: 1609.34 } as const;
const UNITS = ['M', 'KM', 'FT', 'MI'] as const;
const DISTANCE_SCALE = 10_000;
const COORDINATE_DECIMALS = 17;

/** The meters in the unit that the word names, or null. */
export function readUnit(args: Arguments, word: number): number | null {
  const unit = args.oneOf(word, UNITS);
  return unit === null ? null : UNIT_METERS[unit];
}

/** NaN: the word is no number. */
export function readNumber(args: Arguments, word: number, keys: KeySpace): number {
  keys.spend(readingWork(args.bytes[word]!));
  return readScore(args, word);
}

/** Reads this word and the next, or returns the text of an error. */
export function readPosition(args: Arguments, word: number, keys: KeySpace): Position | string {
  const longitude = readNumber(args, word, keys);
  const latitude = readNumber(args, word + 1, keys);
  if (Number.isNaN(longitude) || Number.isNaN(latitude)) return failureText('NOT_A_FLOAT');
  if (Math.abs(longitude) > LONGITUDE_MAX || Math.abs(latitude) > LATITUDE_MAX) {
    return `ERR invalid longitude,latitude pair ${formatFixed(longitude, 6)},${formatFixed(latitude, 6)}`;
  }
  const position = new Position();
  position.longitude = longitude;
  position.latitude = latitude;
  return position;
}

/** With four decimals. It is a string in RESP3 too. */
export function writeDistance(out: RespWriter, distance: number, keys: KeySpace): void {
  const scaled = roundToEven(distance * DISTANCE_SCALE);
  const whole = Math.floor(scaled / DISTANCE_SCALE);
  keys.spend(WORK.KEY / 2);
  out.string(`${whole}.${`${scaled - whole * DISTANCE_SCALE}`.padStart(4, '0')}`);
}

const coordinateText = (degrees: number): string =>
  formatFixed(degrees, COORDINATE_DECIMALS).replace(/\.?0+$/, '');

export function writePosition(out: RespWriter, position: Position, keys: KeySpace): void {
  keys.spend(2 * WORK.KEY);
  out.array(2);
  out.double(coordinateText(position.longitude));
  out.double(coordinateText(position.latitude));
}
