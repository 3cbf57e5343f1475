/** Adds up usages, and makes a tree of estimates from them. The dashboard and `kv memory` run it too. */
import type { KeyType } from '../collections/types.ts';
import { LARGEST_MAX, type LargeKey, type Measure, type PrefixUsage, type Usage } from './types.ts';

/** A key with this share of a sample is taken for the only one of its size. */
const OUTLIER_SHARE = 0.01;

/** `times` of `other` are added to `own`. */
export function plus(own: PrefixUsage, other: Omit<PrefixUsage, 'db' | 'prefix'>, times = 1) {
  const typeBytes = { ...own.typeBytes };
  for (const [type, bytes] of Object.entries(other.typeBytes) as [KeyType, number][]) {
    typeBytes[type] = (typeBytes[type] ?? 0) + times * bytes;
  }
  return {
    db: own.db,
    prefix: own.prefix,
    keys: own.keys + times * other.keys,
    bytes: own.bytes + times * other.bytes,
    memoryBytes: own.memoryBytes + times * other.memoryBytes,
    lastingBytes: own.lastingBytes + times * other.lastingBytes,
    typeBytes,
  } satisfies PrefixUsage;
}

export const nothingIn = (db: number, prefix: string): PrefixUsage => ({
  db,
  prefix,
  keys: 0,
  bytes: 0,
  memoryBytes: 0,
  lastingBytes: 0,
  typeBytes: {},
});

type Sized = Readonly<Record<Measure, number>>;

export const largestFirst =
  (by: Measure) =>
  (left: Sized, right: Sized): number =>
    right[by] - left[by];

/** An older node does not say what is in memory, so all of its bytes count. */
const withMemory = <Row extends Sized>(row: Row): Row => ({
  ...row,
  memoryBytes: row.memoryBytes ?? row.bytes,
});

/** The usages must be of different keys. It keeps the largest prefixes, and each database's first. */
export function addedUp(usages: readonly Usage[], prefixesMax: number, by: Measure): Usage {
  const rows = new Map<string, PrefixUsage>();
  for (const row of usages.flatMap(({ prefixes }) => prefixes).map(withMemory)) {
    const name = `${row.db} ${row.prefix}`;
    const known = rows.get(name);
    rows.set(name, known === undefined ? row : plus(known, row));
  }
  const sorted = [...rows.values()].sort(
    (left, right) => right[by] - left[by] || left.prefix.length - right.prefix.length,
  );
  const databases = new Set<number>();
  const isFirst = ({ db }: PrefixUsage): boolean => databases.size < databases.add(db).size;
  const keys = usages.flatMap(({ largest }) => largest).map(withMemory);
  return {
    prefixes: sorted.filter((row, at) => isFirst(row) || at < prefixesMax),
    largest: keys.sort(largestFirst(by)).slice(0, LARGEST_MAX),
  };
}

export interface Branch extends PrefixUsage {
  /** Largest first. Some keys may be in none of them. */
  readonly children: Branch[];
}

/** A tree for each database that has keys, largest first. `usage` has the share `covered` of the keys. */
export function estimate(usage: Usage, covered: number, by: Measure): Branch[] {
  const roots = [...Map.groupBy(usage.prefixes, ({ db }) => db).values()];
  const sampled = roots.reduce((sum, [root]) => sum + root![by], 0);
  const outliers = usage.largest.filter((key) => key[by] > OUTLIER_SHARE * sampled);
  const scaled = (row: PrefixUsage): Branch => {
    const own = outliers.filter(({ db, key }) => db === row.db && key.startsWith(row.prefix));
    const usual = own.reduce((sum, key) => plus(sum, figuresOf(key), -1), row);
    // A prefix may have got its counter only after such a key.
    const sample = Math.min(usual.bytes, usual.memoryBytes) < 0 ? row : usual;
    return { ...rounded(plus(row, sample, 1 / covered - 1)), children: [] };
  };
  return roots.map((rows) => treeOf(rows.map(scaled), by)).sort(largestFirst(by));
}

const figuresOf = ({ bytes, memoryBytes, type, isLasting }: LargeKey) => ({
  keys: 1,
  bytes,
  memoryBytes,
  lastingBytes: isLasting ? bytes : 0,
  typeBytes: { [type]: bytes },
});

function rounded(row: PrefixUsage): PrefixUsage {
  const types = Object.entries(row.typeBytes).map(([type, bytes]) => [type, Math.round(bytes!)]);
  return {
    ...row,
    keys: Math.round(row.keys),
    bytes: Math.round(row.bytes),
    memoryBytes: Math.round(row.memoryBytes),
    lastingBytes: Math.round(row.lastingBytes),
    typeBytes: Object.fromEntries(types),
  };
}

/** A prefix whose keys all share a longer one gives way to that: `app:` to `app:prod:`. */
function treeOf(rows: Branch[], by: Measure): Branch {
  const [root, ...others] = rows.sort((left, right) => (left.prefix < right.prefix ? -1 : 1));
  const path = [root!];
  for (const row of others) {
    while (!row.prefix.startsWith(path.at(-1)!.prefix)) path.pop();
    const parent = path.at(-1)!;
    if (parent !== root && parent.keys === row.keys) {
      path.pop();
      path.at(-1)!.children.pop();
    }
    path.at(-1)!.children.push(row);
    path.push(row);
  }
  for (const { children } of rows) children.sort(largestFirst(by));
  return root!;
}

/** The types of a prefix with their bytes, largest first. */
export const typesOf = ({ typeBytes }: PrefixUsage): [KeyType, number][] =>
  (Object.entries(typeBytes) as [KeyType, number][])
    .filter(([, bytes]) => bytes > 0)
    .sort((left, right) => right[1] - left[1]);
