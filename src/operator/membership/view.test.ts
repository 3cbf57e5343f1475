import { expect, test } from 'vitest';
import { nodeProblems } from '../status/problems.ts';
import { Estimates } from './view.ts';

test('the progress of a copy goes on after its snapshot, and starts over after a break', () => {
  const estimates = new Estimates();
  const learner = { id: 2, place: 'learner', isReachable: true, hasCaughtUp: false } as const;
  const at = (seconds: number, bytesSent: number, bytesTotal: number) =>
    Object.values(
      estimates.progress(2, [{ ...learner, lag: 9, bytesSent, bytesTotal }], 1000 * seconds),
    );
  expect(at(0, 100, 1000)).toEqual([100, 1000, null]);
  expect(at(1, 200, 1000)).toEqual([200, 1000, 8]);
  expect(at(8, 100, 200)).toEqual([900, 1000, 1]);
  expect(at(9, 0, 200)).toEqual([0, 200, null]);
});

test('a removed node has one problem', () => {
  const checks = [
    { name: 'serving', isGood: false, detail: 'NOT_A_MEMBER: node 1 was removed' },
    { name: 'vote', isGood: false, detail: 'this store has no full vote yet' },
    { name: 'quorum', isGood: false, detail: 'heard 7557 ms ago' },
  ];
  expect(nodeProblems(1, checks, []).map(({ code }) => code)).toEqual(['NOT_A_MEMBER']);
});
