/** The declared indexes. The reference has no tree: it sorts the keys whenever it needs them. */
import { toHex } from '../../../src/base/bytes.ts';
import { bytesOf } from './commands.ts';
import type { Draft } from './draft.ts';
import { CATALOG, INDEXES_RECORD, type KeySpace, NEVER } from './key-space.ts';

export const COMPLETE = 2 ** 32;

export interface Index {
  readonly id: number;
  readonly database: number;
  readonly built: number;
  readonly prefix: string;
}

export function indexesIn(draft: Draft): Index[] {
  const lines = draft.text(INDEXES_RECORD, CATALOG)?.split('\n').slice(0, -1) ?? [];
  return lines.map((line) => {
    const [id, database, built] = line.split(' ').map(Number) as [number, number, number];
    const hex = line.split(' ')[3]!;
    const prefix = hex.replace(/../g, (byte) => String.fromCharCode(Number.parseInt(byte, 16)));
    return { id, database, built, prefix };
  });
}

export function declare(draft: Draft, indexes: readonly Index[]): void {
  const lines = indexes.map(
    ({ id, database, built, prefix }) => `${id} ${database} ${built} ${toHex(bytesOf(prefix))}\n`,
  );
  if (lines.length === 0) draft.remove(INDEXES_RECORD, CATALOG);
  else draft.put(INDEXES_RECORD, lines.join(''), NEVER, CATALOG);
}

export const covering = (draft: Draft, prefix: string): Index[] =>
  indexesIn(draft).filter((it) => it.database === draft.database && prefix.startsWith(it.prefix));

/** What an entry does after its commands to build the indexes. */
export function buildStep(draft: Draft, keys: KeySpace, expiredPerEntryMax: number): void {
  const indexes = indexesIn(draft);
  const index = indexes.find(({ built }) => built < COMPLETE);
  if (index === undefined) return;
  const upperOf = (key: string): number => Number(keys.hashOf(key) >> 32n);
  const left = [...keys.databases[index.database]!.keys()]
    .filter((key) => upperOf(key) >= index.built)
    .sort((a, b) => keys.compare(a, b));
  let points = 0;
  const next = left.find((key, at) => {
    if (points >= 16 * expiredPerEntryMax && upperOf(key) !== upperOf(left[at - 1]!)) return true;
    points += (key.startsWith(index.prefix) ? 16 : 1) + Math.floor(key.length / 64);
    return false;
  });
  const built = next === undefined ? COMPLETE : upperOf(next);
  declare(
    draft,
    indexes.map((each) => (each === index ? { ...each, built } : each)),
  );
}

/** The text that a pattern's matches start with. */
export const startOf = (pattern: string): string =>
  /^(\\.|[^*?[])*/s.exec(pattern)![0].replace(/\\(.)/gs, '$1');

/** Of all stored keys, those that a scan visits. */
export function scanned(draft: Draft, all: string[], prefix: string, pageKeys: number): string[] {
  const hasIndex = covering(draft, prefix).some(({ built }) => built === COMPLETE);
  if (!hasIndex || draft.isChanged) return all;
  const some = all.filter((key) => key.startsWith(prefix));
  const isCheaper = some.length * Math.ceil(some.length / pageKeys) <= all.length;
  return some.length <= 65_536 && isCheaper ? some : all;
}
