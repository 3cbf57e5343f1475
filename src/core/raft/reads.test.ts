/** Linearizable reads (thesis 6.4). The ids refer to the scenario catalogues. */
import { afterEach, describe, expect, test } from 'vitest';
import { type LogIndex, term } from '../../base/units.ts';
import { newScenarios } from './testing/convergence.ts';
import { ELECTION_TIMEOUT_MS, memberOf } from './testing/fixture.ts';
import { commit, replyOf } from './testing/inspect.ts';

const { scenario, ledScenario } = newScenarios(afterEach);

describe('reads', () => {
  test('E25, C02: a fresh leader’s read waits for its first entry, and sees it', () => {
    const c = scenario({ nodes: 3 });
    c.hold('append');
    c.elect(1);
    const read = c.read(1, 1);
    c.deliver();
    expect(read.status).toBe('waiting');
    // Even a quorum's answers to the read's round do not help before the entry is committed.
    for (const id of [2, 3]) c.arrive(replyOf(c, { round: 1, from: memberOf(id) }));
    expect(read.status).toBe('waiting');
    c.release();
    c.deliver();
    expect(read).toMatchObject({ status: 'answered', index: 3 });
  });

  test('followers with busy disks confirm reads and keep the leader from stepping down', () => {
    const c = ledScenario({ nodes: 3 });
    c.autoSync = false;
    c.propose(1, 'slow');
    c.deliver();
    const read = c.read(1, 1);
    c.run(4 * ELECTION_TIMEOUT_MS);
    expect(c.state(1)).toMatchObject({ role: 'leader', currentTerm: 1, commitIndex: 3 });
    expect(read).toMatchObject({ status: 'answered', index: 3 });
    for (const id of [1, 2, 3]) c.syncAll(id);
    c.deliver();
    expect(c.state(1).commitIndex).toBe(4);
  });

  test('E26: a cut-off leader answers no read', () => {
    const c = scenario({ nodes: 3 });
    c.elect(1);
    c.isolate(1);
    const read = c.read(1, 1);
    c.deliver();
    c.elapse(ELECTION_TIMEOUT_MS);
    c.campaign(2);
    c.deliver();
    commit(c, 2, 'new');
    c.tick(1, 30);
    expect(read.status).toBe('refused');
  });

  test('C03: an answer to an earlier round confirms no read', () => {
    const c = scenario({ nodes: 3 });
    c.elect(1);
    c.isolate(1);
    const read = c.read(1, 1);
    c.deliver();
    c.arrive(replyOf(c, { round: 0, matchIndex: 3 as LogIndex }));
    expect(read.status).toBe('waiting');
    c.arrive(replyOf(c, { round: 1, matchIndex: 3 as LogIndex }));
    expect(read.status).toBe('answered');
  });

  test('an answer to an append of an earlier term echoes no round', () => {
    const c = scenario({ nodes: 3 });
    c.elect(1);
    c.elect(2);
    c.arrive({
      type: 'append',
      from: memberOf(1),
      to: memberOf(3),
      term: term(1),
      previousIndex: 3 as LogIndex,
      previousTerm: term(1),
      commitIndex: 3 as LogIndex,
      round: 9,
      clock: 0,
      isPromiseWaived: false,
      durability: 'durable',
      entries: [],
    });
    // Node 1 may be leader again in this term, and its rounds restart there.
    const answer = c.network.queue.at(-1);
    expect(answer).toMatchObject({ type: 'append-reply', term: 2, accepted: false, round: 0 });
  });

  test('a read waits for the write that it must see', () => {
    const c = scenario({ nodes: 3 });
    c.elect(1);
    c.hold('append');
    c.propose(1, 'a');
    const read = c.read(1, 1, 4);
    for (const id of [2, 3]) c.arrive(replyOf(c, { round: 1, from: memberOf(id) }));
    expect(read.status).toBe('waiting');
    c.release();
    c.deliver();
    expect(read).toMatchObject({ status: 'answered', index: 4 });
  });

  test('a read does not wait for a truncated write', () => {
    const c = scenario({ nodes: 3 });
    c.elect(1);
    c.isolate(1);
    for (let lost = 0; lost < 10; lost++) c.propose(1, 'a');
    c.elect(2);
    c.heal();
    c.run(100);
    c.elect(1);
    const read = c.read(1, 1, 11);
    c.deliver();
    expect(read.status).toBe('answered');
  });

  test('a read at a follower, or beyond the bound, is refused', () => {
    const c = scenario({ nodes: 3, config: { readsMax: 2 } });
    c.elect(1);
    expect(c.read(2, 2).status).toBe('refused');
    c.isolate(1);
    expect([3, 4, 5].map((id) => c.read(1, id).status)).toEqual(['waiting', 'waiting', 'refused']);
  });

  test('only reads that wait for an uncommitted index can be ended', () => {
    const c = ledScenario({ nodes: 3 });
    c.isolate(1);
    c.propose(1, 'held up');
    const { commitIndex } = c.state(1);
    const [bound, free] = [c.read(1, 1, commitIndex + 1), c.read(1, 2)];
    c.step(1, { kind: 'end-reads' });
    expect([bound.status, free.status]).toEqual(['refused', 'waiting']);
  });

  test('a learner’s answer confirms no read', () => {
    const c = ledScenario({ nodes: 4, learners: [4] });
    c.cut(1, 2);
    c.cut(1, 3);
    const read = c.read(1, 1);
    c.deliver();
    expect(read.status).toBe('waiting');
  });
});
