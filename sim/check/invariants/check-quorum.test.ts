import { describe, expect, test } from 'vitest';
import type { NodeState } from '../../../src/node/state.ts';
import { QuorumContactCheck } from './check-quorum.ts';

const TIMEOUT_MS = 100;
const VOTERS = [1, 2, 3].map((id) => ({ id, store: `s${id}` }));

/** A fake leader with only the fields that the checker reads. */
function setup() {
  const raft = {
    config: { self: VOTERS[0], electionTimeoutMs: TIMEOUT_MS },
    configurations: [{ index: 1, configuration: { voters: VOTERS, outgoing: [], learners: [] } }],
    leading: {},
  };
  const leadership = new QuorumContactCheck();
  const turn = (now: number): void =>
    leadership.afterTurn({ phase: 'serving', now, groups: [{ raft }] } as unknown as NodeState);
  const hear = (from: number): void => {
    const frame = new Uint8Array(80);
    frame[16] = from;
    leadership.heard(frame);
  };
  return { raft, leadership, turn, hear };
}

describe('a leader', () => {
  test('that hears a quorum regularly stays leader', () => {
    const { turn, hear } = setup();
    for (let now = 0; now < 5_000; now += 2 * TIMEOUT_MS) {
      hear(2);
      turn(now);
    }
  });

  test('that hears no member for two timeouts must step down', () => {
    const { turn, hear } = setup();
    turn(0);
    hear(3);
    turn(150);
    turn(350);
    expect(() => turn(376)).toThrow('has heard no quorum for 200 ms');
  });

  test('gets two more timeouts after a voter change or a new election', () => {
    const { raft, turn } = setup();
    turn(0);
    raft.configurations.push({ ...raft.configurations[0]!, index: 7 });
    turn(200);
    raft.leading = {};
    turn(400);
    turn(600);
    expect(() => turn(626)).toThrow('no quorum');
  });
});
