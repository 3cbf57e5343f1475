import { describe, expect, test } from 'vitest';
import { Rows } from '../../../src/node/batch.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { checkRequestsTracked, checkRequestTimeouts } from './request-completion.ts';

describe('open requests', () => {
  const ANNE = 3;

  /** One connection with two open requests, 0 and 1; one request of another node, -1 - 0. */
  function bench() {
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
    return { asked, parked, look: () => checkRequestsTracked(node) };
  }

  test('an open request that waits nowhere is forgotten', () => {
    const { asked, parked, look } = bench();
    const rows = new Rows();
    // The last one is answered already, and may stay where it is.
    for (const slot of [0, 2]) rows.push(ANNE, slot);
    rows.push(-1, 0);
    asked.push({ reads: { rows } });
    expect(look).toThrow('of 3 open requests, node 1 will answer 2');
    parked.push({ owner: ANNE, slot: 1 });
    look();
  });
});

describe('timeouts', () => {
  const TIMEOUT_MS = 1_500;

  function bench() {
    const lists = { parked: [], waiting: [], safe: [], asked: [] };
    const group = { ...lists, stream: { outstanding: [] as { since: number }[] } };
    const look = (now: number): void => {
      const config = { id: 1, requestTimeoutMs: TIMEOUT_MS };
      checkRequestTimeouts({
        config,
        groups: [group],
        now,
        phase: 'serving',
      } as unknown as NodeState);
    };
    return { group, look };
  }

  test('what was passed on ends when its time is over, however often it was sent again', () => {
    const { group, look } = bench();
    group.stream.outstanding.push({ since: 100 });
    look(100 + TIMEOUT_MS);
    expect(() => look(300 + TIMEOUT_MS)).toThrow('lets a request wait for 1700 ms');
  });

  test.each(['parked', 'waiting', 'safe', 'asked'] as const)('so does what is %s', (name) => {
    const { group, look } = bench();
    (group[name] as { since: number }[]).push({ since: 100 });
    look(100 + TIMEOUT_MS);
    expect(() => look(300 + TIMEOUT_MS)).toThrow('lets a request wait');
  });
});
