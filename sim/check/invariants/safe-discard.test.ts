import { expect, test } from 'vitest';
import type { GroupId, LogIndex, NodeId, StoreId } from '../../../src/base/units.ts';
import { newGroupRecord, newStoreRecord, type StoreRecord } from '../online/records.ts';
import { LeaveCheck, type LeftGroup } from './safe-discard.ts';

const GROUP = 0 as GroupId;
const TERM = 3;
const nodes = [1, 2, 3] as NodeId[];
const memberOf = (id: NodeId) => ({ id, store: `s${id}` as StoreId });

/** Entry 1 is committed by three voters, of whom `holders` have it on their disks. */
function groupHeldBy(...holders: number[]): LeftGroup {
  const group = newGroupRecord(1);
  group.committed.push(77);
  const configuration = { voters: nodes.map(memberOf), outgoing: [], learners: [] };
  group.configurations.push({ index: 1, configuration } as never);
  const raft = { commitIndex: 1, log: { baseIndex: 1, baseTerm: TERM, entries: [] } };
  const stores = new Map<string, StoreRecord>();
  for (const id of nodes) {
    const record = newStoreRecord(`${id}/s${id}`);
    record.raft = { ...raft, durableTicket: 1, log: { ...raft.log, baseTicket: 0 } } as never;
    if (holders.includes(id)) record.claims.push(TERM);
    stores.set(record.name, record);
  }
  const leader = { config: { self: memberOf(nodes[0]!) }, durableIndex: 0 } as never;
  return { id: GROUP, leader, group, stores };
}

test('leave is given when the others are a quorum that has everything', () => {
  const check = new LeaveCheck();
  check.given(groupHeldBy(1, 2, 3), 3 as NodeId);
  check.given(groupHeldBy(1, 2), 3 as NodeId);
  expect(() => check.given(groupHeldBy(1, 3), 3 as NodeId)).toThrow('no quorum has entry 1');
  const left = groupHeldBy(2);
  expect(() => check.given(left, 3 as NodeId)).toThrow('no quorum has entry 1');
  check.given({ ...left, leader: { ...left.leader, durableIndex: 1 as LogIndex } }, 3 as NodeId);
});

test('a store is given up by leave of every group, given since it was started', () => {
  const node = 3 as NodeId;
  const check = new LeaveCheck();
  expect(() => check.discarded(node, 1)).toThrow('by leave of 0 groups');
  check.given(groupHeldBy(1, 2), node);
  check.discarded(node, 1);
  check.given(groupHeldBy(1, 2), node);
  expect(() => check.discarded(node, 2)).toThrow('by leave of 1 groups');
});

test('whoever gave its store up may be seen only when it is started again', () => {
  const node = 3 as NodeId;
  const check = new LeaveCheck();
  check.given(groupHeldBy(1, 2), node);
  check.restarted(node);
  check.discarded(node, 1);
  check.given(groupHeldBy(1, 2), node);
  check.restarted(node);
  check.kept(node);
  expect(() => check.discarded(node, 1)).toThrow('by leave of 0 groups');
});
