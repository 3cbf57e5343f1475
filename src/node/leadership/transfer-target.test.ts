import { expect, test } from 'vitest';
import { logIndex, millis, nodeId, type StoreId } from '../../base/units.ts';
import type { Progress } from '../../core/raft/state.ts';
import type { Member } from '../../core/types.ts';
import type { Group } from '../group.ts';
import type { NodeState } from '../state.ts';
import { chooseTransferTarget } from './transfer-target.ts';

const member = (id: number): Member => ({ id: nodeId(id), store: `${id}` as StoreId });

/** Node 1 leads nodes 2 and 3, and by default has heard from both recently. */
function targetOf(rows: readonly Partial<Progress>[]): number | undefined {
  const progress = rows.map((row, at) => ({
    ...{ member: member(at + 2), lastContact: 1_000, transferAttempts: 0 },
    ...row,
  }));
  const voters = [1, 2, 3].map(member);
  const configurations = [{ index: 1, configuration: { voters, learners: [], outgoing: [] } }];
  const raft = { config: { self: member(1) }, configurations, leading: { progress } };
  const node = { now: millis(1_050), config: { electionTimeoutMs: 300 } } as NodeState;
  return chooseTransferTarget(node, { raft } as unknown as Group)?.member.id;
}

const row = (matchIndex: number, nextIndex: number): Partial<Progress> => ({
  matchIndex: logIndex(matchIndex),
  nextIndex: logIndex(nextIndex),
});

test('the target is chosen by match index, not by next index', () => {
  expect(targetOf([row(5, 9), row(8, 9)])).toBe(3);
  expect(targetOf([row(5, 12), row(8, 9)])).toBe(3);
});

test('a silent voter comes last, whatever its match index', () => {
  const silent = { ...row(8, 9), lastContact: millis(100) };
  expect(targetOf([row(5, 9), silent])).toBe(2);
  expect(targetOf([{ ...row(5, 9), lastContact: millis(100) }, silent])).toBe(3);
});

test('a voter with a failed transfer comes after one without', () => {
  expect(targetOf([{ ...row(8, 9), transferAttempts: 1 }, row(5, 9)])).toBe(3);
  expect(
    targetOf([
      { ...row(8, 9), transferAttempts: 1 },
      { ...row(5, 9), transferAttempts: 1 },
    ]),
  ).toBe(2);
});
