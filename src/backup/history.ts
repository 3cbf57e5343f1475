/** `kv backup history`: replays an archive, and reports what happened to one key. */

import { dataTypeNamed } from '../core/apply/data-types.ts';
import { BLOCKS_META } from '../core/commands/cells/blocks.ts';
import { CELL_OVERHEAD_BYTES, TYPE } from '../core/commands/collection.ts';
import { nameOfType } from '../core/commands/value-types.ts';
import { CHANGE, ChangeLane } from '../core/engine/change-lane.ts';
import { isLost } from '../core/engine/cold/damage.ts';
import { countOfTyped, quotaOfTyped, TYPED } from '../core/engine/collections/typed-value.ts';
import type { StoreState } from '../core/engine/state.ts';
import { recordAt, recordsOf } from '../core/engine/stored-records.ts';
import { HEAD_ONLY, type RecordView } from '../core/engine/table/record.ts';
import { keyRing } from '../core/router/ring.ts';
import { CATALOG_GROUP } from '../core/types.ts';
import type { Progress } from '../terminal/progress.ts';
import type { Archive, Full, LogFile } from './archive.ts';
import { expiryOf, leasedAmong } from './contents.ts';
import { EtcdKeyTrace } from './etcd-history.ts';
import { loadFull, type Replica, replay } from './replica.ts';
import { continuedRunsOf, groupsOf, logsIn, stateIn } from './timeline.ts';

export interface KeyState {
  /** It is `lost` if the source had no good copy of the value. */
  readonly type: string;
  readonly revision: number;
  /** A string's value, the number of a collection's elements, or the bytes of a value of a whole type. */
  readonly value: Buffer | number;
  readonly expiresAt: number | null;
  /** It is a lease or belongs to one, so a restore leaves it out. */
  readonly isLeased: boolean;
}

export interface KeyEvent {
  /** By the clocks. */
  readonly time: number;
  /** `snapshot`: how the key stood in a backup, before any log that follows. */
  readonly event: 'snapshot' | 'write' | 'delete' | 'expire' | 'flush';
  /** Null: the key is missing afterwards. */
  readonly state: KeyState | null;
  /** Only the events of one of etcd's keys have this. It is 0 for a key that a snapshot lacks. */
  readonly etcdRevision?: number;
}

export interface Question {
  readonly key: Buffer;
  /** The database of the Redis key. Null: only etcd's key is wanted. */
  readonly database: number | null;
  /** Whether etcd's key of this name is wanted too. */
  readonly wantsEtcd?: boolean;
  readonly since: number;
  readonly until: number;
  readonly progress: Progress;
  readonly report: (event: KeyEvent) => void;
}

const EVENTS: Readonly<Record<number, KeyEvent['event']>> = {
  [CHANGE.SET]: 'write',
  [CHANGE.DELETE]: 'delete',
  [CHANGE.EXPIRE]: 'expire',
  [CHANGE.FLUSH]: 'flush',
};

export async function historyOf(archive: Archive, question: Question): Promise<void> {
  const { key, database, wantsEtcd = false } = question;
  // The patterns and prefixes of an encrypted snapshot are known only with its key.
  const readable = archive.fulls.find(({ keyFault }) => keyFault === null);
  const rules = readable?.manifest.groups[0];
  const group = keyRing(groupsOf(archive).length, rules).ownerOf(key, 0, key.length);
  const isShared = group === CATALOG_GROUP;
  if (isShared || database !== null) {
    await historyIn(archive, group, { ...question, wantsEtcd: wantsEtcd && isShared });
  }
  if (wantsEtcd && !isShared)
    await historyIn(archive, CATALOG_GROUP, { ...question, database: null });
}

async function historyIn(archive: Archive, group: number, question: Question): Promise<void> {
  const { since, until } = question;
  const runs = await continuedRunsOf(archive, group);
  const clockOf = (full: Full): number => stateIn(full, group).time - stateIn(full, group).offset;
  for (const full of archive.fulls.filter((it) => clockOf(it) <= until)) {
    const run = runs.find(({ bases }) => bases.includes(full));
    const first = run?.bases.findLast((base) => clockOf(base) <= since) ?? run?.bases[0] ?? full;
    const last = run?.ranges.at(-1);
    const end = last === undefined ? clockOf(full) : last.time - last.offset;
    if (full !== first || end < since) continue;
    const replica = await loadFull(full, group, question.progress);
    if (clockOf(full) >= since) reportSnapshot(replica.state, clockOf(full), question);
    if (run !== undefined) await followKey(replica, archive, logsIn(run), question);
  }
}

