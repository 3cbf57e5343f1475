import { describe, expect, test } from 'vitest';
import type { Requester } from '../../../src/node/clients/requester.ts';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import { DirectoryState } from '../../../src/node/directory/state.ts';
import { DOUBT_TIMEOUTS } from '../../../src/node/forwarding/in-doubt.ts';
import { Rows } from '../../../src/node/group-state/batch.ts';
import { RequestTimeout } from '../../../src/node/requests/request-timeout.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { checkRequestsTracked, checkRequestTimeouts } from './request-completion.ts';

describe('open requests', () => {
  const CLIENT = { isOpen: (slot: number) => slot < 2 } as Requester;
  const PEER = { isOpen: (slot: number): boolean => slot === 0 } as Requester;

  /** One connection with two open requests, 0 and 1; one request of another node. */
  function setup() {
    const none = { rows: new Rows() };
    const requested: { reads: { rows: Rows } }[] = [];
    const parked: { request: { requester: Requester; slot: number } }[] = [];
    const group = {
      batch: { writes: none, reads: none, staleReads: none, confirmedReads: none },
      proposals: { waiting: [] },
      readRounds: { requested, safe: [], expiring: [], stale: [], retry: null },
    };
    const { isOpen } = CLIENT;
    const node = {
      config: { id: 1 },
      phase: 'serving',
      connections: {
        all: () => [{ slots: { head: 0, tail: 3, isOpen }, protocol: { mode: 'frames' } }],
      },
      served: { unanswered: 1 },
      waiters: { requests: { open: 0 } },
      redelivery: { settlements: new Map() },
      pausedJob: null,
      directory: new DirectoryState(),
      routes: [{ replica: group, routing: { queues: new Map([[1, parked]]), stream: null } }],
    } as unknown as NodeState;
    return { requested, parked, runCheck: () => checkRequestsTracked(node) };
  }

  test('detects an open request that is in no queue', () => {
    const { requested, parked, runCheck } = setup();
    const rows = new Rows();
    // The last one already has its reply and may stay in the queue.
    for (const slot of [0, 2]) rows.push(CLIENT, slot);
    rows.push(PEER, 0);
    requested.push({ reads: { rows } });
    expect(runCheck).toThrow('of 3 open requests, node 1 will answer 2');
    parked.push({ request: { requester: CLIENT, slot: 1 } });
    runCheck();
  });
});

describe('timeouts', () => {
  const TIMEOUT_MS = 1_500;

  function setup({ saysLoading = false, leaderMissedAt = null as number | null } = {}) {
    const lists = { parked: [], waiting: [], safe: [], expiring: [], requested: [] };
    const stream = {
      outstanding: [] as { since: number }[],
      held: { batches: [] },
      leaderMissedAt,
    };
    const group = { ...lists, stream, queues: new Map([[1, lists.parked]]) };
    const runCheck = (now: number): void => {
      const config = { id: 1, requestTimeoutMs: TIMEOUT_MS };
      checkRequestTimeouts({
        config,
        requestTimeout: new RequestTimeout({ ...NODE_DEFAULTS, ...config }),
        routes: [{ routing: group, replica: { proposals: group, readRounds: group, raft: {} } }],
        connections: { outage: { saysLoading } },
        now,
        phase: 'serving',
      } as unknown as NodeState);
    };
    return { group, runCheck };
  }

  test('a forwarded request times out however often it is resent', () => {
    const { group, runCheck } = setup();
    group.stream.outstanding.push({ since: 100 });
    runCheck(100 + TIMEOUT_MS);
    expect(() => runCheck(300 + TIMEOUT_MS)).toThrow('lets a request wait for 1700 ms');
  });

  test('with the word LOADING, only a write whose leader was lost may wait longer', () => {
    const [led, lost] = [null, 100].map((at) => setup({ saysLoading: true, leaderMissedAt: at }));
    for (const { group } of [led!, lost!]) group.stream.outstanding.push({ since: 100 });
    expect(() => led!.runCheck(300 + TIMEOUT_MS)).toThrow('lets a request wait');
    lost!.runCheck(100 + DOUBT_TIMEOUTS * TIMEOUT_MS);
    expect(() => lost!.runCheck(300 + DOUBT_TIMEOUTS * TIMEOUT_MS)).toThrow('lets a request wait');
  });

  test.each(['parked', 'waiting', 'safe', 'requested'] as const)(
    'a request in the queue "%s" times out',
    (name) => {
      const { group, runCheck } = setup();
      (group[name] as object[]).push({ since: 100, parkedAt: 100 });
      runCheck(100 + TIMEOUT_MS);
      expect(() => runCheck(300 + TIMEOUT_MS)).toThrow('lets a request wait');
    },
  );
});
