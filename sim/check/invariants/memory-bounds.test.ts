import { expect, test } from 'vitest';
import type { NodeState } from '../../../src/node/state.ts';
import { checkRecovered, checkViews } from './memory-bounds.ts';

const KIB = 1024;

const nodeWith = (entries: readonly Uint8Array[]): NodeState =>
  ({ config: { id: 1 }, groups: [{ raft: { log: { entries } } }] }) as unknown as NodeState;

test('entries may share a buffer that is about as large as they are', () => {
  const frame = new Uint8Array(300 * KIB);
  const halves = [frame.subarray(0, 100 * KIB), frame.subarray(100 * KIB, 200 * KIB)];
  expect(() => checkViews(nodeWith(halves))).not.toThrow();
});

test('small entries that keep large buffers are found', () => {
  const few = Array.from({ length: 5 }, () => new Uint8Array(64 * KIB).subarray(0, 100));
  expect(() => checkViews(nodeWith(few))).toThrow(
    'its entries keep 130472 bytes of something else',
  );
  expect(() => checkViews(nodeWith(few.slice(0, 4)))).not.toThrow();
});

test('a node that begins to serve keeps nothing of what it read its log from', () => {
  const segment = new Uint8Array(64 * KIB);
  expect(() => checkRecovered(nodeWith([segment.slice(0, 100)]))).not.toThrow();
  expect(() => checkRecovered(nodeWith([segment.subarray(0, 100)]))).toThrow('read its log from');
});
