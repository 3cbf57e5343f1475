import { expect, test } from 'vitest';
import { Errand } from '../../../src/node/spreading/spread.ts';
import type { NodeState } from '../../../src/node/state.ts';
import {
  checkCollectionSizes,
  checkRecoveryBuffersFreed,
  checkRetainedBuffers,
} from './memory-bounds.ts';

const KIB = 1024;

const nodeWith = (entries: readonly Uint8Array[]): NodeState =>
  ({
    config: { id: 1 },
    groups: [{ raft: { log: { entries, controlEntries: [] } } }],
  }) as unknown as NodeState;

test('entries may share a buffer that is about as large as they are', () => {
  const frame = new Uint8Array(300 * KIB);
  const halves = [frame.subarray(0, 100 * KIB), frame.subarray(100 * KIB, 200 * KIB)];
  expect(() => checkRetainedBuffers(nodeWith(halves))).not.toThrow();
});

test('detects small entries that retain large buffers', () => {
  const few = Array.from({ length: 5 }, () => new Uint8Array(64 * KIB).subarray(0, 100));
  expect(() => checkRetainedBuffers(nodeWith(few))).toThrow(
    'its entries retain 130472 unused bytes',
  );
  expect(() => checkRetainedBuffers(nodeWith(few.slice(0, 4)))).not.toThrow();
});

test('a node frees its recovery buffers before it serves', () => {
  const segment = new Uint8Array(64 * KIB);
  expect(() => checkRecoveryBuffersFreed(nodeWith([segment.slice(0, 100)]))).not.toThrow();
  expect(() => checkRecoveryBuffersFreed(nodeWith([segment.subarray(0, 100)]))).toThrow(
    'recovery buffers',
  );
});

test('parked errands are a leak only after their deadline, and other requests at once', () => {
  const check = (requester: object, now: number) => () =>
    checkCollectionSizes({
      config: { id: 1 },
      now,
      connections: { count: 0, out: { requests: { reply: [], trace: [] } } },
      requestTimeout: { patienceMs: () => 5000 },
      routes: [
        {
          routing: {
            queues: new Map([[1, Array(500).fill({ request: { requester }, parkedAt: 0 })]]),
          },
        },
      ],
    } as unknown as NodeState);
  expect(check(new Errand(), 5000)).not.toThrow();
  expect(check(new Errand(), 5001)).toThrow('500 items');
  expect(check({}, 0)).toThrow('500 items');
});
