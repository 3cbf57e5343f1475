/** While a restore fills a node, calls end with RESTORING. Mirrors and observers outlast it. */
import { PATIENT } from '../../../clients/conformance/runner/corpus.ts';
import { type Client, hex, later } from '../../../clients/conformance/runner/driver.ts';
import { call, get, increment, until } from '../../../clients/conformance/runner/script.ts';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { addressesOf } from './operator.ts';
import type { Run } from './run.ts';

const OBSERVE = { op: 'observe', key: 'leader' };
const REFUSED = [
  get('key'),
  { ...get('key'), stale: true },
  increment('key'),
  call('SET', 'key', 'other'),
  { op: 'transaction', conditions: [], commands: [increment('key')] },
  { op: 'lock', key: 'lock' },
];

export async function restore(run: Run): Promise<void> {
  const drivers = await run.drivers();
  const node = await run.boot({ name: 'restore', size: 1 });
  try {
    await using admin = new ApexClient(addressesOf(node), PATIENT);
    const clients = await Promise.all(drivers.map((it) => it.open(addressesOf(node), PATIENT)));
    const all = (work: (client: Client) => Promise<unknown>) => Promise.all(clients.map(work));
    await run.check('a restore refuses calls, and mirrors and observers outlast it', async () => {
      await all((it) => it.must({ op: 'mirror', prefix: '' }));
      await all((it) => it.expect(OBSERVE, null));
      await admin.call(['BACKUP', 'BEGIN', 0, 'attempt', 2 ** 47]);
      const [, , token] = (await admin.callAll([
        ['BACKUP', 'FILL', 0, 'attempt'],
        ['SET', 'key', 'restored'],
        ['LEASE', 'GRANT', 'leader', 3_600_000, 'VALUE', 'old'],
      ]))!;
      const observed = later(all((it) => it.expect(OBSERVE, { token, value: hex('old') })));
      for (const refused of REFUSED) await all((it) => it.expect(refused, 'RESTORING not-applied'));
      await all((it) =>
        until('the client tries again', async () => {
          const refusals = (await it.events('call')).filter(({ code }) => code === 'RESTORING');
          return refusals.length > REFUSED.length + 1;
        }),
      );
      await admin.call(['BACKUP', 'END', 0, 'attempt']);
      await observed;
      await all((it) => it.expect(get('key'), 'restored'));
      await all((it) =>
        until('the mirror has the key', async () => {
          return (await it.must({ op: 'mirrorGet', key: 'key' })) !== null;
        }),
      );
    });
  } finally {
    await node.close();
  }
}
