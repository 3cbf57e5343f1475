import { expect, test } from 'vitest';
import type { GroupId, LogIndex, NodeId, StoreId } from '../../../src/base/units.ts';
import { newGroupRecord, newStoreRecord, type StoreRecord } from '../online/records.ts';
import { type ApprovingGroup, SafeDiscardCheck } from './safe-discard.ts';

const GROUP = 0 as GroupId;
const TERM = 3;
const nodes = [1, 2, 3] as NodeId[];
const memberOf = (id: NodeId) => ({ id, store: `s${id}` as StoreId });

/** Entry 1 is committed by three voters, of whom `holders` have it on their disks. */
function groupHeldBy(...holders: number[]): ApprovingGroup {
  const group = newGroupRecord(1);
  group.committed.push(77);
  const configuration = { voters: nodes.map(memberOf), outgoing: [], learners: [] };
  group.configurations.push({ index: 1, configuration } as never);
  const raft = {
    commitIndex: 1,
    log: { baseIndex: 1, unloadedIndex: 1, baseTerm: TERM, entries: [] },
  };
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

test('a discard is approved only if a quorum of other stores has every committed entry', () => {
  const check = new SafeDiscardCheck();
  check.approved(groupHeldBy(1, 2, 3), 3 as NodeId);
  check.approved(groupHeldBy(1, 2), 3 as NodeId);
  expect(() => check.approved(groupHeldBy(1, 3), 3 as NodeId)).toThrow('no quorum has entry 1');
  const approving = groupHeldBy(2);
  expect(() => check.approved(approving, 3 as NodeId)).toThrow('no quorum has entry 1');
  check.approved(
    { ...approving, leader: { ...approving.leader, durableIndex: 1 as LogIndex } },
    3 as NodeId,
  );
});

test('a discard needs the approval of every group since the last start', () => {
  const node = 3 as NodeId;
  const check = new SafeDiscardCheck();
  expect(() => check.discarded(node, 1)).toThrow('approved by 0 groups');
  check.approved(groupHeldBy(1, 2), node);
  check.discarded(node, 1);
  check.approved(groupHeldBy(1, 2), node);
  expect(() => check.discarded(node, 2)).toThrow('approved by 1 groups');
});

test('a discard may become visible only after a restart', () => {
  const node = 3 as NodeId;
  const check = new SafeDiscardCheck();
  check.approved(groupHeldBy(1, 2), node);
  check.restarted(node);
  check.discarded(node, 1);
  check.approved(groupHeldBy(1, 2), node);
  check.restarted(node);
  check.kept(node);
  expect(() => check.discarded(node, 1)).toThrow('approved by 0 groups');
});
