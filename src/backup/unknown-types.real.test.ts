import { expect, test } from 'vitest';
import type { CollectionType } from '../core/commands/collection.ts';
import { COLLECTION_TYPES } from '../core/commands/value-types.ts';
import { clientKeys } from '../core/engine/totals.ts';
import { JSON_DOCUMENT } from '../core/features/json/public.ts';
import { replicaAt } from './replica.ts';
import { nextEntry } from './restore/settling.ts';
import { LoneNode, Transcript } from './testing/backup-stage.ts';

test('a backup with a type that the build lacks is refused, and nothing is restored', async () => {
  const [source, target] = [await LoneNode.boot(), await LoneNode.boot()];
  await source.run('SET k v', 'JSON.SET document $ 1');
  const plan = await source.backUp();
  const types = COLLECTION_TYPES as (CollectionType | null)[];
  types[JSON_DOCUMENT.code] = null;
  try {
    await expect(target.restore(plan)).rejects.toThrow(/a data type that this build lacks/);
  } finally {
    types[JSON_DOCUMENT.code] = JSON_DOCUMENT;
  }
  expect(await target.run('DBSIZE')).toBe(0);
});

test('a replay refuses a logged command of a later version as the nodes did, and goes on', async () => {
  const plan = await (await LoneNode.boot()).backUp();
  const replica = await replicaAt(plan.archive, plan.groups[0]!, new Transcript());
  replica.apply(nextEntry(replica.state, ['GAUGE.SET', 'gauge', '1']));
  replica.apply(nextEntry(replica.state, ['SET', 'k', 'v']));
  expect(clientKeys(replica.state)).toBe(1);
});
