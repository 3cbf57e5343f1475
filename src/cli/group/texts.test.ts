import { expect, test } from 'vitest';
import { exactDurationText } from '../../base/quantities.ts';
import type { GroupId, NodeId } from '../../base/units.ts';
import { troublesOf } from '../../operator/groups/troubles.ts';
import type { GroupPlace, GroupsView } from '../../operator/groups/types.ts';
import { Diagnosis } from '../doctor/findings.ts';
import { judgeGroups } from '../doctor/groups.ts';
import { groupsText, nodesText, unsettledText } from './texts.ts';

const HOMES = [
  [1, 2, 3],
  [2, 3, 4],
];

/** Two groups on four nodes. A group loses its leader with its majority. */
function viewOf(dead: readonly number[], rest: Partial<GroupsView> = {}): GroupsView {
  const groups = HOMES.map((voters, at): GroupPlace => {
    const alive = voters.filter((id) => !dead.includes(id));
    const isAvailable = alive.length >= 2;
    const state = { leader: isAvailable ? alive[0]! : null, able: isAvailable ? alive : [] };
    const figures = { term: 1, commitIndex: 9, keys: 10, bytes: 2048, reads: 0, writes: 0 };
    return { id: at + 1, homes: voters, voters, learners: [], isAvailable, ...state, ...figures };
  });
  const nodes = [1, 2, 3, 4].map((id) => {
    const held = groups.filter(({ voters }) => voters.includes(id)).map((group) => group.id);
    const leads = groups.filter(({ leader }) => leader === id).map((group) => group.id);
    const state = { capacityBytes: null, deadMs: dead.includes(id) ? 9000 : null };
    return { id, zone: `z${id}`, groups: held, leads, bytes: 2048 * held.length, ...state };
  });
  const policy = { quota: 8192, replicas: 3, healing: 'idle', healAfterMs: 600_000 } as const;
  return { self: 3, ...policy, move: null, movesLeft: 0, blocked: null, groups, nodes, ...rest };
}

const said = (view: GroupsView): string[] =>
  troublesOf(view).map(({ code, detail }) => `${code}: ${detail}`);

test('a dead node is no trouble while healing will replace it', () => {
  const view = viewOf([1], { healing: 'waiting' });
  expect(said(view)).toEqual([]);
  expect(unsettledText(view)).toBe(
    'a replica is down or behind in group 1; node 1 is dead; healing starts after 10m',
  );
  expect(unsettledText(viewOf([]))).toBeNull();
});

test('a lost group names its missing nodes, and the stop of healing names all dead ones', () => {
  expect(said(viewOf([1, 2], { healing: 'several-dead' }))).toEqual([
    'GROUP_UNAVAILABLE: group 1 has no leader; missing: nodes 1, 2',
    'HEALING_STOPPED: nodes 1, 2 are dead, so healing has stopped',
  ]);
});

test('a pause is a trouble once a node is dead, and before that only the doctor names it', () => {
  const paused = viewOf([], { healing: 'paused' });
  const diagnosis = new Diagnosis();
  judgeGroups(diagnosis, paused);
  expect(diagnosis.findings.map(({ code }) => code)).toEqual(['HEALING_PAUSED']);
  expect(said(paused)).toEqual([]);
  expect(said(viewOf([4], { healing: 'paused' }))).toEqual([
    'HEALING_STOPPED: node 4 is dead, and healing is paused',
  ]);
});

test.each([
  [1, [5000, 800], ['the home group holds 4.9 KiB of its 8.0 KiB, and no other group over 800 B']],
  [1, [4096, 0], []],
  [1, [5000, 820], []],
  [null, [5000, 800], []],
])('with the home group %s and the sizes %j, the doctor finds %j', (homeGroup, sizes, found) => {
  const groups = viewOf([]).groups.map((group, at) => ({ ...group, bytes: sizes[at]! }));
  const diagnosis = new Diagnosis();
  judgeGroups(diagnosis, viewOf([], homeGroup === null ? { groups } : { groups, homeGroup }));
  expect(diagnosis.findings).toMatchObject(
    found.map((detail) => ({ code: 'HOME_GROUP_CROWDED', detail })),
  );
});

test('the table shows a move with its progress, and the raw form has plain numbers', () => {
  const route = { group: 2 as GroupId, from: 2 as NodeId, to: 1 as NodeId };
  const move = {
    ...route,
    reason: 'drain',
    step: 'copying',
    bytesSent: 1024,
    bytesTotal: 2048,
  } as const;
  const view = viewOf([], { move, movesLeft: 2 });
  expect(groupsText(view, 'table')).toContain(
    'Moves: group 2 moves from node 2 to node 1, to empty a node (1.0 KiB of 2.0 KiB sent), 2 moves left.',
  );
  expect(groupsText(view, 'raw')).toBe(
    '1\tok\t1\t1,2,3\t10\t2048\t25\n2\tmoving\t2\t2,3,4\t10\t2048\t25\n',
  );
  expect(nodesText(view, 'raw')).toMatch(
    /^1\talive\tz1\t1\t1\t2048\t50\n2\talive\tz2\t2\t1\t4096\t100\n/,
  );
});

test.each([
  [1500, '1500ms'],
  [90_000, '90s'],
  [600_000, '10m'],
  [172_800_000, '2d'],
])('%i ms are written as %s', (ms, text) => {
  expect(exactDurationText(ms)).toBe(text);
});
