/** The kinds of flags that benchmarks have, and the flags that several of them share. */
import { InvalidArgumentError } from 'commander';

export interface Flag<Value> {
  /** As the help shows it, such as `<n>`. It is empty for a switch. */
  readonly argument: string;
  readonly help: string;
  /** The value without the flag. */
  readonly otherwise: Value;
  readonly parse?: (text: string) => Value;
  /** The keys of the flags that must not be given together with this one. */
  readonly conflicts?: readonly string[];
}

export type ValuesOf<Flags> = {
  readonly [Key in keyof Flags]: Flags[Key] extends Flag<infer Value> ? Value : never;
};

export function expected(what: string): never {
  throw new InvalidArgumentError(`Expected ${what}.`);
}

export function integerWithin(low: number, high: number): (text: string) => number {
  return (text) => {
    const value = /^\d{1,12}$/.test(text) ? Number(text) : Number.NaN;
    return value >= low && value <= high ? value : expected(`an integer from ${low} to ${high}`);
  };
}

export const integer = <Otherwise extends number | undefined>(
  help: string,
  otherwise: Otherwise,
  [low, high] = [1, 1e9],
): Flag<number | Otherwise> => ({
  argument: '<n>',
  help,
  otherwise,
  parse: integerWithin(low, high),
});

/** A list with commas between its items. */
export const list = <Item>(
  help: string,
  otherwise: readonly Item[],
  parseItem: (text: string) => Item,
): Flag<readonly Item[]> => ({
  argument: '<list>',
  help,
  otherwise,
  parse: (text) => text.split(',').map(parseItem),
});

/** A list of some of the known names, each once. Without the flag, it has all of them. */
export function names<const Name extends string | number>(
  known: readonly Name[],
  otherwise: readonly NoInfer<Name>[] = known,
  help = 'some of',
): Flag<readonly Name[]> {
  const all = known.join(', ');
  const find = (name: string) =>
    known.find((it) => `${it}` === name) ?? expected(`a list of ${all}`);
  const parse = (text: string) => [...new Set(text.split(',').map(find))];
  return { argument: '<list>', help: `${help} ${all}`, otherwise, parse };
}

export const text = <Otherwise extends string | undefined>(
  argument: string,
  help: string,
  otherwise: Otherwise,
): Flag<string | Otherwise> => ({ argument, help, otherwise });

export const toggle = (help: string): Flag<boolean> => ({ argument: '', help, otherwise: false });

export const rounds = (otherwise: number) => integer('rounds that count', otherwise, [1, 1000]);

export const ops = (otherwise: number) => integer('requests in a run', otherwise);

export const CLUSTER_SIZES = names([1, 3], [1, 3], 'cluster sizes, some of');

export const SERVER = text('<program>', 'with its benchmark program beside it', 'valkey-server');

export const TREES: Flag<readonly string[]> = {
  argument: '<folders...>',
  help: 'other checkouts, as further contestants',
  otherwise: [],
};

export const SERVE_FLAGS: Flag<readonly string[]> = {
  argument: '<text>',
  help: 'more flags for the nodes of this tree',
  otherwise: [],
  parse: (words) => words.match(/\S+/g) ?? [],
};

/** The flags of a load whose shape the user chooses. */
export const SHAPE = {
  connections: integer('connections', 8, [1, 1024]),
  pipeline: integer('requests in flight on each', 64, [1, 4096]),
  ops: ops(200_000),
  keys: integer('keys', 100_000, [1, 50_000_000]),
  valueBytes: integer('size of a value', 100, [1, 2 ** 20]),
};
