import { describe, expect, test } from 'vitest';
import type { LogIndex, NodeId, StoreId } from '../../base/units.ts';
import type { Configuration, Member } from '../../core/types.ts';
import { MemberWatch } from '../../node/membership/state.ts';
import { PeerLevels } from '../../node/replication/peer-levels.ts';
import type { NodeState } from '../../node/state.ts';
import { foreignText } from '../../runtime/members/foreign-peers.ts';
import { checksOf, explainNoLeader, isReady, stateCheck } from './health.ts';

const diagnosis = { problems: [], unknownTo: [], awaited: [] };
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

interface Announcement {
  readonly id: number;
  readonly store: string;
  readonly isEmpty: boolean;
  readonly at: number;
}

/** The part of node 1's state that the explanation reads. */
function nodeOf({
  cluster,
  heard,
}: {
  cluster: string | null;
  heard: readonly Announcement[];
}): NodeState {
  const voters = [1, 2, 3].map((id) => ({ id, store: `old-${id}` }));
  const configuration = { voters, outgoing: [], learners: [] };
  const words = heard.map(({ id, store, isEmpty, at }) => {
    return [id, { member: { id, store }, status: { isEmpty, ids: [1, 2, 3] }, at }] as const;
  });
  const configurations = [{ index: 1, configuration }];
  const config = { clockSkewMsMax: 1_000 };
  const raft = { leader: 0, leading: null, isClockSkewed: false, configurations, config };
  const freshness = { goal: { index: 0, since: null } };
  const store = { settings: null, clockOffset: 0, appliedIndex: 2, slab: { cold: {} } };
  const group = { id: 0, raft, store, freshness, rebuild: null, hashes: { tiedIndex: 0 } };
  const node = {
    phase: 'serving',
    failure: null,
    stopping: null,
    connections: {
      outage: { isStarting: false },
      logins: { users: { isKnown: true }, accessControl: { isSeeding: false } },
    },
    cluster,
    now: NOW,
    self: { id: 1, store: 'old-1' },
    config: {
      id: 1,
      ids: [1, 2, 3],
      announceMs: ANNOUNCE_MS,
      electionTimeoutMs: 500,
      settings: { groupCount: 1 },
    },
    formation: { ids: [1, 2, 3], heard: new Map(words) },
    memberWatch: new MemberWatch(),
    roster: { standing: 'member', mayForm: true, ids: [1, 2, 3], wishFor: () => null },
    foreign: new Map(),
    levels: new PeerLevels(),
    oldLevel: { refusesClients: false },
    placement: { record: null },
    repair: null,
    space: { level: 'ample', freeBytes: 1 },
    groups: cluster === null ? [] : [group],
  };
  return node as unknown as NodeState;
}

const down = (...ids: number[]): NodeId[] => ids as NodeId[];
const empty = (id: number, at = NOW): Announcement => ({
  id,
  store: `new-${id}`,
  isEmpty: true,
  at,
});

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
    expect(
      foreignText({
        cluster: 'aa',
        foreign: new Map(),
        memberWatch: new MemberWatch(),
      } as unknown as NodeState),
    ).toBeNull();
  });
});

