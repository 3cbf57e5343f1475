import { expect, test } from 'vitest';
import { commandRates } from './rates.ts';

const node = (id: number, seconds: number, calls: Record<string, number>) => ({
  node: id,
  uptimeMs: 1000 * seconds,
  commands: Object.entries(calls).map(([name, own]) => {
    return { name, calls: own, micros: 50 * own, errors: 0 };
  }),
});

test('rates add up over the nodes, and leave out one that has restarted or reset its counts', () => {
  const before = [node(1, 10, { set: 900 }), node(2, 50, { get: 10 }), node(3, 90, { get: 7 })];
  const now = [node(1, 12, { set: 4, get: 20 }), node(2, 52, { get: 50 }), node(3, 1, { get: 99 })];
  expect(commandRates(now, before)).toEqual([
    { name: 'get', calls: 169, rate: 30, errorRate: 0, meanMicros: 50 },
    { name: 'set', calls: 4, rate: 0, errorRate: 0, meanMicros: 50 },
  ]);
});
