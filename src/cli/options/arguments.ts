/** Argument parsers that commands share. Each throws commander's `InvalidArgumentError`. */

import { InvalidArgumentError, Option } from 'commander';
import { parseAddresses } from '../../client/address.ts';
import { DATABASES } from '../../core/types.ts';
import type { OutputForm } from '../../terminal/output.ts';
import { parseInteger, parseSize } from './quantities.ts';

export const OUTPUT_FORMS: readonly OutputForm[] = ['table', 'json', 'jsonl', 'raw'];

const DURATION = /^(\d+(?:\.\d+)?) ?(ms|s|m)$/;
const UNIT_MS: ReadonlyMap<string, number> = new Map([
  ['ms', 1],
  ['s', 1000],
  ['m', 60_000],
]);
const DURATION_MS_MAX = 3_600_000;

/** Makes an argument parser of a function that returns a string for what is wrong. */
export const parserOf =
  <Value extends object>(parse: (text: string) => Value | string) =>
  (text: string): Value => {
    const parsed = parse(text);
    if (typeof parsed === 'string') throw new InvalidArgumentError(`${parsed}.`);
    return parsed;
  };

export const addresses = parserOf(parseAddresses);

export function size(text: string): number {
  const bytes = parseSize(text);
  if (bytes === null || bytes < 1) throw new InvalidArgumentError('Expected a size such as 64MiB.');
  return bytes;
}

/** `150ms`, `2s`, `1.5m`: whole milliseconds. */
export function duration(text: string): number {
  const match = DURATION.exec(text);
  const value = match === null ? 0 : Math.round(Number(match[1]) * UNIT_MS.get(match[2]!)!);
  if (value >= 1 && value <= DURATION_MS_MAX) return value;
  throw new InvalidArgumentError('Expected a duration such as 150ms, 2s or 5m, at most an hour.');
}

export const integerWithin =
  (low: number, high: number) =>
  (text: string): number => {
    const value = parseInteger(text, low, high);
    if (value === null)
      throw new InvalidArgumentError(`Expected an integer from ${low} to ${high}.`);
    return value;
  };

export const databaseNumber = integerWithin(0, DATABASES - 1);

export function outputOption(otherwise: string): Option {
  const option = new Option('-o, --output <form>', `output format (default: ${otherwise})`);
  return option.choices(OUTPUT_FORMS);
}

export function timeoutOption(defaultMs: number, help = 'how long to wait for an answer'): Option {
  const option = new Option('--timeout <duration>', help);
  return option.argParser(duration).default(defaultMs, `${defaultMs / 1000}s`);
}
