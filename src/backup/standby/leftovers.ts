/** Finds what a target holds that its source has removed. A snapshot does not tell that. */
import { latin1 } from '../../core/commands/arguments.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { recordAt } from '../../core/engine/stored-records.ts';
import { HEAD_ONLY } from '../../core/engine/table/record.ts';
import { ringOf } from '../../core/router/ring.ts';
import { DATABASES } from '../../core/types.ts';
import type { Progress } from '../../terminal/progress.ts';
import type { ClusterConnection } from '../../transfer/connection.ts';
import { keysOf } from '../../transfer/follow/scan.ts';
import type { Leftovers } from './keys.ts';

/**
 * Returns the leftovers by group of the source, and then by database. Nothing may write to the
 * target meanwhile.
 */
export async function leftoversOf(
  target: ClusterConnection,
  states: readonly StoreState[],
  progress: Progress,
): Promise<Leftovers[][]> {
  const ring = ringOf(states[0]!.settings!);
  const groupOf = (key: Uint8Array): number => ring.ownerOf(key, 0, key.length);
  const leftovers = states.map(() =>
    Array.from({ length: DATABASES }, (): Leftovers => ({ gone: [], leases: new Set() })),
  );
  let seen = 0;
  for (let database = 0; database < DATABASES; database++) {
    target.database = database;
    for await (const keys of keysOf(target, 'all')) {
      for (const key of keys) {
        const group = groupOf(key);
        const isGone = recordAt(states[group]!, database, key, HEAD_ONLY) === null;
        if (isGone) leftovers[group]![database]!.gone.push(key.slice());
      }
      seen += keys.length;
      progress.show(`looking for keys that the source has removed: ${seen} read`, 0, 0);
    }
    for await (const keys of keysOf(target, 'leases')) {
      for (const key of keys) leftovers[groupOf(key)]![database]!.leases.add(latin1(key));
    }
  }
  return leftovers;
}
