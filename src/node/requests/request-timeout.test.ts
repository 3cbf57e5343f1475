import { expect, test } from 'vitest';
import { millis } from '../../base/units.ts';
import { NODE_DEFAULTS } from '../config.ts';
import { RequestTimeout } from './request-timeout.ts';

test('the time of long work is added to the timeout, until that work is over', () => {
  const timeout = new RequestTimeout(NODE_DEFAULTS);
  for (let turn = 1; turn <= 200; turn++) {
    if (turn <= 150) timeout.noteLongWork();
    timeout.beginTurn(millis(50 * turn), false);
  }
  expect([timeout.patienceMs(), timeout.patienceMs(0.5)]).toEqual([12_500, 10_000]);
  timeout.beginTurn(millis(13_000), false);
  timeout.sweep();
  expect(timeout.patienceMs()).toBe(5_000);
});

test('the turns that finish a long job count too, and a follower can learn them', () => {
  const [leader, follower] = [new RequestTimeout(NODE_DEFAULTS), new RequestTimeout(NODE_DEFAULTS)];
  leader.noteLongWork();
  for (let turn = 1; turn <= 20; turn++) leader.beginTurn(millis(50 * turn), turn < 10);
  expect([leader.patienceMs(), leader.busyMs]).toEqual([5_500, 500]);
  follower.followLeader(leader.busyMs);
  expect([follower.patienceMs(), follower.busyMs]).toEqual([5_500, 0]);
  leader.beginTurn(millis(2_000), false);
  expect(leader.busyMs).toBe(0);
});
