import { expect, test } from 'vitest';
import { concatBytes } from '../../../base/bytes.ts';
import { Replica } from '../../apply/testing/fixture.ts';
import { cellOf, LEASE_ROW, type Listing, sortedBy, VERSION_ROW } from '../../etcd/file/listing.ts';
import { KIND } from '../../etcd/requests.ts';
import { type Call, call, encode, put, remove } from '../../etcd/testing/calls.ts';
import { OPERATION } from '../../types.ts';
import { hasHistoryWork } from './compaction.ts';
import { FrozenKeys, OVERTAKEN } from './frozen.ts';
import { beginRestore } from './restore.ts';
import { etcdSpace } from './share.ts';

/** The keys a and b have the leases 1 and 2. The listing has paused after the first lease. */
function begin(keptBytesMax?: number) {
  const replica = Replica.formed({ featureLevel: 5 }, { group: 0 });
  const space = etcdSpace(replica.state);
  const write = (...calls: Call[]) =>
    replica.run(
      calls.map(({ kind, fields }) => ({
        operation: OPERATION.ETCD,
        value: concatBytes([Uint8Array.of(kind), encode(fields)]),
      })),
    );
  const replaceAll = (): void => {
    write(remove('\0', '\0'), put('later'));
    write(call(KIND.COMPACT, [1, space.revision]));
    while (hasHistoryWork(space)) write();
  };
  write(...[1, 2].map((id) => call(KIND.LEASE_GRANT, [1, 600], [2, id])));
  write(put('a', 'one', [3, 1]), put('b', 'two', [3, 2]), put('c'), remove('c'));
  const keys = new FrozenKeys(space, keptBytesMax);
  const steps = keys.list();
  space.budget.limit = 0;
  expect(steps.next().done).toBe(false);
  space.budget.limit = Number.POSITIVE_INFINITY;
  const fetch = ({ versions }: Listing) => {
    const addressOf = (row: number) =>
      [VERSION_ROW.REVISION, VERSION_ROW.POSITION].map((column) => cellOf(versions, row, column));
    return keys.fetch([...sortedBy(versions, [VERSION_ROW.MOD])].flatMap(addressOf)).next().value;
  };
  return { space, keys, write, replaceAll, fetch, finish: () => steps.next().value as Listing };
}

test('a key keeps its lease if that ends during the listing', () => {
  const { write, finish } = begin();
  write(call(KIND.LEASE_REVOKE, [1, 2]));
  const { revision, versions, leases } = finish();
  expect([revision, versions.count, cellOf(leases, leases.count - 1, LEASE_ROW.LOW)]).toEqual([
    5, 3, 2,
  ]);
});

test('a listing starts again if a compaction passes it', () => {
  const { replaceAll, finish } = begin();
  replaceAll();
  expect(finish()).toMatchObject({ revision: 7, versions: { count: 1 } });
});

test('swept versions are kept up to the limit, and beyond it the read fails', () => {
  const undisturbed = begin();
  const values = undisturbed.fetch(undisturbed.finish());
  expect(values).toBeInstanceOf(Uint8Array);
  for (const [limit, outcome] of [
    [1000, values],
    [300, OVERTAKEN],
  ] as const) {
    const { space, keys, replaceAll, finish, fetch } = begin(limit);
    const listing = finish();
    replaceAll();
    expect(fetch(listing)).toEqual(outcome);
    keys.release();
    expect(space.frozen).toEqual([]);
  }
});

test('a restore ends the read', () => {
  const { space, finish, fetch } = begin();
  const listing = finish();
  beginRestore(space, 0);
  expect(fetch(listing)).toBe(OVERTAKEN);
});
