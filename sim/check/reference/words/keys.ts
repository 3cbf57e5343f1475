/** The commands that find, list, delete, move and describe keys. */

import { SINCE } from '../../../../src/core/capabilities.ts';
import type { Draft } from '../draft.ts';
import { DATABASES, type Place, quotaOfStored, typeOf } from '../key-space.ts';
import { noteFlush } from '../trail.ts';
import { integerOf } from '../values.ts';
import { databaseIn, fail, integer, OK, type Rows, type Run, SYNTAX, upper } from './row.ts';

const PATTERN_BYTES_MAX = 1024;
const NO_FREQUENCY =
  'An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.';
const NO_IDLE_TIME = 'Idle time is not tracked while maxmemory-policy is noeviction';
const NOT_ALONE = 'Only one node knows the use of a key, so ask outside scripts and MULTI';
/** A client's cursor lacks this many low bits of the hash. */
const CURSOR_SHIFT = 11n;

const del: Run = (draft, ...keys) => keys.filter((key) => draft.remove(key)).length;
const exists: Run = (draft, ...keys) => keys.filter((key) => draft.find(key) !== null).length;

/** A lone read gets a number that only its node knows. No checked client sends one. */
const use =
  (untracked: string): Run =>
  (draft, key) =>
    draft.find(key!) && fail(draft.isEvicting ? NOT_ALONE : untracked);

const rename: Run = (draft, key, target) => {
  const stored = draft.find(key) ?? fail('no such key');
  if (key === target) return OK;
  draft.copy(stored, target);
  draft.remove(key);
  return OK;
};

const renamenx: Run = (draft, key, target) => {
  if (draft.find(key) !== null && draft.find(target) !== null) return 0;
  rename(draft, key, target);
  return 1;
};

function copyTo(draft: Draft, key: string, target: Place, mayReplace: boolean): boolean {
  if (key === target.key && draft.database === target.database) {
    fail('source and destination objects are the same');
  }
  const stored = draft.find(key);
  const isFree = mayReplace || draft.find(target.key, target.database) === null;
  if (stored === null || !isFree) return false;
  draft.copy(stored, target.key, target.database);
  return true;
}

const copy: Run = (draft, key, target, ...rest) => {
  let { database } = draft;
  let mayReplace = false;
  while (rest.length > 0) {
    const option = upper(rest.shift());
    if (option === 'REPLACE') mayReplace = true;
    else if (option === 'DB') database = databaseIn(rest.shift() ?? fail(SYNTAX));
    else fail(SYNTAX);
  }
  return copyTo(draft, key, { database, key: target }, mayReplace);
};

const move: Run = (draft, key, word) =>
  copyTo(draft, key, { database: databaseIn(word), key }, false) && draft.remove(key);

const flush =
  (scope: 'database' | 'all'): Run =>
  (draft, mode = 'SYNC', ...rest) => {
    if (rest.length > 0 || !['SYNC', 'ASYNC'].includes(upper(mode))) fail(SYNTAX);
    draft.flush(scope);
    draft.flushHeldPops(scope === 'all' ? null : draft.database);
    noteFlush(draft.actions, scope === 'all' ? null : draft.database);
    return OK;
  };

const swapdb: Run = (draft, ...words) => {
  if (draft.isSplit) fail('SWAPDB is not allowed with several groups');
  const databases = words.map((word, at) => {
    const index = integerOf(word) ?? 2n ** 31n;
    if (BigInt.asIntN(32, index) === index) return Number(index);
    return fail(`invalid ${at === 0 ? 'first' : 'second'} DB index`);
  });
  if (databases.some((index) => index < 0 || index >= DATABASES)) fail('DB index is out of range');
  if (databases[0] === databases[1]) return OK;
  const moves = databases.flatMap((from, at) =>
    draft.keysWith('', from).map((key) => {
      return { key, from, to: databases[1 - at]!, stored: draft.find(key, from)! };
    }),
  );
  if (moves.some(({ stored }) => typeOf(stored.value) === 'lease')) {
    fail('SWAPDB cannot move a lease or a lock. End those of both databases first.');
  }
  for (const { key, from } of moves) draft.remove(key, from);
  for (const { key, to, stored } of moves) draft.copy(stored, key, to);
  return OK;
};

