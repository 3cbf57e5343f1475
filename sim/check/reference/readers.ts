/**
 * Checks reads on a replica against the reference store (checker: linearizable). GET returns
 * exactly the unexpired keys, with their values and revisions. SIZE counts them. SCAN returns each
 * once, at any page size.
 */
import { getU32, putU32 } from '../../../src/base/bytes.ts';
import { encodeCommand } from '../../../src/core/command.ts';
import type { ResultLane } from '../../../src/core/results.ts';
import {
  clearStoreOut,
  newStoreOut,
  type StoreOut,
  type StoreState,
} from '../../../src/core/store/state.ts';
import { store as machine } from '../../../src/core/store/step.ts';
import { OPERATION, STATUS } from '../../../src/core/types.ts';
import { violate } from '../online/violate.ts';
import { bytesOf, textIn } from './commands.ts';
import type { ReferenceStore, StoredKey } from './store.ts';

/** These limits keep the check cheaper than the run. */
const KEYS_MAX = 100;
const PAGES_MAX = 200;
/** How long after the last entry some TTL reads happen. */
const LATER_MS = 1_000;
const NO_NOW = 0 as Parameters<typeof machine.step>[2];
const ABSENT = 'nobody wrote this';
/** Two outboxes, because the GET results are still in use during the other reads. */
const KEYS_OUT = newStoreOut();
const MORE_OUT = newStoreOut();

export function checkReaders(state: StoreState, { keys, time }: ReferenceStore): void {
  const isPresent = ({ deadline }: StoredKey): boolean => deadline >= time;
  const asked = [...keys.keys()].slice(0, KEYS_MAX);
  const gets = [...asked, ABSENT].map((key) => ({ operation: OPERATION.GET, key: bytesOf(key) }));
  const size = encodeCommand({ operation: OPERATION.SIZE });
  const lane = readOf(state, [...gets.map(encodeCommand), size], KEYS_OUT);
  asked.forEach((key, row) => {
    const stored = keys.get(key)!;
    checkGet(key, isPresent(stored) ? stored : null, lane, row);
  });
  checkGet(ABSENT, null, lane, asked.length);
  const stampNow = state.appliedIndex % 2 === 0 ? 0 : time + LATER_MS;
  const now = Math.max(time, stampNow);
  checkTtls(state, { asked, stampNow }, (key) => {
    const stored = keys.get(key)!;
    if (!isPresent(stored)) return '-2';
    return Number.isFinite(stored.deadline) ? `${Math.max(1, stored.deadline - now)}` : '-1';
  });
  const present = [...keys].filter(([, stored]) => isPresent(stored)).map(([key]) => key);
  const reported = valueIn(lane, asked.length + 1);
  if (reported !== `${present.length}`)
    violate('linearizable', `expected ${present.length} keys, SIZE returns ${reported}`);
  checkScan(state, present);
}

function readOf(
  state: StoreState,
  commands: readonly Uint8Array[],
  out: StoreOut,
  stampNow = 0,
): ResultLane {
  const used = commands.reduce((sum, { length }) => sum + length, 0);
  const bytes = new Uint8Array(used);
  let at = 0;
  for (const command of commands) {
    bytes.set(command, at);
    at += command.length;
  }
  const ordinals = new Uint32Array(commands.length);
  clearStoreOut(out);
  const batch = { bytes, used, count: commands.length, ordinals };
  machine.step(state, { kind: 'read', batch, stampNow }, NO_NOW, out);
  return out.reads;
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
  const isSame = valueIn(lane, row) === stored.value && lane.revision[row] === stored.revision;
  if (status === STATUS.VALUE && isSame) return;
  violate('linearizable', `GET returns the wrong result for key ${key}`);
}

/** Checks each TTL, at the last entry's time or later. No key expires between entries. */
function checkTtls(
  state: StoreState,
  { asked, stampNow }: { readonly asked: readonly string[]; readonly stampNow: number },
  leftOf: (key: string) => string,
): void {
  const ttls = asked.map((key) => encodeCommand({ operation: OPERATION.TTL, key: bytesOf(key) }));
  const lane = readOf(state, ttls, MORE_OUT, stampNow);
  asked.forEach((key, row) => {
    const left = valueIn(lane, row);
    if (left !== leftOf(key))
      violate('linearizable', `key ${key} has ${leftOf(key)} ms, not ${left}`);
  });
}

/** Scans with page sizes 1, 2, 3, … to vary the page boundaries. */
function checkScan(state: StoreState, present: readonly string[]): void {
  const seen = new Set<string>();
  let cursor = new Uint8Array(8);
  for (let page = 1; page <= PAGES_MAX; page++) {
    const value = new Uint8Array(12);
    value.set(cursor);
    putU32(value, 8, page);
    const lane = readOf(state, [encodeCommand({ operation: OPERATION.SCAN, value })], MORE_OUT);
    const at = lane.valueAt[0]!;
    let next = at + 16;
    for (let left = getU32(lane.values, at + 8); left > 0; left--) {
      const length = getU32(lane.values, next);
      const key = textIn(lane.values, next + 4, length);
      if (seen.has(key)) violate('linearizable', `a scan returns ${key} twice`);
      seen.add(key);
      next += 4 + length;
    }
    cursor = lane.values.slice(at, at + 8);
    if (cursor.every((byte) => byte === 0)) break;
    if (page === PAGES_MAX) return;
  }
  const missing = present.find((key) => !seen.has(key));
  if (missing !== undefined) violate('linearizable', `a scan misses ${missing}`);
  if (seen.size > present.length)
    violate('linearizable', 'a scan returns a key that does not exist');
}
