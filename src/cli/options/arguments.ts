/** Argument parsers that commands share. Each throws commander's `InvalidArgumentError`. */

import { InvalidArgumentError, Option } from 'commander';
import { exactSizeText, parseDuration, parseInteger, parseSize } from '../../base/quantities.ts';
import { type Address, addressText, parseAddresses } from '../../client/address.ts';
import { DATABASES } from '../../core/types.ts';
import type { OutputForm } from '../../terminal/output.ts';

export const OUTPUT_FORMS: readonly OutputForm[] = ['table', 'json', 'jsonl', 'raw'];

const DURATION_MS_MAX = 3_600_000;

/** Makes an argument parser of a function that returns a string for what is wrong. */
export const parserOf =
  <Value extends object>(parse: (text: string) => Value | string) =>
  (text: string): Value => {
    const parsed = parse(text);
    if (typeof parsed === 'string') throw new InvalidArgumentError(`${parsed}.`);
    return parsed;
  };

/** Makes an argument parser of a function that returns null for a text that is not `expected`. */
export const valueParser =
  <Value>(expected: string, read: (text: string) => Value | null) =>
  (text: string): Value => {
    const value = read(text);
    if (value === null) throw new InvalidArgumentError(`Expected ${expected}.`);
    return value;
  };

/** The same for an argument that stays a text. */
export const textParser = (expected: string, isValid: (text: string) => boolean) =>
  valueParser(expected, (text) => (isValid(text) ? text : null));

export const addresses = parserOf(parseAddresses);

/** For an argument that can be repeated. */
export const moreAddresses = (text: string, before: readonly Address[] = []): readonly Address[] =>
  addresses([...before.map(addressText), text].join(','));

export const size = valueParser('a size such as 64MiB', (text) => parseSize(text) || null);

export const sizeUpTo = (bytesMax: number) =>
  valueParser(`a size of at most ${exactSizeText(bytesMax)}`, (text) => {
    const bytes = parseSize(text);
    return bytes !== null && bytes <= bytesMax ? bytes : null;
  });

/** `150ms`, `2s`, `1m30s`: whole milliseconds. */
export function duration(text: string): number {
  const value = parseDuration(text) ?? 0;
  if (value >= 1 && value <= DURATION_MS_MAX) return value;
  throw new InvalidArgumentError('Expected a duration such as 150ms, 2s or 5m, at most an hour.');
}

export const integerWithin = (low: number, high: number) =>
  valueParser(`an integer from ${low} to ${high}`, (text) => parseInteger(text, low, high));

export const databaseNumber = integerWithin(0, DATABASES - 1);

export function outputOption(otherwise = 'table on a terminal, else raw'): Option {
  const option = new Option('-o, --output <form>', `output format (default: ${otherwise})`);
  return option.choices(OUTPUT_FORMS);
}

export function timeoutOption(defaultMs: number, help = 'how long to wait for an answer'): Option {
  const option = new Option('--timeout <duration>', help);
  return option.argParser(duration).default(defaultMs, `${defaultMs / 1000}s`);
}
