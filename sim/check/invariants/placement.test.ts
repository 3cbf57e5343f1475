/** When a dropped replica may return, and when voters may share a zone. */
import { expect, test } from 'vitest';
import type { Configuration } from '../../../src/core/types.ts';
import {
  type LogEnd,
  nameOf,
  newGroupRecord,
  newStoreRecord,
  type Replica,
} from '../online/records.ts';
import { checkReturn, noteMembers, ZoneCheck } from './placement.ts';

const DROPPED_AT = { index: 139, term: 4 };
const BEFORE = { index: 100, term: 4 };
const AFTER = { index: 180, term: 4 };
const self = { id: 4, store: 'a'.repeat(32) } as Configuration['voters'][number];
const withSelf = { voters: [], outgoing: [], learners: [self] } as unknown as Configuration;

/** The entries that name node 4 are not committed, and come before that node's first replica. */
function returnAfter(entries: readonly LogEnd[]): void {
  const group = newGroupRecord(1);
  for (const at of entries) noteMembers({ group } as Replica, withSelf, at);
  const store = { ...newStoreRecord(nameOf(self)), droppedAt: DROPPED_AT };
  const raft = { snapshotIndex: DROPPED_AT.index, isQuarantined: true, config: { self, group: 1 } };
  checkReturn({ group, store, raft } as unknown as Replica);
}

test.each([
  ['an entry after its drop', [AFTER]],
  ['an entry with a lower index in a later term', [{ index: 100, term: 5 }]],
  ['the later of two entries', [BEFORE, AFTER]],
  ['the later of two entries, if the checker sees that one first', [AFTER, BEFORE]],
])('a replica may return for %s', (_, entries) => {
  expect(() => returnAfter(entries)).not.toThrow();
});

test.each([
  ['no entry names it', []],
  ['its entry comes before its drop', [BEFORE]],
  ['its entry has a higher index in an earlier term', [{ index: 180, term: 3 }]],
])('a replica may not return if %s', (_, entries) => {
  expect(() => returnAfter(entries)).toThrow('which no leader has added');
});

const votersOf = (ids: readonly number[]) =>
  ({ voters: ids.map((id) => ({ id })), outgoing: [], learners: [] }) as unknown as Configuration;

/** The cluster has these members in turn, in three zones. Group 1 then has these voters. */
function placeAfter(memberLists: readonly number[][], voters: readonly number[]): void {
  const zones = new ZoneCheck((id) => `zone-${id % 3}`);
  for (const ids of memberLists) zones.check(0, votersOf(ids), null);
  zones.check(1, votersOf(voters), null);
}

test('voters may share the only zone of a cluster, also once it has got a second one', () => {
  expect(() => placeAfter([[1], [1, 7]], [1, 7])).not.toThrow();
  expect(() => placeAfter([[1], [1, 7], [1, 2, 7]], [1, 7])).not.toThrow();
});

test('a node that came after the second zone may not vote beside another of its own', () => {
  expect(() => placeAfter([[1], [1, 2], [1, 2, 7]], [1, 7])).toThrow(/two voters in zone zone-1/);
  expect(() => placeAfter([[1], [1, 7], [1, 2, 4, 7]], [1, 4])).toThrow(/two voters/);
});
