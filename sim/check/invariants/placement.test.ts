/** A dropped replica may return only after a leader has added it again. */
import { expect, test } from 'vitest';
import type { Configuration } from '../../../src/core/types.ts';
import { nameOf, newGroupRecord, newStoreRecord, type Replica } from '../online/records.ts';
import { checkReturn, noteMembers } from './placement.ts';

const DROPPED_AT = { index: 139, term: 4 };
const self = { id: 4, store: 'a'.repeat(32) } as Configuration['voters'][number];
const withSelf = { voters: [], outgoing: [], learners: [self] } as unknown as Configuration;

/** The entry that names node 4 is not committed, and comes before that node's first replica. */
function returnAfterEntryAt(index: number): void {
  const group = newGroupRecord(1);
  noteMembers({ group } as Replica, withSelf, { index, term: 4 });
  const store = { ...newStoreRecord(nameOf(self)), droppedAt: DROPPED_AT };
  const raft = { snapshotIndex: DROPPED_AT.index, isQuarantined: true, config: { self, group: 1 } };
  checkReturn({ group, store, raft } as unknown as Replica);
}

test('a replica may return for an entry after its drop', () => {
  expect(() => returnAfterEntryAt(180)).not.toThrow();
});

test('a replica may not return for an entry before its drop', () => {
  expect(() => returnAfterEntryAt(100)).toThrow('which no leader has added');
});