function reportSnapshot(store: StoreState, time: number, question: Question): void {
  const { key, database, wantsEtcd, report } = question;
  if (database !== null) {
    const table = tableIn(store, database);
    const state = stateOf(store, question, table ? recordsOf(table, HEAD_ONLY) : []);
    report({ time, event: 'snapshot', state });
  }
  if (!wantsEtcd) return;
  const state = new EtcdKeyTrace(store, key).look();
  report({ time, event: 'snapshot', state, etcdRevision: state?.revision ?? 0 });
}

async function followKey(replica: Replica, archive: Archive, logs: LogFile[], question: Question) {
  const { key, database, since, until, progress, report } = question;
  const { state } = replica;
  const changes = new ChangeLane();
  replica.out.changes = changes;
  let exists = recordOf(state, database, key) !== null;
  /** The current entry's events, from its changes before `row`. */
  const events: KeyEvent[] = [];
  let row = 0;
  const trace = question.wantsEtcd ? new EtcdKeyTrace(state, key) : null;
  trace?.look();
  const note = (logTime: number): void => {
    const time = logTime - state.clockOffset;
    const isWanted = time >= since && time <= until;
    const change = trace?.takeChange() ?? null;
    if (change !== null && isWanted) report({ time, ...change });
    for (; row < changes.count; row++) {
      const kind = changes.kind[row]!;
      if (changes.database[row] !== database) continue;
      if (kind === CHANGE.FLUSH ? !exists : !key.equals(changes.key(row))) continue;
      exists = kind === CHANGE.SET;
      const after = exists ? stateOf(state, question, []) : null;
      if (isWanted) events.push({ time, event: EVENTS[kind]!, state: after });
    }
  };
  /** A key joins a lease in a command that writes both. */
  const written = (): RecordView[] =>
    Array.from({ length: changes.count }, (_, at) =>
      recordOf(state, database, changes.key(at)),
    ).filter((record) => record !== null);
  const apply = (entry: Uint8Array, time: number): boolean => {
    // With the smallest budget the store pauses after each command, so each value can be seen.
    const isNamed = Buffer.from(entry.buffer, entry.byteOffset, entry.length).includes(key);
    state.budget.limit = isNamed ? 1 : Number.POSITIVE_INFINITY;
    replica.apply(entry);
    for (note(time); state.paused !== null; note(time)) replica.step({ kind: 'resume' });
    const last = events.pop();
    for (const event of events.splice(0)) report(event);
    if (last !== undefined) report({ ...last, state: stateOf(state, question, written()) });
    changes.clear();
    row = 0;
    return true;
  };
  const end = logs.findLastIndex(({ from, offset }) => from - offset <= until) + 1;
  await replay(replica, { archive, logs: logs.slice(0, end), progress, apply });
}

const tableIn = ({ tables }: StoreState, database: number | null) =>
  tables.find((each) => each.database === database);

function recordOf(state: StoreState, database: number | null, key: Uint8Array): RecordView | null {
  return database === null ? null : recordAt(state, database, key, HEAD_ONLY);
}

function sizeOfTyped(bytes: Uint8Array, at: number): number {
  const meta = new DataView(bytes.buffer, bytes.byteOffset + at + TYPED.META);
  if (bytes[at] === TYPE.LONG_STRING) return meta.getInt32(BLOCKS_META.LENGTH, true);
  const [type, cells] = [dataTypeNamed(nameOfType(bytes[at]!)), countOfTyped(bytes, at)];
  if (type === null) return cells;
  if (type.form === 'chunked') return type.countIn(meta);
  return type.shape.metaBytes + quotaOfTyped(bytes, at) - CELL_OVERHEAD_BYTES * cells;
}

/** The key's lease is among `others`, if it has one. Collections open only between entries. */
function stateOf(
  state: StoreState,
  { key, database }: Question,
  others: Iterable<RecordView>,
): KeyState | null {
  const record = recordOf(state, database, key);
  if (record === null) return null;
  const head = { revision: record.revision, expiresAt: expiryOf(state, record) };
  if (isLost(record)) return { type: 'lost', ...head, value: record.valueBytes, isLeased: false };
  if (record.isCold) state.slab.cold.borrow(record);
  const { bytes, valueAt, valueBytes, isTyped } = record;
  return {
    type: nameOfType(isTyped ? bytes[valueAt]! : TYPE.STRING),
    ...head,
    value: isTyped
      ? sizeOfTyped(bytes, valueAt)
      : Buffer.from(bytes.subarray(valueAt, valueAt + valueBytes)),
    isLeased: leasedAmong(state, others)(record),
  };
}
