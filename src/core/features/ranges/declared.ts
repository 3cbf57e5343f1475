/** The catalog's record of the prefixes that have an index. Each group has its own (ADR 0032). */
import { fromHex, toHex } from '../../../base/bytes.ts';
import { equalRanges } from '../../../base/copy.ts';
import { asciiBytes } from '../../../base/text.ts';
import { latin1 } from '../../commands/arguments.ts';
import type { Span } from '../../commands/collection.ts';

export const INDEXES_RECORD = asciiBytes('indexes');
export const INDEXES_MAX = 64;
export const INDEX_PREFIX_BYTES_MAX = 256;
export const COMPLETE = 2 ** 32;

export interface Declared {
  /** The first byte of its cells in the tree. It is below INDEXES_MAX. */
  readonly id: number;
  readonly database: number;
  /** It holds the keys whose hash has a lower upper half than this. At most COMPLETE. */
  readonly built: number;
  readonly prefix: Uint8Array;
}

export const lineOf = ({ id, database, built, prefix }: Declared): string =>
  `${id} ${database} ${built} ${toHex(prefix)}\n`;

export const writeDeclared = (list: readonly Declared[]): Uint8Array =>
  asciiBytes(list.map(lineOf).join(''));

export function readDeclared(record: Uint8Array): Declared[] {
  const lines = latin1(record).split('\n').slice(0, -1);
  return lines.map((line) => {
    const [id, database, built, prefix] = line.split(' ');
    return {
      id: Number(id),
      database: Number(database),
      built: Number(built),
      prefix: fromHex(prefix!),
    };
  });
}

export const startsWith = ({ source, at, bytes }: Span, prefix: Uint8Array): boolean =>
  bytes >= prefix.length && equalRanges(source, at, prefix, 0, prefix.length);

/** An index that holds all keys with this prefix, a complete one if possible. Null: there is none. */
export function indexFor(list: readonly Declared[], database: number, prefix: Span) {
  let found: Declared | null = null;
  for (const index of list) {
    if (index.database !== database || !startsWith(prefix, index.prefix)) continue;
    if (found === null || index.built > found.built) found = index;
  }
  return found;
}
