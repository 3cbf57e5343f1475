import { expect, test } from 'vitest';
import { concatBytes } from '../../base/bytes.ts';
import type { Append } from './message.ts';
import { RaftOut } from './out.ts';
import { raft } from './step.ts';
import { Cluster } from './testing/cluster.ts';
import { memberOf } from './testing/fixture.ts';

test('new entries do not keep resent entries of the same append in memory', () => {
  const c = new Cluster({ nodes: 3 });
  c.elect(1);
  c.run(40);
  c.isolate(3);
  c.propose(1, 'new');
  const { log, currentTerm } = c.state(1);
  const frame = concatBytes(log.entries);
  let at = 0;
  const entries = log.entries.map(({ length }) => {
    at += length;
    return frame.subarray(at - length, at);
  });
  const message: Append = {
    ...{ type: 'append', from: memberOf(1), to: memberOf(3), term: currentTerm },
    ...{ previousIndex: log.baseIndex, previousTerm: log.baseTerm, entries },
    ...{
      commitIndex: log.baseIndex,
      round: 0,
      clock: 0,
      isPromiseWaived: false,
      durability: 'durable',
    },
  };
  const follower = c.state(3);
  const before = follower.log.entries.length;
  const now = c.machine(3).now as never;
  raft.step(follower, { kind: 'message', message, wall: 1 }, now, new RaftOut());
  expect(before).toBeGreaterThan(0);
  expect(follower.log.entries).toEqual(log.entries);
  const last = follower.log.entries.at(-1)!;
  expect(last.buffer.byteLength).toBe(last.length);
});
