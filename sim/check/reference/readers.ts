/**
 * Checks reads on a replica against the reference store (checker: linearizable). GET returns
 * exactly the unexpired keys, with their values and revisions. A READ of their TTLs and
 * their count equals the reference's. A scan returns each once, at any page size. Each index gives the
 * reference's ranges. A key that came and went fails a condition from before it came, and none from now.
 */

import { store as machine } from '../../../src/core/apply/step.ts';
import { encodeCommand } from '../../../src/core/command.ts';
import { encodeCommandList } from '../../../src/core/commands/payload.ts';
import {
  clearStoreOut,
  newStoreOut,
  type StoreState,
  timesAt,
} from '../../../src/core/engine/state.ts';
import type { ResultLane } from '../../../src/core/results.ts';
import { ABSENT_SINCE, CONDITION, TX } from '../../../src/core/transaction.ts';
import {
  decodePage,
  decodeRows,
  encodeTransaction,
} from '../../../src/core/transaction-objects.ts';
import { OPERATION, STATUS } from '../../../src/core/types.ts';
import { violate } from '../online/violate.ts';
import { REPLIES_AT } from './command-list.ts';
import { bytesOf, textIn } from './commands.ts';
import { Draft } from './draft.ts';
import { indexesIn } from './indexes.ts';
import type { StoredKey } from './key-space.ts';
import { DATABASES, endOf } from './key-space.ts';
import { showResults } from './show.ts';
import type { ReferenceStore } from './store.ts';

/** These limits keep the check cheaper than the run. */
const KEYS_MAX = 100;
const PAGES_MAX = 200;
/** How long after the last entry some TTL reads happen. */
const LATER_MS = 1_000;
const NO_NOW = 0 as Parameters<typeof machine.step>[2];
const ABSENT = 'nobody wrote this';
const OUT = newStoreOut();
const EVERY_KEY = bytesOf('*');

/** Checks one database that has keys. The applied index selects it. */
export function checkReaders(state: StoreState, reference: ReferenceStore): void {
  if (reference.isRestoring) checkClosed(state);
  else checkOpen(state, reference);
}

function checkOpen(state: StoreState, reference: ReferenceStore): void {
  const databases = reference.keys.databases.slice(0, DATABASES);
  const used = [...databases.keys()].filter((database) => databases[database]!.size > 0);
  const database = used[(state.appliedIndex >>> 1) % used.length] ?? 0;
  const keys = databases[database]!;
  const time = reference.expiryTime;
  const isPresent = (stored: StoredKey): boolean => endOf(stored) >= time;
  const asked = [...keys.keys()].slice(0, KEYS_MAX);
  const gets = [...asked, ABSENT].map((key) =>
    encodeCommand({ operation: OPERATION.GET, database, key: bytesOf(key) }),
  );
  const lane = readOf(state, gets);
  asked.forEach((key, row) => {
    const stored = keys.get(key)!;
    checkGet(key, isPresent(stored) ? stored : null, lane, row);
  });
  checkGet(ABSENT, null, lane, asked.length);
  checkTtlsAndCount(state, reference, database, asked);
  checkAbsences(state, reference, database);
  checkRanges(state, reference, asked[state.appliedIndex % asked.length] ?? '');
  checkScan(
    state,
    database,
    [...keys].filter(([, stored]) => isPresent(stored)).map(([key]) => key),
  );
}

function checkClosed(state: StoreState): void {
  const get = encodeCommand({ operation: OPERATION.GET, key: bytesOf(ABSENT) });
  const count = readCommandOf(0, encodeTransaction([{ operation: TX.COUNT }]));
  const { status } = readOf(state, [get, count]);
  if (status[0] === STATUS.RESTORING && status[1] === STATUS.RESTORING) return;
  violate('linearizable', 'a group that is being restored answers a read');
}

function readOf(state: StoreState, commands: readonly Uint8Array[], stampNow = 0): ResultLane {
  const used = commands.reduce((sum, { length }) => sum + length, 0);
  const bytes = new Uint8Array(used);
  let at = 0;
  for (const command of commands) {
    bytes.set(command, at);
    at += command.length;
  }
  const ordinals = new Uint32Array(commands.length);
  clearStoreOut(OUT);
  const batch = { bytes, used, count: commands.length, ordinals };
  // A checker's read is no use of a key. Otherwise it would decide the order of eviction.
  const { uses } = state.hooks;
  Object.assign(state.hooks, { uses: null });
  machine.step(state, { kind: 'read', batch, times: timesAt(stampNow) }, NO_NOW, OUT);
  Object.assign(state.hooks, { uses });
  return OUT.reads;
}

const valueIn = ({ values, valueAt, valueBytes }: ResultLane, row: number): string =>
  textIn(values, valueAt[row]!, valueBytes[row]!);

