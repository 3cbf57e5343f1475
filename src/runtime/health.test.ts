import { describe, expect, test } from 'vitest';
import type { LogIndex, NodeId, StoreId } from '../base/units.ts';
import type { Configuration, Member } from '../core/types.ts';
import type { NodeState } from '../node/state.ts';
import {
  checksOf,
  explainNoLeader,
  foreignText,
  isReady,
  shortageWarnings,
  stateCheck,
} from './health.ts';

const diagnosis = { problems: [], unknownTo: [] };
const NOW = 100_000;
const ANNOUNCE_MS = 200;
const around = {
  now: NOW,
  lastSyncedAt: null,
  lastAppliedAt: null,
  linksDown: [],
  helpers: [],
  diagnosis,
};

interface Told {
  readonly id: number;
  readonly store: string;
  readonly isEmpty: boolean;
  readonly at: number;
}

/** As much of node 1 as the explanation looks at. */
function nodeOf({ cluster, heard }: { cluster: string | null; heard: readonly Told[] }): NodeState {
  const voters = [1, 2, 3].map((id) => ({ id, store: `old-${id}` }));
  const configuration = { voters, outgoing: [], learners: [] };
  const words = heard.map(({ id, store, isEmpty, at }) => {
    return [id, { member: { id, store }, status: { isEmpty, ids: [1, 2, 3] }, at }] as const;
  });
  const raft = { leader: 0, isClockSkewed: false, configurations: [{ index: 1, configuration }] };
  const freshness = { goal: { index: 0, since: null } };
  const node = {
    phase: 'serving',
    failure: null,
    stopping: null,
    cluster,
    now: NOW,
    self: { id: 1, store: 'old-1' },
    config: { id: 1, ids: [1, 2, 3], announceMs: ANNOUNCE_MS, electionTimeoutMs: 500 },
    formation: { ids: [1, 2, 3], heard: new Map(words) },
    foreign: new Map(),
    mending: null,
    room: { level: 'ample', freeBytes: 1 },
    groups:
      cluster === null ? [] : [{ id: 0, raft, freshness, rebuild: null, hashes: { tiedIndex: 0 } }],
  };
  return node as unknown as NodeState;
}

const down = (...ids: number[]): NodeId[] => ids as NodeId[];
const empty = (id: number, at = NOW): Told => ({ id, store: `new-${id}`, isEmpty: true, at });

describe('peers of another cluster', () => {
  test('are named, with both clusters', () => {
    const foreign = new Map([
      [3, 'bb'],
      [2, 'bb'],
    ]);
    const node = { cluster: 'aa', foreign } as unknown as NodeState;
    expect(foreignText(node)).toMatch(
      /^WRONG_CLUSTER: this store belongs to cluster aa, but node 2, node 3 to bb; /,
    );
    expect(foreignText({ cluster: 'aa', foreign: new Map() } as unknown as NodeState)).toBeNull();
  });
});

