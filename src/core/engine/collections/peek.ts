/** Looks at a key of the local replica, outside any request. */
import { type Span, TYPE } from '../../commands/collection.ts';
import { STREAM_SEQUENCE } from '../../commands/value-types.ts';
import type { StoreState } from '../state.ts';
import {
  HEAD_ONLY,
  hasPassed,
  newRecordView,
  type RecordView,
  readRecord,
} from '../table/record.ts';
import { countOfSequence, countOfTyped, firstRootOfTyped, quotaOfTyped } from './typed-value.ts';

export interface Peeked {
  /** A TYPE. */
  readonly type: number;
  /** The cells of a collection's first sequence. 0 for a string. */
  readonly count: number;
  /** A string's length, or the flat bytes of the cells. */
  readonly bytes: number;
  /** The root page of the first sequence, or 0 if there is no tree. */
  readonly root: number;
}

function peekRecord(state: StoreState, database: number, key: Span): RecordView | null {
  const { slab, tables } = state;
  const table = database === 0 ? tables[0] : tables.find((each) => each.database === database);
  if (table?.locate(key.source, key.at, key.at + key.bytes) !== true) return null;
  const record = newRecordView();
  readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record, HEAD_ONLY);
  const time = state.fence.holdsExpiry ? 0 : state.logTime;
  return hasPassed(state.leaseClock.deadlineOf(record), time) ? null : record;
}

/** Null: the key is missing or has expired. While the store is paused, it may see half a request. */
export function peekCollection(state: StoreState, database: number, key: Span): Peeked | null {
  const record = peekRecord(state, database, key);
  if (record === null) return null;
  const { bytes, valueAt, valueBytes } = record;
  if (!record.isTyped) return { type: TYPE.STRING, count: 0, bytes: valueBytes, root: 0 };
  const count = countOfTyped(bytes, valueAt);
  const root = firstRootOfTyped(bytes, valueAt);
  return { type: bytes[valueAt]!, count, bytes: quotaOfTyped(bytes, valueAt), root };
}

/** Counts a stream's entries, its groups, and the pending entries of all groups. Null: it is no stream. */
export function peekStream(state: StoreState, database: number, key: Span) {
  const record = peekRecord(state, database, key);
  if (record?.isTyped !== true) return null;
  const { bytes, valueAt } = record;
  if (bytes[valueAt] !== TYPE.STREAM) return null;
  return {
    entries: countOfTyped(bytes, valueAt),
    groups: countOfSequence(bytes, valueAt, STREAM_SEQUENCE.GROUPS),
    pending: countOfSequence(bytes, valueAt, STREAM_SEQUENCE.PENDING),
  };
}
