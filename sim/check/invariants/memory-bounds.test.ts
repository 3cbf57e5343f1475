import { expect, test } from 'vitest';
import type { NodeState } from '../../../src/node/state.ts';
import { checkRecoveryBuffersFreed, checkRetainedBuffers } from './memory-bounds.ts';

const KIB = 1024;

const nodeWith = (entries: readonly Uint8Array[]): NodeState =>
  ({ config: { id: 1 }, groups: [{ raft: { log: { entries } } }] }) as unknown as NodeState;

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