describe('without a leader', () => {
  test('the stores that are missing are named, and what heals it, and that nothing else does', () => {
    const node = nodeOf({ cluster: 'c', heard: [empty(2)] });
    const told = explainNoLeader(node, down(3));
    expect(told).toMatch(/^QUORUM_LOST: missing: store old-2 of node 2 \(.*with an empty one\), /);
    expect(told).toContain('store old-3 of node 3 (not connected)');
    expect(told).toContain('Starting one of these on the directory it had heals it');
    expect(told).toContain('no tool can make up what only they hold');
  });

  test('a store whose successor has no vote yet is missing, in either half of a change', () => {
    const node = nodeOf({ cluster: 'c', heard: [empty(2)] });
    const { raft } = node.groups[0]!;
    const old = raft.configurations[0]!.configuration;
    const successor = { id: 3, store: 'new-3' } as Member;
    const voters = [old.voters[0]!, old.voters[1]!, successor];
    const learning = { ...old, learners: [successor] };
    const joint = { ...old, voters, outgoing: old.voters };
    for (const configuration of [learning, joint]) {
      raft.configurations = [{ index: 9 as LogIndex, configuration }];
      expect(explainNoLeader(node, down())).toBe(
        'QUORUM_LOST: missing: store old-2 of node 2 (the node is there with an empty one), ' +
          'store old-3 of node 3 (the node has a successor of it). ' +
          'Starting one of these on the directory it had heals it; ' +
          'no tool can make up what only they hold',
      );
    }
    raft.configurations = [{ index: 9 as LogIndex, configuration: { ...old, voters } }];
    expect(explainNoLeader(node, down())).toMatch(/^NO_LEADER: /);
  });

  test('a minority that is missing does not stand in the way of an election', () => {
    expect(explainNoLeader(nodeOf({ cluster: 'c', heard: [] }), down())).toBe(
      'NO_LEADER: an election is under way',
    );
    expect(explainNoLeader(nodeOf({ cluster: 'c', heard: [empty(2)] }), down())).toContain(
      'NO_LEADER: an election is under way; missing: store old-2 of node 2',
    );
  });

  test('a wrong address is given as the cause', () => {
    const node = nodeOf({ cluster: 'c', heard: [] });
    const found = { problems: ['a wrong port'], unknownTo: [] };
    expect(explainNoLeader(node, down(), found)).toBe('NO_LEADER: a wrong port');
    expect(explainNoLeader(node, down(2, 3), found)).toMatch(/^QUORUM_LOST: a wrong port\. Also /);
  });

  test('a store that knows no voters yet waits for the first entry, and misses nobody', () => {
    const node = nodeOf({ cluster: 'c', heard: [empty(2)] });
    const nobody = { voters: [], outgoing: [], learners: [] };
    node.groups[0]!.raft.configurations = [{ index: 0 as LogIndex, configuration: nobody }];
    expect(explainNoLeader(node, down(3))).toBe(
      'NO_LEADER: this store has no entry yet; a leader sends it the first one',
    );
  });

  test('an old announcement says nothing: the store may be back on the directory it had', () => {
    const heard = [empty(2, NOW - 11 * ANNOUNCE_MS), empty(3, NOW - 11 * ANNOUNCE_MS)];
    expect(explainNoLeader(nodeOf({ cluster: 'c', heard }), down())).toMatch(/^NO_LEADER/);
  });

  test('an empty node beside full ones waits to be taken in, and forms nothing', () => {
    const heard = [{ id: 2, store: 'old-2', isEmpty: false, at: NOW }];
    const told = explainNoLeader(nodeOf({ cluster: null, heard }), down());
    expect(told).toMatch(/^FORMATION_REFUSED: not empty: node 2\./);
    expect(told).toContain('elected by a quorum of the stores with the data');
  });

  test('an empty node whose id the cluster does not have is told so', () => {
    const node = nodeOf({
      cluster: null,
      heard: [{ id: 2, store: 'old-2', isEmpty: false, at: NOW }],
    });
    Object.assign(node.config, { id: 4, ids: [1, 2, 3, 4] });
    const told = explainNoLeader(node, down());
    expect(told).toMatch(/^NOT_A_MEMBER: the cluster of node 2 has no node 4, /);
  });

  test('an empty node among silent ones says who has not answered', () => {
    const told = explainNoLeader(nodeOf({ cluster: null, heard: [empty(2)] }), down());
    expect(told).toBe('FORMATION_INCOMPLETE: no answer from node 3');
  });
});

test('a cluster that was formed is not called unformed while its log is not known to be committed', () => {
  const node = nodeOf({ cluster: 'c', heard: [] });
  const { raft } = node.groups[0]!;
  const formed = (): string => checksOf(node, around).find(({ name }) => name === 'formed')!.detail;
  const log = { log: { baseIndex: 0 }, commitIndex: 0, appliedIndex: 0 };
  Object.assign(raft, { leading: null, lastLeaderContact: NOW, ...log });
  expect(formed()).toMatch(/^STORES_MISSING: /);
  const { configuration } = raft.configurations[0]!;
  raft.configurations.push({ index: 3 as LogIndex, configuration });
  expect(formed()).toMatch(/^UNAVAILABLE: /);
  raft.commitIndex = 3 as LogIndex;
  expect(formed()).toBe('every founder holds the first entry');
});

test('a successor is not ready before it has the whole vote of its predecessor', () => {
  const node = nodeOf({ cluster: 'c', heard: [] });
  const { raft } = node.groups[0]!;
  const log = { log: { baseIndex: 2 }, commitIndex: 2, appliedIndex: 2 };
  Object.assign(raft, { leading: null, lastLeaderContact: NOW, leader: 2, ...log });
  const isReadyAs = (configuration: Configuration): boolean => {
    raft.configurations = [{ index: 1 as LogIndex, configuration }];
    return isReady(checksOf(node, around));
  };
  const settled = raft.configurations[0]!.configuration;
  const [self, ...others] = settled.voters as [Member, Member, Member];
  const before = [{ ...self, store: 'older-1' as StoreId }, ...others];
  expect(isReadyAs({ voters: before, outgoing: [], learners: [self] })).toBe(false);
  expect(isReadyAs({ ...settled, outgoing: before })).toBe(false);
  expect(isReadyAs(settled)).toBe(true);
});

