/**
 * Follows docs/operate/security.md under load, from a release without TLS to TLS under a second
 * authority. APEX_NET chooses the net.
 */
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { TestAuthority } from '../../../src/runtime/testing/certificates.ts';
import { exposition } from '../../../src/runtime/testing/exposition.ts';
import type { TlsMode } from '../../../src/runtime/tls/node-tls.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { CURRENT, readLog } from '../harness/node-process.ts';
import { demand } from '../harness/verdict.ts';
import { LATEST, unpackRelease } from '../integration/released.ts';

const WITHIN_MS = 120_000;
const PACE_MS = 20;
const SUSPECTS = 'apex_gossip_members{state="suspect"}';
const LOOK_EVERY_MS = 300;

systemTest('switch: a released cluster turns TLS on and changes its authority', async (fixture) => {
  const released = await unpackRelease(LATEST, fixture.folder);
  const cluster = await fixture.cluster({ tls: 'off', programs: [released, released, released] });
  const addresses = cluster.ids.map((id) => cluster.address(id));
  const stopPlain = count(fixture, new ApexClient(addresses, { timeoutMs: WITHIN_MS }), 'plain');
  await restartEach(cluster, 'allow');
  await untilPeersEncrypted(cluster);
  const stopWatching = watchGossip(fixture, cluster);
  const options = { timeoutMs: WITHIN_MS, tls: { caFile: cluster.authority.ca } };
  const stopSecure = count(fixture, new ApexClient(addresses, options), 'secure');
  const plain = await stopPlain();
  await restartEach(cluster, 'require');
  await changeAuthority(cluster);
  const secure = await stopSecure();
  await stopWatching();
  const refusals = cluster.ids
    .flatMap((id) => readLog(cluster.logFile(id)))
    .filter(({ event }) => event === 'tls.refused');
  demand(refusals.length === 0, `a node refused something: ${refusals[0]?.msg}`);
  return `${plain} plain and ${secure} encrypted increments are exact; nothing was refused`;
});

async function restartEach(cluster: Cluster, tls: TlsMode): Promise<void> {
  for (const id of cluster.ids) {
    await cluster.end(id, 'SIGTERM');
    Object.assign(cluster.member(id), { program: CURRENT, tls });
    await cluster.bringBack(id);
    await untilAllGossip(cluster);
  }
}

async function changeAuthority(cluster: Cluster): Promise<void> {
  const { ca } = cluster.authority;
  const next = await TestAuthority.create(join(cluster.folder, 'next'));
  const untilReloads = (wanted: number) =>
    untilAll(cluster, `${wanted} reloads`, (value) => value('apex_tls_reloads_total') >= wanted);
  writeFileSync(ca, `${readFileSync(ca)}${readFileSync(next.ca)}`);
  await untilReloads(1);
  for (const id of cluster.ids) {
    const { cert, key } = await next.node(id);
    copyFileSync(cert, join(cluster.folder, 'tls', `node-${id}.crt`));
    copyFileSync(key, join(cluster.folder, 'tls', `node-${id}.key`));
    cluster.signal(id, 'SIGHUP');
  }
  await untilReloads(2);
  copyFileSync(next.ca, ca);
  await untilReloads(3);
  await untilPeersEncrypted(cluster);
  await untilAllGossip(cluster);
}

type Reading = (series: string) => number;

async function scrape(cluster: Cluster, id: number): Promise<Reading> {
  const { samples } = exposition((await cluster.get(id, '/metrics')) ?? '');
  return (series) => samples.get(series) ?? Number.NaN;
}

function untilAll(cluster: Cluster, what: string, isGood: (value: Reading, id: number) => boolean) {
  return until(what, WITHIN_MS, async () => {
    await sleep(LOOK_EVERY_MS);
    const all = await Promise.all(cluster.ids.map((id) => scrape(cluster, id)));
    return all.every((value, at) => isGood(value, at + 1));
  });
}

const untilPeersEncrypted = (cluster: Cluster): Promise<void> =>
  untilAll(
    cluster,
    'TLS between all peers',
    (value) =>
      value('apex_tls_connections{kind="peer",encrypted="true"}') === 8 &&
      value('apex_tls_connections{kind="peer",encrypted="false"}') === 0,
  );

/**
 * Every node has had one more probe of each peer answered, and suspects none. A released node that
 * stops may lose its goodbye, and is then rightly suspected until it is back.
 */
async function untilAllGossip(cluster: Cluster): Promise<void> {
  const before = await Promise.all(cluster.ids.map((id) => scrape(cluster, id)));
  await untilAll(cluster, 'gossip between all nodes', (value, id) =>
    cluster.others(id).every((peer) => {
      const trips = `apex_peer_rtt_seconds_count{peer="${peer}"}`;
      return value(trips) > (before[id - 1]!(trips) || 0) && value(SUSPECTS) === 0;
    }),
  );
}

const watchGossip = (fixture: Fixture, cluster: Cluster) =>
  fixture.repeat(async () => {
    for (const id of cluster.ids) {
      const suspects = (await scrape(cluster, id))(SUSPECTS);
      demand(!(suspects > 0), `node ${id} suspects a peer at ${new Date().toISOString()}`);
    }
  }, LOOK_EVERY_MS);

function count(fixture: Fixture, client: ApexClient, key: string): () => Promise<number> {
  let calls = 0;
  const stop = fixture.repeat(async () => {
    const value = Number(await client.increment(key));
    demand(value === ++calls, `increment ${calls} of ${key} gave ${value}`);
  }, PACE_MS);
  return async () => {
    await stop().finally(() => client.close());
    return calls;
  };
}