const encoding: Run = (draft, key) => {
  const value = draft.find(key)?.value;
  if (typeof value !== 'string') return value?.encoding ?? null;
  return integerOf(value) !== null ? 'int' : value.length <= 44 ? 'embstr' : 'raw';
};

const usage: Run = (draft, key, ...rest) => {
  if (rest.length !== (upper(rest[0]) === 'SAMPLES' ? 2 : 0)) fail(SYNTAX);
  if (rest.length > 0) integer(rest[1]!);
  const stored = draft.find(key);
  return stored && quotaOfStored(key, stored, draft.level);
};

const type: Run = (draft, key) => {
  const stored = draft.find(key);
  return { simple: stored === null ? 'none' : typeOf(stored.value) };
};

export function checkPattern(pattern: string): void {
  if (pattern.length <= PATTERN_BYTES_MAX) return;
  fail(`the pattern is longer than ${PATTERN_BYTES_MAX} bytes`);
}

const keys: Run = (draft, pattern) => {
  checkPattern(pattern);
  const page = draft.page(0n, Number.POSITIVE_INFINITY, pattern);
  return page.cursor === 0n ? page.keys : fail('too many keys for KEYS. Use SCAN.');
};

export function cursorIn(typed: string): bigint {
  // Redis reads the cursor as a C string.
  const word = typed.split('\0')[0]!;
  const from = /^([+-]?[0-9]+)?$/.test(word) ? BigInt(word.replace(/^[+-]/, '')) : 2n ** 64n;
  return from < 2n ** 64n ? from : fail('invalid cursor');
}

const scan: Run = (draft, typed, ...rest) => {
  const from = cursorIn(typed);
  const options = new Map<string, string>();
  while (rest.length > 0) {
    const [name, operand] = [upper(rest.shift()), rest.shift() ?? fail(SYNTAX)];
    if (name === 'COUNT' ? integer(operand) < 1n : name !== 'MATCH' && name !== 'TYPE')
      fail(SYNTAX);
    options.set(name, operand);
  }
  const pattern = options.get('MATCH') ?? '*';
  checkPattern(pattern);
  const isWanted = (key: string): boolean =>
    !options.has('TYPE') || upper(options.get('TYPE')) === upper(typeOf(draft.find(key)!.value));
  const count = Math.max(2, Number(options.get('COUNT') ?? 10));
  const { cursor, keys: found } = draft.page(from << CURSOR_SHIFT, count, pattern);
  return [`${cursor === 0n ? 0 : cursor >> CURSOR_SHIFT || 1}`, found.filter(isWanted)];
};

export const KEY_ROWS: Rows = {
  DEL: [-2, 'free', del],
  UNLINK: [-2, 'free', del],
  EXISTS: [-2, 'read', exists],
  TOUCH: [-2, 'read', exists],
  TYPE: [2, 'read', type],
  RENAME: [3, 'write', rename],
  RENAMENX: [3, 'write', renamenx],
  COPY: [-3, 'write', copy],
  MOVE: [3, 'write', move],
  SWAPDB: [3, 'write', swapdb, SINCE.moreKeyCommands],
  FLUSHDB: [-1, 'free', flush('database')],
  FLUSHALL: [-1, 'free', flush('all')],
  'OBJECT ENCODING': [3, 'read', encoding],
  'OBJECT REFCOUNT': [3, 'read', (draft, key) => draft.find(key!) && 1, SINCE.moreKeyCommands],
  'OBJECT FREQ': [3, 'read', use(NO_FREQUENCY), SINCE.eviction],
  'OBJECT IDLETIME': [3, 'read', use(NO_IDLE_TIME), SINCE.eviction],
  'MEMORY USAGE': [-3, 'read', usage],
  DBSIZE: [1, 'read', (draft) => draft.count()],
  KEYS: [2, 'read', keys],
  SCAN: [-2, 'read', scan],
  // The real store may choose any key, so no workload sends it.
  RANDOMKEY: [1, 'read', (draft) => draft.keyAt(0n)],
};
