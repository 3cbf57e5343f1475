/**
 * Exactly once, end to end. Clients with default settings add to counters at real nodes while the
 * leader is killed every 3 s. Each counter must end at the number of increments that were asked for.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../../clients/conformance/runner/driver.ts';
import { get, increment, times } from '../../../clients/conformance/runner/script.ts';
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { KILL_SECONDS, startDrivers, withEach } from './drivers.ts';
import { addressesOf } from './operator.ts';

const KILL_EVERY_MS = 3000;
/** Each client has two callers: one waits for every call, and one pipelines. */
const DEPTHS = [1, 32];

export async function counters(fixture: Fixture): Promise<void> {
  const cluster = await fixture.cluster();
  const addresses = addressesOf(cluster);
  const drivers = await startDrivers(fixture);
  const clients = await Promise.all(drivers.map((driver) => driver.open(addresses, {})));
  const over = new AbortController();
  const counts = clients.map((client, at) => count(client, `counter ${at}`, over.signal));
  const kills = await killLeaders(cluster).finally(() => over.abort());
  await withEach(drivers, async ({ name }, at) => {
    const client = clients[at]!;
    const { asked, errors } = await counts[at]!;
    const sum = await client.must(get(`counter ${at}`));
    const resent = (await client.events('call')).filter(({ attempts }) => attempts! > 1).length;
    const story = `${asked} increments, ${resent} sent again, ${kills} leaders killed`;
    console.log(`  ${name}: ${story}, the counter is ${sum}`);
    assert.deepEqual({ sum, errors }, { sum: `${asked}`, errors: [] });
  });
}

/** Adds to the key until `over`. It pauses for `restMs` between calls. */
export async function count(client: Client, key: string, over: AbortSignal, restMs = 0) {
  let asked = 0;
  const errors = new Set<string>();
  const caller = async (depth: number) => {
    while (!over.aborted) {
      asked += depth;
      const answers = await client.pipeline(times(depth, () => increment(key)));
      for (const answer of answers) if (!/^\d+$/.test(`${answer}`)) errors.add(`${answer}`);
      if (restMs > 0) await sleep(restMs);
    }
  };
  await Promise.all(DEPTHS.map((depth) => caller(depth).catch((error) => errors.add(`${error}`))));
  return { asked, errors: [...errors] };
}

export async function killLeaders(cluster: Cluster): Promise<number> {
  const began = performance.now();
  const kills = Math.ceil((KILL_SECONDS * 1000) / KILL_EVERY_MS);
  for (let kill = 1; kill <= kills; kill++) {
    await sleep(Math.max(0, began + kill * KILL_EVERY_MS - performance.now()));
    const leader = await cluster.untilLeader();
    await cluster.end(leader, 'SIGKILL');
    await cluster.bringBack(leader);
  }
  return kills;
}
