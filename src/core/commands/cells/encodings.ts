/** The encoding that Redis would give a collection with this content, by its default settings. */
import { parseI64 } from '../../../base/text.ts';
import { SINCE } from '../../capabilities.ts';
import { CELL_OVERHEAD_BYTES, type Cells, type Collection, TYPE } from '../collection.ts';

const LISTPACK_CELLS_MAX = 128;
const LISTPACK_FIELDS_MAX = 512;
const LISTPACK_PART_BYTES_MAX = 64;
const LISTPACK_LIST_BYTES_MAX = 8192;
const INTSET_CELLS_MAX = 512;

/** The members of a set of at most 512 integers. Null for any other set. */
export function integersOf(cells: Cells): bigint[] | null {
  if (cells.count > INTSET_CELLS_MAX) return null;
  const integers: bigint[] = [];
  for (let has = cells.seek(0); has; has = cells.next()) {
    const { source, at, bytes } = cells.key;
    const integer = parseI64(source, at, at + bytes);
    if (integer === null) return null;
    integers.push(integer);
  }
  return integers;
}

function isCompact(cells: Cells, cellsMax: number): boolean {
  if (cells.count > cellsMax) return false;
  for (let has = cells.seek(0); has; has = cells.next()) {
    if (Math.max(cells.key.bytes, cells.value.bytes) > LISTPACK_PART_BYTES_MAX) return false;
  }
  return true;
}

export function encodingOf({ type, cells, expiring }: Collection, level: number): string {
  if (type.code === TYPE.STREAM || type.code === TYPE.LEASE) return type.name;
  // Redis calls the values of all its modules raw.
  if (type.code > TYPE.LEASE) return 'raw';
  if (type.code === TYPE.LIST) {
    const bytes = cells.bytes - CELL_OVERHEAD_BYTES * cells.count;
    return bytes + 2 * cells.count <= LISTPACK_LIST_BYTES_MAX ? 'listpack' : 'quicklist';
  }
  if (type.code === TYPE.SET && integersOf(cells) !== null) return 'intset';
  if (expiring?.isUnused === false) return 'hashtable';
  const hasMore = type.code === TYPE.HASH && level >= SINCE.largerSmallHashes;
  if (isCompact(cells, hasMore ? LISTPACK_FIELDS_MAX : LISTPACK_CELLS_MAX)) return 'listpack';
  return type.code === TYPE.ZSET ? 'skiplist' : 'hashtable';
}