function checkGet(key: string, stored: StoredKey | null, lane: ResultLane, row: number): void {
  const status = lane.status[row];
  if (stored === null) {
    if (status !== STATUS.NOT_FOUND)
      violate('linearizable', `GET finds key ${key}, which does not exist`);
    return;
  }
  if (typeof stored.value === 'object' && status === STATUS.WRONG_TYPE) return;
  const isSame = valueIn(lane, row) === stored.value && lane.revision[row] === stored.revision;
  if (status === STATUS.VALUE && isSame) return;
  const value = typeof stored.value === 'string' ? stored.value : null;
  const actual = { status: status!, revision: lane.revision[row]!, value: valueIn(lane, row) };
  const expected = {
    status: value === null ? STATUS.WRONG_TYPE : STATUS.VALUE,
    revision: stored.revision,
    value,
  };
  violate('linearizable', `GET of key ${key} has ${showResults(actual, expected)}`);
}

const readCommandOf = (database: number, value: Uint8Array) =>
  encodeCommand({ operation: OPERATION.READ, database, value });

/** Reads at the last entry's time or later. No key expires between entries. */
function checkTtlsAndCount(
  state: StoreState,
  reference: ReferenceStore,
  database: number,
  asked: string[],
): void {
  const stampNow = state.appliedIndex % 2 === 0 ? 0 : reference.time + LATER_MS;
  const ttls = asked.map((key) => ({ operation: TX.TTL, key: bytesOf(key) }));
  const payload = encodeTransaction([...ttls, { operation: TX.COUNT }]);
  const now = Math.max(reference.time, stampNow);
  const expected = reference.read(textIn(payload, 0, payload.length), { database, now });
  if (valueIn(readOf(state, [readCommandOf(database, payload)], stampNow), 0) === expected.value)
    return;
  violate('linearizable', 'the TTLs or the number of keys differ from the reference');
}

function checkAbsences(state: StoreState, reference: ReferenceStore, database: number): void {
  const stored = reference.keys.databases[database]!;
  const gone = [...reference.keys.lastCreations[database]!].filter(([key]) => !stored.has(key));
  const checks = gone.slice(0, KEYS_MAX).flatMap(([key, created]) =>
    [created - 1, reference.revision].map((since) => ({
      operation: TX.CHECK,
      key: bytesOf(key),
      condition: CONDITION.REVISION,
      second: ABSENT_SINCE + since,
    })),
  );
  if (checks.length === 0) return;
  const payload = encodeTransaction(checks);
  const expected = reference.read(textIn(payload, 0, payload.length), { database });
  const actual = valueIn(readOf(state, [readCommandOf(database, payload)]), 0);
  if (actual === expected.value) return;
  const [ours, wanted] = [actual, expected.value!].map((rows) => decodeRows(bytesOf(rows)));
  const at = wanted!.findIndex(({ status }, row) => status !== ours![row]?.status);
  const [key, created] = gone[Math.max(0, at) >>> 1]!;
  const what =
    at % 2 === 0
      ? `counts as unchanged for a WATCH from revision ${created - 1}, when it was missing too`
      : 'counts as changed for a WATCH from after its removal';
  violate(
    'linearizable',
    `key ${key}, which was created at revision ${created} and is gone, ${what}`,
  );
}

function checkRanges(state: StoreState, reference: ReferenceStore, bound: string): void {
  const options = [
    ['KEYSONLY'],
    ['AFTER', bound, 'LIMIT', '3'],
    ['TO', bound, 'LIMIT', '3', 'REV'],
  ];
  for (const { database, prefix } of indexesIn(new Draft(reference))) {
    const value = encodeCommandList(
      options.map((more) => ({ database, words: ['RANGE', prefix, 'WITHCOUNT', ...more] })),
    );
    const lane = readOf(state, [encodeCommand({ operation: OPERATION.READ_COMMANDS, value })]);
    const expected = reference.readCommands(textIn(value, 0, value.length)).value!;
    if (valueIn(lane, 0).slice(REPLIES_AT) === expected.slice(REPLIES_AT)) continue;
    violate(
      'linearizable',
      `the range ${prefix} of database ${database} differs from the reference`,
    );
  }
}

/** Scans with page sizes 1, 2, 3, … to vary the page boundaries. */
function checkScan(state: StoreState, database: number, present: readonly string[]): void {
  const seen = new Set<string>();
  let cursor = 0n;
  for (let count = 1; count === 1 || cursor !== 0n; count++) {
    if (count > PAGES_MAX) return;
    const scan = { operation: TX.SCAN, number: cursor, second: count, value: EVERY_KEY };
    const lane = readOf(state, [readCommandOf(database, encodeTransaction([scan]))]);
    const page = decodePage(decodeRows(lane.value(0))[0]!.value);
    for (const key of page.keys.map((bytes) => textIn(bytes, 0, bytes.length))) {
      if (seen.has(key)) violate('linearizable', `a scan returns ${key} twice`);
      seen.add(key);
    }
    cursor = page.cursor;
  }
  const missing = present.find((key) => !seen.has(key));
  if (missing !== undefined) violate('linearizable', `a scan misses ${missing}`);
  if (seen.size > present.length)
    violate('linearizable', 'a scan returns a key that does not exist');
}
