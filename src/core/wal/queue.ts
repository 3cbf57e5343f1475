/**
 * Requests to an open log: append, release, change durability.
 *
 * Each record is checked against all earlier ones, durable or not. So a record that recovery would
 * reject never reaches the disk.
 */
import { assert } from '../../base/assert.ts';
import { getU32 } from '../../base/bytes.ts';
import { type LogIndex, ZERO_INDEX, ZERO_TICKET } from '../../base/units.ts';
import { entryIndex, entryTerm } from '../entry.ts';
import type { Durability, HardState, WalRecord } from '../types.ts';
import { comparePositions } from './flush.ts';
import { type GroupLedger, groupOf } from './ledger.ts';
import { recordBytes } from './record.ts';
import { queueBoundBytes, type WalEvent, type WalOut, type WalState } from './state.ts';
import { releaseSettled } from './writer.ts';

export function append(
  state: WalState,
  event: Extract<WalEvent, { kind: 'append' }>,
  out: WalOut,
): void {
  if (state.phase === 'failed') {
    out.failed = state.failure;
    return;
  }
  assert(state.phase === 'ready', 'effect-order', 'append to a log that is not ready');
  assert(event.ticket > state.lastTicket, 'monotonic', 'tickets must increase');
  assert(event.records.length > 0, 'internal', 'an append without records');
  state.lastTicket = event.ticket;
  for (let at = 0; at < event.records.length; at++) {
    const record = event.records[at]!;
    const row = groupOf(state.ledger, record.group);
    noteAppended(row, record);
    const bytes = recordBytes(record);
    const isLast = at === event.records.length - 1;
    state.queuedBytes += bytes;
    state.queue.push({
      record,
      copied: false,
      intact: true,
      bytes,
      lastIndex: record.kind === 'snapshot' ? row.appendedLastIndex : ZERO_INDEX,
      ticket: isLast ? event.ticket : ZERO_TICKET,
    });
  }
  assert(state.queuedBytes <= queueBoundBytes(state), 'queue-bound', 'WAL queue overrun');
}

function noteAppended(row: GroupLedger, record: WalRecord): void {
  switch (record.kind) {
    case 'entry':
      assert(record.index === row.appendedLastIndex + 1, 'index-order', 'entry leaves a gap');
      assertEntryBytes(record);
      row.appendedLastIndex = record.index;
      return;
    case 'truncate':
      assert(record.from <= row.appendedLastIndex + 1, 'index-order', 'truncation past the end');
      assert(
        record.from > row.appendedSnapshotIndex,
        'committed-immutable',
        'truncation of entries that a snapshot covers',
      );
      row.appendedLastIndex = (record.from - 1) as LogIndex;
      row.unsettledCount++;
      return;
    case 'hard-state':
      assertHardStateFollows(row.appendedHardState, record.hardState);
      row.appendedHardState = record.hardState;
      row.unsettledCount++;
      return;
    case 'snapshot':
      assert(record.index >= row.appendedSnapshotIndex, 'monotonic', 'snapshot mark went back');
      row.appendedSnapshotIndex = record.index;
      row.appendedLastIndex = Math.max(row.appendedLastIndex, record.index) as LogIndex;
      row.unsettledCount++;
      return;
  }
}

/** Recovery uses the entry's bytes, so they must match the record's fields. */
function assertEntryBytes(record: Extract<WalRecord, { kind: 'entry' }>): void {
  const { bytes } = record;
  assert(bytes.length % 8 === 0, 'internal', 'entry size is not a multiple of 8');
  const isNamed = entryIndex(bytes) === record.index && entryTerm(bytes) === record.term;
  assert(isNamed && getU32(bytes, 4) === record.group, 'log-matching', 'entry header mismatch');
}

function assertHardStateFollows(before: HardState, after: HardState): void {
  assert(after.term >= before.term, 'monotonic', 'term went back');
  if (after.term > before.term || before.votedFor === null) return;
  const isSameVote =
    after.votedFor?.id === before.votedFor.id && after.votedFor.store === before.votedFor.store;
  assert(isSameVote, 'one-vote', 'the vote of a term changed');
}

export function release(state: WalState, event: Extract<WalEvent, { kind: 'release' }>): void {
  if (state.phase !== 'ready') return;
  const row = groupOf(state.ledger, event.group);
  row.releasedIndex = Math.max(row.releasedIndex, event.index) as LogIndex;
  row.retainedAfter = Math.min(event.retainedAfter ?? event.index, event.index) as LogIndex;
  releaseSettled(state, event.group);
}

export function applyDurability(state: WalState, durability: Durability): void {
  if (state.durability === 'unsafe') state.unsafeEnd = state.end;
  state.durability = durability;
}

/**
 * The durability that the log guarantees now. It stays `unsafe` until all unsafe flushes are
 * synced.
 */
export function guaranteedDurability({ durability, durableEnd, unsafeEnd }: WalState): Durability {
  return comparePositions(durableEnd, unsafeEnd) < 0 ? 'unsafe' : durability;
}
