import { expect, test } from 'vitest';
import { ALLOCATED_BYTES_MAX, BLOCK_BYTES, Blocks } from '../engine/table/blocks.ts';

const GIB = 2 ** 30;
const RUN_BYTES = 8 * 2 ** 20;
const RUN_BLOCKS = RUN_BYTES / BLOCK_BYTES;

/** The regions are only reserved, and nothing writes to them. */
function filled(): { blocks: Blocks; runs: number[] } {
  const nothing = new Uint8Array(64);
  const blocks = new Blocks(() => nothing, 64 * 2 ** 20, null);
  const runs: number[] = [];
  while (!blocks.isShortOfAddresses) runs.push(blocks.allocate(RUN_BLOCKS));
  return { blocks, runs };
}

test('a store is short of addresses while writes in flight still fit, and until it shrinks', () => {
  const { blocks, runs } = filled();
  expect(runs.length * RUN_BYTES).toBe(ALLOCATED_BYTES_MAX);
  blocks.free(runs[0]!);
  expect(blocks.isShortOfAddresses).toBe(false);
  for (let bytes = 0; bytes < 15 * GIB; bytes += RUN_BYTES) blocks.allocate(RUN_BLOCKS);
  expect(blocks.isShortOfAddresses).toBe(true);
});

test('free runs that are too short for new values do not hide the end of the addresses', () => {
  const { blocks, runs } = filled();
  for (let at = 0; at < runs.length; at += 2) blocks.free(runs[at]!);
  while (!blocks.isShortOfAddresses) blocks.allocate(2 * RUN_BLOCKS);
  expect(blocks.allocatedBytes).toBeLessThan(ALLOCATED_BYTES_MAX);
  for (let bytes = 0; bytes < 3 * GIB; bytes += 2 * RUN_BYTES) blocks.allocate(2 * RUN_BLOCKS);
});
