/** The types of settings: which values each accepts, and how people write them. */
import { attempt } from '../base/attempt.ts';
import {
  exactDurationText,
  exactSizeText,
  parseCount,
  parseDuration,
  parseSize,
  type SizeDialect,
} from '../base/quantities.ts';
import { encodeUtf8 } from '../base/text.ts';

/** The most bytes that a value has as JSON. */
export const VALUE_BYTES_MAX = 2048;

/** `read` and `parse` may return a value that `accepts` refuses. */
export interface Kind<Value> {
  /** Completes "the setting is …". */
  readonly help: string;
  /** The name of a flag's argument. */
  readonly noun: string;
  /** All values, if there are only a few. */
  readonly choices?: readonly string[];
  readonly accepts: (value: unknown) => value is Value;
  /** Reads the text of `plainText`. Apply calls it, so a released level's reader never changes. */
  readonly read: (text: string) => unknown;
  /** Reads other spellings too, such as units. Apply never calls it. */
  readonly parse?: (text: string, dialect: SizeDialect) => unknown;
  /** Writes a number with its unit, so that `parse` reads it back exactly. */
  readonly show?: (value: number) => string;
}

export interface NumberKind extends Kind<number> {
  /** The bounds, both included. */
  readonly low: number;
  readonly high: number;
}

/** A value without units, as commands and scripts have it. */
export function plainText(value: unknown): string {
  if (!Array.isArray(value)) return `${value}`;
  const words = value.join(' ');
  const isPlain = !words.startsWith('[') && value.every((item) => !/\s/.test(`${item}`));
  return isPlain ? words : JSON.stringify(value);
}

export const integer = (low: number, high: number): NumberKind => ({
  low,
  high,
  help: `a whole number from ${low} to ${high}`,
  noun: 'n',
  accepts: (it): it is number => Number.isInteger(it) && Number(it) >= low && Number(it) <= high,
  read: (word) => (/^\d+$/.test(word) ? Number(word) : null),
});

export const size = (low: number, high = Number.MAX_SAFE_INTEGER): NumberKind => ({
  ...integer(low, high),
  help:
    high === Number.MAX_SAFE_INTEGER
      ? 'a size, like 512MiB, or a whole number of bytes'
      : `a size from ${exactSizeText(low)} to ${exactSizeText(high)}`,
  noun: 'size',
  parse: parseSize,
  show: exactSizeText,
});

/** Only CONFIG SET takes a number without a unit. Elsewhere its author may mean seconds. */
export const milliseconds = (low: number, high: number): NumberKind => ({
  ...integer(low, high),
  help: `a duration from ${exactDurationText(low)} to ${exactDurationText(high)}, like 90s, 10m or 2h`,
  noun: 'duration',
  parse: (text, dialect) => parseDuration(text, dialect === 'redis' ? 'ms' : null),
  show: exactDurationText,
});

/** The bounds are those of Redis. */
export const SECONDS: NumberKind = {
  ...integer(0, 2 ** 31 - 1),
  help: 'a number of seconds, or a duration in whole seconds, like 5m',
  noun: 'duration',
  parse: (text) => (parseDuration(text, 's') ?? Number.NaN) / 1000,
  show: (seconds) => exactDurationText(seconds * 1000),
};

const stepsText = (count: number): string =>
  count % 1e6 === 0 ? `${count / 1e6}M` : `${count / 1e3}k`;

export const steps = (low: number, high: number): NumberKind => ({
  ...integer(low, high),
  help: `a multiple of 1,000 from ${stepsText(low)} to ${stepsText(high)}, like 20M`,
  noun: 'steps',
  accepts: (it): it is number => integer(low, high).accepts(it) && it % 1000 === 0,
  parse: parseCount,
  show: stepsText,
});

export const choice = <const Word extends string>(...words: Word[]): Kind<Word> => ({
  help: `one of ${words.join(', ')}`,
  noun: 'mode',
  choices: words,
  accepts: (it): it is Word => words.includes(it as Word),
  read: (word) => word.toLowerCase(),
});

/** Redis' files say `yes` and `no`, and YAML says `true` and `false`. */
export const toggle = <const Off extends string>(off: Off): Kind<Off | 'on'> => ({
  ...choice<Off | 'on'>(off, 'on'),
  parse(word) {
    if (/^(yes|true)$/i.test(word)) return 'on';
    return /^(no|false|off)$/i.test(word) ? off : word.toLowerCase();
  },
});

export const text = (
  noun: string,
  help: string,
  isValid: (text: string) => boolean,
): Kind<string> => ({
  help,
  noun,
  accepts: (it): it is string => typeof it === 'string' && isValid(it),
  read: (word) => word,
});

/** The items of a JSON array, or else the words of the text, each given to `read`. */
export function listItems(words: string, read = (word: string): unknown => word): unknown[] {
  const array: unknown = attempt(() => JSON.parse(words));
  return Array.isArray(array) ? array : (words.match(/\S+/g) ?? []).map(read);
}

const listOf = <Item>(item: Kind<Item>, countMax: number, help: string): Kind<readonly Item[]> => ({
  help: `${help}, with spaces between them or as a JSON array`,
  noun: 'list',
  accepts: (it): it is Item[] =>
    Array.isArray(it) &&
    it.length <= countMax &&
    it.every((one) => item.accepts(one) && one !== ''),
  read: (words) => listItems(words, item.read),
});

const ITEM = text('text', 'a text', (it) => encodeUtf8(it).length <= VALUE_BYTES_MAX);

export const texts = (countMax: number): Kind<readonly string[]> =>
  listOf(ITEM, countMax, `at most ${countMax} texts of 2KiB in all`);

/** Commas separate these too. Read as one prefix, `a:,b:` would silently match no key. */
export function prefixes(countMax: number): Kind<readonly string[]> {
  const { accepts, read } = texts(countMax);
  return {
    help: `at most ${countMax} texts of 2KiB in all, with commas or spaces between them or as a JSON array`,
    noun: 'list',
    accepts: (it): it is string[] => accepts(it) && !it.some((one) => one.includes(',')),
    read: (words) => read(words.trimStart().startsWith('["') ? words : words.replaceAll(',', ' ')),
  };
}

export const integers = (low: number, high: number): Kind<readonly number[]> =>
  listOf(integer(low, high), high - low + 1, `numbers from ${low} to ${high}`);
