/** When a healthy follower may answer a burst with a timeout. */
import { expect, test } from 'vitest';
import { startWritten } from '../directed.ts';
import { sendBurst } from './forwarding.ts';

const REQUEST_TIMEOUT_MS = 1_000;
/** More than the interval at which a node looks for timeouts. */
const HELD_MS = 250;

/** Sends a burst to a follower. Its requests reach the leader `lateMs` late. */
function start({ syncMs, lateMs }: { readonly syncMs: number; readonly lateMs: number }) {
  const settings = { durability: 'strict' } as const;
  const knobs = { settings, requestTimeoutMs: REQUEST_TIMEOUT_MS, electionTimeoutMs: 1_000 };
  const scenario = startWritten(3, { ...knobs, inflightEntriesMax: 1 }, 'k', 'v');
  const leader = scenario.awaitLeader();
  const follower = scenario.others(leader)[0]!;
  scenario.slowSyncs(syncMs);
  const rule = scenario.hold(follower, leader);
  const awaitReplies = sendBurst(scenario, scenario.world.streams.stream('test'), follower, 'b');
  scenario.pass(lateMs);
  scenario.release(rule);
  return { awaitReplies, proposals: scenario.replica(leader)!.proposals };
}

test('a follower may time out before its busy leader does', () => {
  const { awaitReplies, proposals } = start({ syncMs: 250, lateMs: HELD_MS });
  expect(awaitReplies).not.toThrow();
  expect(proposals.waiting.length).toBeGreaterThan(0);
  expect(proposals.lastTimedOut).toBe(null);
});

test('a timeout is a failure if the leader keeps up', () => {
  const { awaitReplies } = start({ syncMs: 1, lateMs: REQUEST_TIMEOUT_MS + HELD_MS });
  expect(awaitReplies).toThrow(/healthy node . answers (UNCERTAIN|UNAVAILABLE)/);
});
