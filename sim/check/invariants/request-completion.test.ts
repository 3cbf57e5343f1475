import { describe, expect, test } from 'vitest';
import { Rows } from '../../../src/node/batch.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { checkRequestsTracked, checkRequestTimeouts } from './request-completion.ts';

describe('open requests', () => {
  const ANNE = 3;

  /** One connection with two open requests, 0 and 1; one request of another node, -1 - 0. */
  function setup() {
    const none = { rows: new Rows() };
    const asked: { reads: { rows: Rows } }[] = [];
    const parked: { owner: number; slot: number }[] = [];
    const group = {
      writes: none,
      reads: none,
      staleReads: none,
      waiting: [],
      safe: [],
      stream: null,
    };
    const isOpen = (slot: number): boolean => slot < 2;
    const node = {
      config: { id: 1 },
      phase: 'serving',
      connections: {
        all: () => [{ slots: { head: 0, tail: 3, isOpen } }],
        isOpen: (owner: number, slot: number) => owner === ANNE && isOpen(slot),
      },
      served: { unanswered: 1, isOpen: (number: number, slot: number) => number + slot === 0 },
      groups: [{ ...group, asked, parked }],
    } as unknown as NodeState;
    return { asked, parked, runCheck: () => checkRequestsTracked(node) };
  }

  test('detects an open request that is in no queue', () => {
    const { asked, parked, runCheck } = setup();
    const rows = new Rows();
    // The last one already has its reply and may stay in the queue.
    for (const slot of [0, 2]) rows.push(ANNE, slot);
    rows.push(-1, 0);
    asked.push({ reads: { rows } });
    expect(runCheck).toThrow('of 3 open requests, node 1 will answer 2');
    parked.push({ owner: ANNE, slot: 1 });
    runCheck();
  });
});

describe('timeouts', () => {
  const TIMEOUT_MS = 1_500;

  function setup() {
    const lists = { parked: [], waiting: [], safe: [], asked: [] };
    const group = { ...lists, stream: { outstanding: [] as { since: number }[] } };
    const runCheck = (now: number): void => {
      const config = { id: 1, requestTimeoutMs: TIMEOUT_MS };
      checkRequestTimeouts({
        config,
        groups: [group],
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

  test.each(['parked', 'waiting', 'safe', 'asked'] as const)(
    'a request in the queue "%s" times out',
    (name) => {
      const { group, runCheck } = setup();
      (group[name] as { since: number }[]).push({ since: 100 });
      runCheck(100 + TIMEOUT_MS);
      expect(() => runCheck(300 + TIMEOUT_MS)).toThrow('lets a request wait');
    },
  );
});
