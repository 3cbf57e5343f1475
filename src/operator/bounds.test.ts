import { expect, test } from 'vitest';
import { STAGES } from '../node/metrics/stages.ts';
import { RECENT_LINES_MAX, RecentLines } from '../runtime/log/recent-lines.ts';
import { eventOf, UPDATE_BYTES_MAX } from './dashboard/events.ts';
import { logPage } from './dashboard/logs.ts';
import { whyNotLocal } from './http/origins.ts';
import { clusterView } from './status/cluster.ts';
import type { NodeStatus } from './status/types.ts';

test.each([
  ['127.0.0.1', true],
  ['::1', true],
  ['::ffff:127.0.0.1', true],
  ['192.0.2.1', false],
  ['::ffff:192.0.2.1', false],
  ['', false],
])('a connection from %j may use private routes without a login: %s', (address, isAllowed) => {
  for (const page of [{}, { origin: 'https://example.test', 'sec-fetch-site': 'same-origin' }]) {
    const caller = { address, headers: { host: 'localhost:9001', ...page }, isEncrypted: false };
    expect(whyNotLocal(caller, []) === null).toBe(isAllowed);
  }
});

test("where any address is allowed, the Host must still be one of the cluster's names", () => {
  const members = [{ node: 1, address: 'kv1:7001', url: 'https://one.example.test/kv' }];
  const isAllowed = (host: string): boolean =>
    whyNotLocal({ address: null, headers: { host }, isEncrypted: false }, members) === null;
  const hosts = ['127.0.0.1:9001', 'kv1:9001', 'one.example.test', 'other.example.test', ''];
  expect(hosts.map(isAllowed)).toEqual([true, true, true, false, false]);
});

test('pages of log lines are bounded, and together hold each kept line once', () => {
  const lines = new RecentLines();
  const fields = { component: 'node', event: 'test' };
  for (let at = 0; at < 600; at++) lines.add('info', fields, '\x1b'.repeat(at * 10));
  const numbers: number[] = [];
  for (let after = 'from an earlier process.590'; ;) {
    const page = logPage({ self: 1, lines }, new URLSearchParams({ after }));
    expect(JSON.stringify(page).length).toBeLessThan(UPDATE_BYTES_MAX);
    if (page.lines.length === 0) break;
    numbers.push(...page.lines.map(({ number }) => number));
    after = page.cursor;
  }
  expect(numbers).toEqual(Array.from({ length: RECENT_LINES_MAX }, (_, at) => 101 + at));
});

test('an event of the largest cluster fits in 64 kB, with old counters and many problems', () => {
  const ids = Array.from({ length: 64 }, (_, at) => at + 1);
  const large = 10 ** 12;
  const histogram = { counts: new Array(17).fill(large), sumMicros: large };
  const stages = Object.fromEntries(STAGES.map((stage) => [stage, histogram]));
  const [own, ...others] = ids.map((node) => {
    const group = {
      group: 0,
      role: 'follower',
      leader: 1,
      term: large,
      voters: ids,
      learners: [],
      lags: {},
    };
    const problem = {
      severity: 'error',
      nodes: [node],
      code: 'NO_LEADER',
      remedy: 'r'.repeat(200),
    };
    return {
      ...{ node, cluster: 'c', settings: null, version: '1.0.0', phase: 'serving', ready: false },
      ...{ startedAt: large, uptimeMs: large, keys: large, bytes: large, connections: large },
      ...{ memoryBytes: large, diskFreeBytes: large, peersDown: ids, groups: [group] },
      ...{ hits: large, misses: large },
      memory: {
        ...{ data: large, log: large, history: large, snapshots: large },
        ...{ clients: large, heap: large, other: large },
      },
      problems: [{ ...problem, detail: `${node}`.padEnd(600) }],
      latency: { reads: histogram, writes: histogram, stages },
    } as unknown as NodeStatus;
  });
  const members = ids.map((node) => ({
    node,
    address: 'n.example.test:7001',
    url: 'http://n.example.test:9001',
  }));
  const event = eventOf(clusterView(members, own!, others));
  expect(event.length).toBeLessThanOrEqual(UPDATE_BYTES_MAX);
  expect(event).toContain('"node":64');
});
