/** Random writes of etcd's API through its gateway, with leases and compactions. */
import assert from 'node:assert/strict';
import seedrandom from 'seedrandom';
import { type Address, addressText } from '../../../src/client/address.ts';

const KEYS = 200;
const LEASES = 5;

async function call(address: Address, path: string, body: object) {
  const url = `http://${addressText(address)}/v3/${path}`;
  const response = await fetch(url, { method: 'POST', body: JSON.stringify(body) });
  return (await response.json()) as { header?: { revision: string }; kvs?: object[] };
}

export class EtcdWriter {
  readonly #random: () => number;

  constructor(seed: number) {
    this.#random = seedrandom(`${seed}`);
  }

  /** A refusal, such as for a lease that has ended, is no failure. */
  async write(address: Address, requests: number): Promise<void> {
    const below = (limit: number): number => Math.floor(limit * this.#random());
    for (let n = 0; n < requests; n++) {
      const [name, lease, kind] = [`/${below(KEYS)}`, 1 + below(LEASES), below(20)];
      const [key, value] = [btoa(name), btoa(`${below(1e9)}`)];
      if (kind === 0) await call(address, 'lease/revoke', { ID: lease });
      else if (kind < 4) await call(address, 'lease/grant', { ID: lease, TTL: 3600 });
      else if (kind < 6)
        await call(address, 'kv/deleterange', { key, range_end: btoa(`${name}5`) });
      else {
        const { header } = await call(address, 'kv/put', {
          key,
          value,
          lease: kind < 10 ? lease : 0,
        });
        if (kind === 19) await call(address, 'kv/compaction', { revision: header?.revision });
      }
    }
  }
}

/** All keys, with their values, revisions and leases. */
export async function etcdKeysOf(address: Address): Promise<object[]> {
  const reply = await call(address, 'kv/range', { key: btoa('\0'), range_end: btoa('\0') });
  assert.ok(reply.kvs, `etcd's API lists no keys: ${JSON.stringify(reply)}`);
  return reply.kvs;
}

/** Returns how many keys there are. */
export async function demandEqualEtcd(source: Address, target: Address): Promise<number> {
  const [wanted, got] = await Promise.all([etcdKeysOf(source), etcdKeysOf(target)]);
  assert.deepEqual(got, wanted);
  return wanted.length;
}
