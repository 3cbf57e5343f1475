import { expect, test } from 'vitest';
import { millis, NOBODY, nodeId } from '../../base/units.ts';
import { ETCD } from '../../core/types.ts';
import { Roster } from '../cluster/roster.ts';
import { NODE_DEFAULTS } from '../config.ts';
import { claimant, foreignCaller, noteCaller, noteEmptyStart, suspectedPeers } from './callers.ts';
import { MemberWatch } from './state.ts';
import type { MembershipView } from './view.ts';

const [SELF, LISTED, STRANGER] = [nodeId(1), nodeId(2), nodeId(3)];
const HOUR = millis(3_600_000);

/** `database` is a table in which it has stored a key since. */
function startEmpty(cluster: string | null, ids = [SELF, LISTED], database: number | null = null) {
  const groups = [{ store: { tables: database === null ? [] : [{ database, keys: 1 }] } }];
  const config = { ...NODE_DEFAULTS, id: SELF, ids, addresses: new Map() };
  const parts = { config, roster: new Roster(config), memberWatch: new MemberWatch() };
  const node = { ...parts, groups, cluster, now: millis(1) } as unknown as MembershipView;
  noteEmptyStart(node);
  return node;
}

test('an unlisted caller is suspected until its frames show that it has no cluster', () => {
  const node = startEmpty(null);
  for (const id of [LISTED, STRANGER]) noteCaller(node, id, 'silent');
  expect(suspectedPeers(node)).toEqual([STRANGER]);
  noteCaller(node, STRANGER, 'empty');
  noteCaller(node, STRANGER, 'silent');
  expect(suspectedPeers(node)).toEqual([]);
  noteCaller(node, STRANGER, 'foreign');
  expect(suspectedPeers(node)).toEqual([STRANGER]);
});

test.each([
  [STRANGER, 'old-leader', STRANGER],
  [STRANGER, 'old-peer', null],
  [NOBODY, 'silent', null],
  [STRANGER, 'silent', null],
  [STRANGER, 'foreign', null],
  [STRANGER, 'secured', null],
  [LISTED, 'old-leader', null],
] as const)('a young cluster that node %d calls as %s is claimed by %s', (id, sign, wanted) => {
  const node = startEmpty('own');
  noteCaller(node, id, sign);
  node.now = HOUR;
  expect(claimant(node)).toBe(wanted);
});

test.each([
  [STRANGER, 'old-peer', 1],
  [STRANGER, 'secured', 1],
  [NOBODY, 'silent', 1],
  [STRANGER, 'old-leader', HOUR],
] as const)('a node with data only warns if node %d calls as %s after %d ms', (id, sign, ms) => {
  for (const database of [0, ETCD]) {
    const node = startEmpty('own', [SELF], database);
    node.now = millis(ms);
    noteCaller(node, id, sign);
    expect([claimant(node), foreignCaller(node)]).toEqual([null, id]);
    node.now = millis(2 * HOUR);
    expect(foreignCaller(node)).toBeNull();
  }
});

test('only a leader claims an older node without data, and only while it calls', () => {
  const node = startEmpty('own', [SELF]);
  node.now = HOUR;
  noteCaller(node, STRANGER, 'old-peer');
  noteCaller(node, NOBODY, 'silent');
  expect(claimant(node)).toBeNull();
  noteCaller(node, STRANGER, 'old-leader');
  expect(claimant(node)).toBe(STRANGER);
  node.now = millis(2 * HOUR);
  expect(claimant(node)).toBeNull();
});

test('a TLS handshake holds up a node with listed peers for a while, and a lone one for good', () => {
  const [listing, lone, formed] = [
    startEmpty(null),
    startEmpty(null, [SELF]),
    startEmpty('own', [SELF]),
  ];
  for (const node of [listing, lone, formed]) noteCaller(node, NOBODY, 'silent');
  expect(suspectedPeers(listing)).toEqual([NOBODY]);
  for (const node of [listing, lone, formed]) node.now = HOUR;
  expect([suspectedPeers(listing), suspectedPeers(lone)]).toEqual([[], [NOBODY]]);
  expect(claimant(formed)).toBe(NOBODY);
});