describe('without a leader', () => {
  test('the message names the missing stores and the only remedy', () => {
    const node = nodeOf({ cluster: 'c', heard: [empty(2)] });
    const message = explainNoLeader(node, down(3));
    expect(message).toMatch(
      /^QUORUM_LOST: missing: store old-2 of node 2 \(.*with an empty one\), /,
    );
    expect(message).toContain('store old-3 of node 3 (not connected)');
    expect(message).toContain('Start one of these on its original directory to restore the quorum');
    expect(message).toContain('no tool can recover data that only they hold');
  });

  test('a store whose replacement has no vote yet is missing, in either half of a change', () => {
    const node = nodeOf({ cluster: 'c', heard: [empty(2)] });
    const { raft } = node.groups[0]!;
    const old = raft.configurations[0]!.configuration;
    const replacement = { id: 3, store: 'new-3' } as Member;
    const voters = [old.voters[0]!, old.voters[1]!, replacement];
    const learning = { ...old, learners: [replacement] };
    const joint = { ...old, voters, outgoing: old.voters };
    for (const configuration of [learning, joint]) {
      raft.configurations = [{ index: 9 as LogIndex, configuration }];
      expect(explainNoLeader(node, down())).toBe(
        'QUORUM_LOST: missing: store old-2 of node 2 (the node runs with an empty one), ' +
          'store old-3 of node 3 (the node runs with a replacement store). ' +
          'Start one of these on its original directory to restore the quorum; ' +
          'no tool can recover data that only they hold',
      );
    }
    raft.configurations = [{ index: 9 as LogIndex, configuration: { ...old, voters } }];
    expect(explainNoLeader(node, down())).toMatch(/^NO_LEADER: /);
  });

  test('a missing minority does not prevent an election', () => {
    expect(explainNoLeader(nodeOf({ cluster: 'c', heard: [] }), down())).toBe(
      'NO_LEADER: an election is under way',
    );
    expect(explainNoLeader(nodeOf({ cluster: 'c', heard: [empty(2)] }), down())).toContain(
      'NO_LEADER: an election is under way; missing: store old-2 of node 2',
    );
  });

  test('a wrong address is given as the cause', () => {
    const node = nodeOf({ cluster: 'c', heard: [] });
    const found = { ...diagnosis, problems: ['a wrong port'] };
    expect(explainNoLeader(node, down(), found)).toBe('NO_LEADER: a wrong port');
    expect(explainNoLeader(node, down(2, 3), found)).toMatch(/^QUORUM_LOST: a wrong port\. Also /);
  });

  test('a store that knows no voters yet waits for the first entry, and reports none missing', () => {
    const node = nodeOf({ cluster: 'c', heard: [empty(2)] });
    const noVoters = { voters: [], outgoing: [], learners: [] };
    node.groups[0]!.raft.configurations = [{ index: 0 as LogIndex, configuration: noVoters }];
    expect(explainNoLeader(node, down(3))).toBe(
      'NO_LEADER: this store has no entry yet; a leader sends it the first one',
    );
  });

  test('a stale announcement is ignored: the node may be back on its original directory', () => {
    const heard = [empty(2, NOW - 11 * ANNOUNCE_MS), empty(3, NOW - 11 * ANNOUNCE_MS)];
    expect(explainNoLeader(nodeOf({ cluster: 'c', heard }), down())).toMatch(/^NO_LEADER/);
  });

  test('an empty node whose peers have data waits to be added, and forms no cluster', () => {
    const heard = [{ id: 2, store: 'old-2', isEmpty: false, at: NOW }];
    const message = explainNoLeader(nodeOf({ cluster: null, heard }), down());
    expect(message).toMatch(/^FORMATION_REFUSED: not empty: node 2\./);
    expect(message).toContain('elected by a quorum of the stores with the data');
    const found = { ...diagnosis, problems: ['PEER_SECRET_NEEDED: it has no login'] };
    expect(explainNoLeader(nodeOf({ cluster: null, heard }), down(), found)).toMatch(/no login$/);
  });

  test('an empty node reports that the cluster does not have its id', () => {
    const node = nodeOf({
      cluster: null,
      heard: [{ id: 2, store: 'old-2', isEmpty: false, at: NOW }],
    });
    Object.assign(node.config, { id: 4, ids: [1, 2, 3, 4] });
    const message = explainNoLeader(node, down());
    expect(message).toMatch(/^NOT_A_MEMBER: the cluster of node 2 has no node 4\. .*--join/);
  });

  test('an empty node names the peers that have not answered', () => {
    const message = explainNoLeader(nodeOf({ cluster: null, heard: [empty(2)] }), down());
    expect(message).toBe('FORMATION_INCOMPLETE: no answer from node 3');
  });
});

test('a formed cluster is not reported as unformed while its commit index is unknown', () => {
  const node = nodeOf({ cluster: 'c', heard: [] });
  const { raft } = node.groups[0]!;
  const formed = (): string => checksOf(node, around).find(({ name }) => name === 'formed')!.detail;
  const log = { log: { baseIndex: 0, entries: [] }, commitIndex: 0, appliedIndex: 0 };
  Object.assign(raft, { leading: null, lastLeaderContact: NOW, ...log });
  expect(formed()).toMatch(/^STORES_MISSING: /);
  const { configuration } = raft.configurations[0]!;
  raft.configurations.push({ index: 3 as LogIndex, configuration });
  expect(formed()).toMatch(/^UNAVAILABLE: /);
  raft.commitIndex = 3 as LogIndex;
  expect(formed()).toBe('every initial member holds the first entry');
});

test('a node that admits nobody is not ready', () => {
  const node = nodeOf({ cluster: 'c', heard: [] });
  const log = { log: { baseIndex: 2, entries: [] }, commitIndex: 2, appliedIndex: 2 };
  Object.assign(node.groups[0]!.raft, { lastLeaderContact: NOW, leader: 2, ...log });
  expect(isReady(checksOf(node, around))).toBe(true);
  node.connections.logins.users.isKnown = false;
  expect(isReady(checksOf(node, around))).toBe(false);
});

