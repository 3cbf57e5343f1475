/**
 * An unchanged kube-apiserver, with a client certificate, through kills of the leader, a rolling
 * restart, and a restore to an earlier moment.
 */
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../harness/cluster.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import type { Site } from '../harness/site.ts';
import { sized } from '../harness/size.ts';
import { demand } from '../harness/verdict.ts';
import { ApiServer, type ConfigMap, MAPS, mapOf, PATIENCE_MS, versionOf } from './api-server.ts';
import { urlsOf } from './sides.ts';

const KILLS = sized(3, 8, 10);
const WRITERS = 4;

/** Writers that create objects and count up in them, and one watcher. */
class Load {
  readonly acknowledged: ConfigMap[] = [];
  readonly seen: ConfigMap[] = [];
  failures = 0;
  isWriting = true;
  #isWatching = true;
  #watch: IncomingMessage | null = null;
  readonly #server: ApiServer;

  constructor(server: ApiServer) {
    this.#server = server;
  }

  async write(writer: number): Promise<void> {
    for (let object = 0; this.isWriting; object++) {
      const name = `map-${writer}-${object}`;
      let last = await this.#change('POST', MAPS, mapOf(name, 0));
      for (let count = 1; count < 20 && last !== null; count++) {
        last = await this.#change('PUT', `${MAPS}/${name}`, {
          ...last,
          data: { count: `${count}` },
        });
      }
    }
  }

  async #change(method: string, path: string, map: ConfigMap): Promise<ConfigMap | null> {
    const reply = await this.#server.ask<ConfigMap>(method, path, map);
    if (reply === null) this.failures++;
    else this.acknowledged.push(reply);
    await sleep(50);
    return reply;
  }

  /** It resumes as an informer does, but never lists again. */
  async watch(from: number): Promise<void> {
    while (this.#isWatching) {
      const after = this.seen.length > 0 ? versionOf(this.seen.at(-1)!) : from;
      this.#watch = await this.#server.open('GET', `${MAPS}?watch=1&resourceVersion=${after}`);
      try {
        for await (const line of this.#watch === null ? [] : createInterface(this.#watch)) {
          const { type, object } = JSON.parse(line) as { type?: string; object: ConfigMap };
          if (type === 'ADDED' || type === 'MODIFIED') this.seen.push(object);
        }
      } catch {
        // The next round resumes it.
      }
      await sleep(100);
    }
  }

  endWatch(): void {
    this.#isWatching = false;
    this.#watch?.destroy();
  }

  async untilMore(): Promise<void> {
    const wanted = this.acknowledged.length + 40;
    await until('more writes', PATIENCE_MS, async () => this.acknowledged.length >= wanted);
  }

  check(stored: ReadonlyMap<string, ConfigMap>): void {
    const counts = new Map<string, number>();
    for (const [at, map] of this.seen.entries()) {
      const { name } = map.metadata;
      demand(at === 0 || versionOf(map) > versionOf(this.seen[at - 1]!), 'events are out of order');
      demand(
        Number(map.data.count) === (counts.get(name) ?? -1) + 1,
        `a change of ${name} is missing`,
      );
      counts.set(name, Number(map.data.count));
    }
    const versions = new Set(this.seen.map(versionOf));
    for (const map of this.acknowledged) {
      const { name } = map.metadata;
      demand(versions.has(versionOf(map)), `the watcher has missed a change of ${name}`);
      demand(stored.has(name) && versionOf(stored.get(name)!) >= versionOf(map), `${name} is lost`);
    }
  }
}

async function failures({ cluster }: Site, server: ApiServer): Promise<string> {
  const load = new Load(server);
  const first = await server.ask<ConfigMap>('POST', MAPS, mapOf('first', 0));
  demand(first !== null, 'the API server creates no object');
  void load.watch(versionOf(first));
  const writers = Array.from({ length: WRITERS }, (_, writer) => load.write(writer));
  try {
    for (let round = 0; round < KILLS + cluster.ids.length; round++) {
      await load.untilMore();
      const id = round < KILLS ? await cluster.untilLeader() : round - KILLS + 1;
      await cluster.end(id, round < KILLS ? 'SIGKILL' : 'SIGTERM');
      await load.untilMore();
      await cluster.bringBack(id);
    }
    load.isWriting = false;
    await Promise.all(writers);
    const last = Math.max(...load.acknowledged.map(versionOf));
    await until('the last event', PATIENCE_MS, async () =>
      load.seen.some((map) => versionOf(map) >= last),
    );
  } finally {
    load.isWriting = false;
    load.endWatch();
  }
  load.check((await server.list()) ?? new Map());
  const counts = `${load.acknowledged.length} writes, ${load.failures} failed, ${load.seen.length} events`;
  return counts;
}

/** The API server keeps running. `flags` are those of the nodes' next start. */
async function restore(site: Site, server: ApiServer, flags: string[]): Promise<void> {
  const { cluster } = site;
  const archive = join(cluster.folder, 'archive');
  const follower = site.start(['backup', 'follow', archive, '--interval', '1s']);
  const create = (name: string) =>
    until(
      `the object ${name}`,
      PATIENCE_MS,
      async () => (await server.ask('POST', MAPS, mapOf(name, 0))) !== null,
    );
  await follower.untilSaid(/snapshot/, 0, PATIENCE_MS);
  await create('before');
  const wanted = [...(await server.list())!.keys()].join();
  await sleep(1000);
  const moment = new Date().toISOString();
  await sleep(1000);
  await create('after');
  await sleep(2000);
  await follower.end('SIGTERM');

  flags.push('--await-restore');
  await Promise.all(cluster.ids.map((id) => cluster.end(id, 'SIGKILL')));
  for (const id of cluster.ids) cluster.wipe(id);
  for (const id of cluster.ids) cluster.start(id);
  await cluster.untilLeader();
  await until(
    'the restore',
    PATIENCE_MS,
    async () => (await site.attempt(['restore', archive, '--at', moment])).status === 0,
  );
  await until(
    'the list of that moment',
    PATIENCE_MS,
    async () => [...((await server.list())?.keys() ?? [])].join() === wanted,
  );
  await create('after');
}

async function serveKubernetes(fixture: Fixture): Promise<void> {
  const flags: string[] = [];
  const site = await fixture.site({ isClosed: true, flags });
  await site.kv(['user', 'add', 'kubernetes', '--no-password', '--etcd', '--read-write', '']);
  const server = await ApiServer.create(site);
  await server.start(urlsOf(site.cluster), await site.cluster.authority.user('kubernetes'));
  await fixture.step(`${KILLS} kills of the leader and a rolling restart`, () =>
    failures(site, server),
  );
  await fixture.step('it lists an earlier moment after a restore', () =>
    restore(site, server, flags),
  );
}

systemTest(
  'kubernetes: its API server loses nothing in failures, and follows a restore',
  serveKubernetes,
  { needs: ['kube-apiserver'] },
);
