/** While a restore fills a node, calls end with RESTORING. Mirrors and observers outlast it. */
import assert from 'node:assert/strict';
import { PATIENT } from '../../../clients/conformance/runner/corpus.ts';
import { type Client, hex, later } from '../../../clients/conformance/runner/driver.ts';
import { call, get, increment, until } from '../../../clients/conformance/runner/script.ts';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import type { Fixture } from '../harness/fixture.ts';
import { startDrivers } from './drivers.ts';
import { addressesOf } from './operator.ts';

const OBSERVE = { op: 'observe', key: 'leader' };
const REFUSED = [
  get('key'),
  { ...get('key'), stale: true },
  increment('key'),
  call('SET', 'key', 'other'),
  { op: 'transaction', conditions: [], commands: [increment('key')] },
  { op: 'lock', key: 'lock' },
];

export async function restore(fixture: Fixture): Promise<void> {
  const drivers = await startDrivers(fixture);
  const node = await fixture.cluster({ size: 1 });
  await using admin = new ApexClient(addressesOf(node), PATIENT);
  const clients = await Promise.all(drivers.map((it) => it.open(addressesOf(node), PATIENT)));
  const all = (work: (client: Client) => Promise<unknown>) => Promise.all(clients.map(work));
  await all((it) => it.must({ op: 'mirror', prefix: '' }));
  await all((it) => it.expect(OBSERVE, null));
  await admin.call(['BACKUP', 'BEGIN', 0, 'attempt', 2 ** 47]);
  await admin.callAll([
    ['BACKUP', 'FILL', 0, 'attempt'],
    ['SET', 'key', 'restored'],
  ]);
  const observed = later(Promise.all(clients.map((it) => it.must(OBSERVE))));
  for (const refused of REFUSED) await all((it) => it.expect(refused, 'RESTORING not-applied'));
  await admin.call(['BACKUP', 'END', 0, 'attempt']);
  await using lock = await admin.lock('leader', {
    ttlMs: 10 * PATIENT.timeoutMs,
    value: 'new',
  });
  assert(lock.token > 2 ** 47, 'the token is below the restored revision');
  for (const seen of await observed) {
    assert.deepEqual(seen, { token: lock.token, value: hex('new') });
  }
  await all((it) => it.expect(get('key'), 'restored'));
  await all((it) =>
    until('the mirror has the key', async () => {
      return (await it.must({ op: 'mirrorGet', key: 'key' })) !== null;
    }),
  );
}
