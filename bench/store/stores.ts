/** What the benchmarks of a store without a node share. */
import { accelerateCrc32c } from '../../src/base/crc32c.ts';
import { Replica } from '../../src/core/apply/testing/fixture.ts';
import { QUOTA_BYTES_MAX } from '../../src/core/settings.ts';
import { loadAddon } from '../../src/runtime/native/load.ts';
import type { Schedule } from '../driver/rounds.ts';

export const SCHEDULE: Schedule = { rounds: 9, order: 'fixed' };

/** Like a node's store, it has regions of 64 MiB, and native checksums if the helper is built. */
export function newStore(settings: { readonly featureLevel?: number } = {}): Replica {
  const { addon } = loadAddon();
  if (addon !== null) accelerateCrc32c(addon.crc32c);
  return Replica.formed({ ...settings, quotaBytes: QUOTA_BYTES_MAX }, { regionBytes: 2 ** 26 });
}