test('a node that reaches no majority is not ready, in either half of a change', () => {
  const node = nodeOf({ cluster: 'c', heard: [] });
  const { raft } = node.groups[0]!;
  const log = { log: { baseIndex: 2 }, commitIndex: 2, appliedIndex: 2 };
  Object.assign(raft, { leading: null, lastLeaderContact: NOW, leader: 2, ...log });
  const isReadyWithout = (...ids: number[]): boolean =>
    isReady(checksOf(node, { ...around, linksDown: down(...ids) }));
  expect([isReadyWithout(), isReadyWithout(3), isReadyWithout(2, 3)]).toEqual([true, true, false]);
  const { configuration } = raft.configurations[0]!;
  const [self, second] = configuration.voters as [Member, Member, Member];
  const joint = { ...configuration, outgoing: [self, second] };
  raft.configurations = [{ index: 9 as LogIndex, configuration: joint }];
  expect([isReadyWithout(3), isReadyWithout(2)]).toEqual([true, false]);
  const alone = { ...configuration, voters: [self] };
  raft.configurations = [{ index: 9 as LogIndex, configuration: alone }];
  expect(isReadyWithout(2, 3)).toBe(true);
});

test('a voter whose address a node was not given is none that it reaches', () => {
  const node = nodeOf({ cluster: 'c', heard: [] });
  Object.assign(node.config, { ids: [1] });
  const { raft } = node.groups[0]!;
  const log = { log: { baseIndex: 2 }, commitIndex: 2, appliedIndex: 2 };
  Object.assign(raft, { leading: null, lastLeaderContact: NOW, leader: 2, ...log });
  expect(checksOf(node, around).find(({ name }) => name === 'peers')).toMatchObject({
    isGood: false,
    detail: expect.stringMatching(/no majority$/),
  });
});

test('a node is not ready while it lacks what was committed when it came, or for too long', () => {
  const node = nodeOf({ cluster: 'c', heard: [] });
  const { raft, freshness } = node.groups[0]!;
  const log = { log: { baseIndex: 2 }, commitIndex: 7, appliedIndex: 7 };
  Object.assign(raft, { leading: null, lastLeaderContact: NOW, leader: 2, ...log });
  const isReadyWith = (index: number, since: number | null): boolean => {
    Object.assign(freshness.goal, { index, since });
    return isReady(checksOf(node, around));
  };
  expect([isReadyWith(7, null), isReadyWith(8, null)]).toEqual([true, false]);
  expect([isReadyWith(8, NOW - 100), isReadyWith(8, NOW - 2100)]).toEqual([true, false]);
  expect(checksOf(node, around).find(({ name }) => name === 'apply')?.detail).toMatch(/^1 entries/);
});

test('a node that has no room for its log is not ready; one that is short of it says so', () => {
  const node = nodeOf({ cluster: 'c', heard: [] });
  const room = (level: string) => {
    Object.assign(node.room, { level });
    return checksOf(node, around).find(({ name }) => name === 'room');
  };
  Object.assign(node.groups[0]!.raft, { leading: null, log: { baseIndex: 1 } });
  expect(room('ample')).toMatchObject({ isGood: true, detail: 'ample' });
  expect(room('short')).toMatchObject({
    isGood: true,
    detail: 'DISK_FULL: short: 1 bytes are free',
  });
  expect(shortageWarnings(node)).toEqual(['DISK_FULL: short: 1 bytes are free']);
  expect(room('exhausted')).toMatchObject({ isGood: false });
});

test('a wrong clock is told, and does not make a node unready by itself', () => {
  const node = nodeOf({ cluster: 'c', heard: [] });
  const raft = { isClockSkewed: true, leading: null, lastLeaderContact: NOW, leader: 2 };
  const log = { log: { baseIndex: 1 }, commitIndex: 1, appliedIndex: 1 };
  Object.assign(node.groups[0]!.raft, { ...raft, ...log });
  const clock = checksOf(node, around).find(({ name }) => name === 'clock');
  expect(clock).toMatchObject({ isGood: true, detail: expect.stringMatching(/^CLOCK_SKEW: /) });
});

test('a group whose state is being replaced makes a node unready, and says why', () => {
  const node = nodeOf({ cluster: 'c', heard: [] });
  expect(stateCheck(node)).toMatchObject({ isGood: true, detail: 'sound' });
  const rebuild = { code: 'SNAPSHOT_DAMAGED', detail: 'snapshot-0 does not have its CRC' };
  Object.assign(node.groups[0]!, { rebuild });
  const detail = 'SNAPSHOT_DAMAGED: group 0: snapshot-0 does not have its CRC';
  expect(stateCheck(node)).toMatchObject({ isGood: false, detail });
  Object.assign(node.groups[0]!, { rebuild: null, hashes: { tiedIndex: 9 } });
  expect(stateCheck(node).detail).toBe('STATE_DIVERGED: group 0: no majority at index 9');
});
