/** RANGE, and the commands that declare its indexes. The store builds them (features/ranges). */

import { equalBytes } from '../../../base/bytes.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import {
  COMMAND,
  commands,
  FREES,
  NO_KEY,
  READS,
  type Run,
  SLOW,
  SPANS_KEYS,
} from '../../commands/row.ts';
import type { RespWriter } from '../../commands/writer.ts';
import {
  COMPLETE,
  type Declared,
  INDEX_PREFIX_BYTES_MAX,
  INDEXES_MAX,
  INDEXES_RECORD,
  writeDeclared,
} from './declared.ts';
import { DraftOrder } from './draft-order.ts';
import { boundsOf } from './ordered-keys.ts';
import { countKeys, range } from './range.ts';

/** Work for each byte of the record. */
const TEXT_WORK = 16;

const isNamed = (index: Declared, args: Arguments, { database }: KeySpace): boolean =>
  index.database === database && equalBytes(index.prefix, args.view(2));

function declare(keys: KeySpace, list: readonly Declared[]): void {
  const record = writeDeclared(list);
  keys.charge(TEXT_WORK * record.length);
  if (list.length === 0) keys.remove(keys.catalog(INDEXES_RECORD));
  else keys.replace(keys.catalog(INDEXES_RECORD), record);
}

const add: Run = (args, keys, out) => {
  if (args.bytes[2]! > INDEX_PREFIX_BYTES_MAX) {
    return out.error(`ERR The prefix of an index has at most ${INDEX_PREFIX_BYTES_MAX} bytes`);
  }
  const list = new DraftOrder(keys).declared;
  if (!list.some((index) => isNamed(index, args, keys))) {
    if (list.length === INDEXES_MAX) {
      return out.error(`ERR There are at most ${INDEXES_MAX} indexes. Remove one first.`);
    }
    let id = 0;
    while (list.some((index) => index.id === id)) id++;
    declare(keys, [...list, { id, database: keys.database, built: 0, prefix: args.view(2) }]);
  }
  out.raw('+OK\r\n');
};

const remove: Run = (args, keys, out) => {
  const list = new DraftOrder(keys).declared;
  const kept = list.filter((index) => !isNamed(index, args, keys));
  if (kept.length < list.length) declare(keys, kept);
  out.integer(list.length - kept.length);
};

export interface IndexState {
  readonly prefix: Uint8Array;
  readonly database: number;
  readonly percent: number;
  /** Null until it is complete. */
  readonly keys: number | null;
}

export function writeIndex(out: RespWriter, { prefix, database, percent, keys }: IndexState): void {
  out.map(4);
  out.string('prefix');
  out.bulk(prefix, 0, prefix.length);
  out.string('database');
  out.integer(database);
  out.string('percent');
  out.integer(percent);
  out.string('keys');
  if (keys === null) out.null();
  else out.integer(keys);
}

const list: Run = function* (_, keys, out) {
  const { declared } = new DraftOrder(keys);
  out.array(declared.length);
  for (const index of declared) {
    const { prefix, database, built } = index;
    const percent = Math.floor((100 * built) / COMPLETE);
    const count = built < COMPLETE ? null : yield* countKeys(keys, index, boundsOf(prefix));
    writeIndex(out, { prefix, database, percent, keys: count });
  }
};

const ADMIN = COMMAND.ADMIN | SLOW;

// biome-ignore format: a table
export const RANGE_COMMANDS = commands('index', SINCE.ranges, [
  ['RANGE prefix [FROM key] [AFTER key] [TO key] [BEFORE key] [REV] [LIMIT count] [KEYSONLY] ' +
    '[WITHCOUNT]', -2, READS | SPANS_KEYS, NO_KEY, range,
    'Returns a page of the keys with an indexed prefix, in order',
    { split: 'by-prefix', merge: 'pages', cost: 'page', scope: 'prefix', keyPrefixes: (args) => [args.view(1)] }],
  ['INDEX|ADD prefix', 3, ADMIN | FREES, NO_KEY, add, 'Indexes the keys with a prefix, so that RANGE can read them in order', { split: 'to-all' }],
  ['INDEX|REMOVE prefix', 3, ADMIN | FREES, NO_KEY, remove, 'Removes an index. Its keys stay', { split: 'to-all' }],
  ['INDEX|LIST', 2, ADMIN | READS, NO_KEY, list,
    'Returns the indexes and their progress', { split: 'to-all', merge: 'indexes' }],
]);