test('a replacement store is not ready until it is a full voter', () => {
  const node = nodeOf({ cluster: 'c', heard: [] });
  const { raft } = node.groups[0]!;
  const log = { log: { baseIndex: 2, entries: [] }, commitIndex: 2, appliedIndex: 2 };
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
  const log = { log: { baseIndex: 2, entries: [] }, commitIndex: 2, appliedIndex: 2 };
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

test('a voter without a known address counts as unreachable', () => {
  const node = nodeOf({ cluster: 'c', heard: [] });
  Object.assign(node.roster, { ids: [1] });
  const { raft } = node.groups[0]!;
  const log = { log: { baseIndex: 2, entries: [] }, commitIndex: 2, appliedIndex: 2 };
  Object.assign(raft, { leading: null, lastLeaderContact: NOW, leader: 2, ...log });
  expect(checksOf(node, around).find(({ name }) => name === 'peers')).toMatchObject({
    isGood: false,
    detail: expect.stringMatching(/cannot reach a majority/),
  });
});

test('a node that has just started waits for its live peers, and not for a dead one', () => {
  const node = nodeOf({ cluster: 'c', heard: [] });
  const peersWith = (state: string, linksDown: NodeId[]) => {
    Object.assign(node, { swim: { members: new Map([[3, { state }]]) } });
    Object.assign(node.groups[0]!.raft, { leading: null, log: { baseIndex: 2, entries: [] } });
    const awaited = down(3);
    const waiting = { ...around, linksDown, diagnosis: { ...diagnosis, awaited } };
    const { isGood, detail } = checksOf(node, waiting).find(({ name }) => name === 'peers')!;
    return [isGood, detail.split(';')[0]];
  };
  expect(peersWith('alive', [])).toEqual([false, 'node 3 has not reached this node yet']);
  expect(peersWith('suspect', down(3))).toEqual([false, 'this node has not reached node 3 yet']);
  expect(peersWith('dead', [])).toEqual([true, 'all connected']);
});

test('a node is not ready until it has caught up, or when it lags for too long', () => {
  const node = nodeOf({ cluster: 'c', heard: [] });
  const { raft, store, freshness } = node.groups[0]!;
  const log = { log: { baseIndex: 2, entries: [] }, commitIndex: 7 };
  Object.assign(store, { appliedIndex: 7 });
  Object.assign(raft, { leading: null, lastLeaderContact: NOW, leader: 2, ...log });
  const isReadyWith = (index: number, since: number | null): boolean => {
    Object.assign(freshness.goal, { index, since });
    return isReady(checksOf(node, around));
  };
  expect([isReadyWith(7, null), isReadyWith(8, null)]).toEqual([true, false]);
  expect([isReadyWith(8, NOW - 100), isReadyWith(8, NOW - 2100)]).toEqual([true, false]);
  expect(checksOf(node, around).find(({ name }) => name === 'apply')?.detail).toMatch(/^1 entries/);
  const appliesAsLeader = (noopIndex: number): boolean | undefined => {
    const config = { ...raft.config, self: node.self };
    Object.assign(raft, { config, leading: { noopIndex, progress: [] }, commitIndex: 9 });
    return checksOf(node, around).find(({ name }) => name === 'apply')?.isGood;
  };
  expect([appliesAsLeader(7), appliesAsLeader(9)]).toEqual([true, false]);
  const appliesBeforeCommit = (entryBytes: number): boolean | undefined => {
    const entries = [new Uint8Array(entryBytes), new Uint8Array(64)];
    Object.assign(raft, { log: { baseIndex: 7, unloadedIndex: 7, entries }, commitIndex: 7 });
    return checksOf(node, around).find(({ name }) => name === 'apply')?.isGood;
  };
  expect([appliesBeforeCommit(1000), appliesBeforeCommit(2 ** 21)]).toEqual([true, false]);
});

test('a node without space for its log is not ready; one that is low on space warns', () => {
  const node = nodeOf({ cluster: 'c', heard: [] });
  const space = (level: string) => {
    Object.assign(node.space, { level });
    return checksOf(node, around).find(({ name }) => name === 'room');
  };
  Object.assign(node.groups[0]!.raft, { leading: null, log: { baseIndex: 1, entries: [] } });
  expect(space('ample')).toMatchObject({ isGood: true, detail: 'ample' });
  expect(space('short')).toMatchObject({
    isGood: true,
    detail: 'DISK_FULL: short: 1 bytes are free',
  });
  expect(space('exhausted')).toMatchObject({ isGood: false });
});

test('a wrong clock is reported, but does not make a node unready', () => {
  const node = nodeOf({ cluster: 'c', heard: [] });
  const raft = { isClockSkewed: true, leading: null, lastLeaderContact: NOW, leader: 2 };
  const log = { log: { baseIndex: 1, entries: [] }, commitIndex: 1, appliedIndex: 1 };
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

test('a peer whose release is too old is given as the cause', () => {
  const node = nodeOf({ cluster: null, heard: [] });
  node.levels.note({ id: 2, store: 'old-2' } as Member, 6);
  expect(explainNoLeader(node, [])).toMatch(/a release before 0.8.0 runs on node 2; upgrade it/);
});
