import { expect, test } from 'vitest';
import { recordUnits } from '../engine/table/record.ts';
import { Slab } from '../engine/table/slab.ts';
import { QUOTA_BYTES_MAX } from '../settings.ts';
import { VALUE_BYTES_MAX } from '../types.ts';

test('the address space fits the largest quota, plus a second state loaded beside it', () => {
  // This only reserves the regions and never writes to them.
  const nothing = new Uint8Array(64);
  const slab = new Slab(() => nothing, 64 * 1024 * 1024);
  const units = recordUnits(10, VALUE_BYTES_MAX, false);
  for (let bytes = 0; bytes < 2 * QUOTA_BYTES_MAX; bytes += VALUE_BYTES_MAX) slab.allocate(units);
  expect(slab.heldBytes).toBeGreaterThan(2 * QUOTA_BYTES_MAX);
});
