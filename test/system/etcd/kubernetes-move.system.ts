/**
 * Moves a running Kubernetes from real etcd and back, by the steps of docs/migrate/from-etcd.md.
 *
 * The store must take writes again within 5 s, and the controller manager has its default lease. Both
 * need a quiet machine. The short size only reports the time, and gives the controller manager a long lease.
 *
 * From etcd 3.6 on, it also needs etcdutl.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../harness/cluster.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { output, type Started, succeed } from '../harness/programs.ts';
import type { Site } from '../harness/site.ts';
import { SIZE, sized } from '../harness/size.ts';
import { ApiServer, type ConfigMap, MAPS, mapOf, PATIENCE_MS, versionOf } from './api-server.ts';
import { etcdctl, RealEtcd, type Side, tlsFlagsOf, urlsOf } from './sides.ts';

const PAUSE_MS_MAX = 5000;
const CREATORS = 16;
const WRITERS = 4;
/** Every event gets a lease of its own. */
const EVENT_FLAGS = ['--event-ttl=40s', '--lease-reuse-duration-seconds=0'];
const LONG_LEASE = ['--leader-elect-lease-duration=150s', '--leader-elect-renew-deadline=120s'];
const LEADER = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager';
const DEPLOYMENTS = '/apis/apps/v1/namespaces/default/deployments';
const PODS = '/api/v1/namespaces/default/pods';
const EVENTS = '/api/v1/namespaces/default/events';

const OBJECTS = sized(100, 5000, 10_000);
const IS_TIMED = SIZE !== 'short';

const secondsText = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

/** Objects that writers count up in. Each object has one writer. */
class Objects {
  writes = 0;
  /** When the latest acknowledged write was sent. */
  lastWriteAt = 0;
  readonly #server: ApiServer;
  readonly #acknowledged: ConfigMap[] = [];
  /** The objects whose latest write has failed, and may have taken effect. */
  readonly #unsure = new Set<number>();
  #isWriting = false;

  constructor(server: ApiServer) {
    this.#server = server;
  }

  async create(): Promise<void> {
    const create = async (_: unknown, first: number) => {
      for (let n = first; n < OBJECTS; n += CREATORS) {
        const map = await this.#server.ask<ConfigMap>('POST', MAPS, mapOf(`map-${n}`, 0));
        assert.ok(map, `the API server does not create map-${n}`);
        this.#acknowledged[n] = map;
      }
    };
    await Promise.all(Array.from({ length: CREATORS }, create));
  }

  /** Writes while `work` runs and a little longer, and then checks every object. */
  async during(work: () => Promise<void>): Promise<void> {
    this.#isWriting = true;
    const writers = Array.from({ length: WRITERS }, (_, first) => this.#write(first));
    try {
      await work();
      const wanted = this.writes + 50;
      await until('more writes', PATIENCE_MS, async () => this.writes >= wanted);
    } finally {
      this.#isWriting = false;
      await Promise.all(writers);
    }
    await this.#check();
  }

  /** A write names the version that it replaces. So a later write cannot hide a lost one. */
  async #write(first: number): Promise<void> {
    for (let n = first; this.#isWriting; n = n + WRITERS < OBJECTS ? n + WRITERS : first) {
      const [last, sentAt] = [this.#acknowledged[n]!, performance.now()];
      const next = { ...last, data: { count: `${Number(last.data.count) + 1}` } };
      const map = await this.#server.ask<ConfigMap>('PUT', `${MAPS}/map-${n}`, next);
      if (map === null) this.#unsure.add(n);
      else {
        this.#unsure.delete(n);
        this.#acknowledged[n] = map;
        this.lastWriteAt = Math.max(this.lastWriteAt, sentAt);
        this.writes++;
      }
      await sleep(100);
    }
  }

  async #check(): Promise<void> {
    const stored = await this.#server.list();
    for (const [n, last] of this.#acknowledged.entries()) {
      const map = stored?.get(`map-${n}`);
      assert.ok(map, `map-${n} is lost`);
      if (this.#unsure.has(n) && versionOf(map) > versionOf(last))
        assert.equal(Number(map.data.count), Number(last.data.count) + 1);
      else assert.deepEqual([map.metadata, map.data], [last.metadata, last.data]);
    }
  }
}

class Controllers {
  readonly #site: Site;
  readonly #server: ApiServer;
  #process: Started | null = null;
  #pods = 0;

  constructor(site: Site, server: ApiServer) {
    this.#site = site;
    this.#server = server;
  }

  get isRunning(): boolean {
    return this.#process?.child.exitCode === null;
  }

  start(): void {
    this.#process = this.#site.fixture.start([
      ...['kube-controller-manager', `--kubeconfig=${this.#server.kubeconfig}`, '--secure-port=0'],
      `--flex-volume-plugin-dir=${join(this.#site.cluster.folder, 'plugins')}`,
      ...(IS_TIMED ? [] : LONG_LEASE),
    ]);
  }

  /** Waits until the process has either renewed its lease or given up. */
  async untilRenewedOrEnded(): Promise<void> {
    const since = Date.now();
    await until("the controller manager's lease", PATIENCE_MS, async () => {
      const lease = await this.#server.ask<{ spec: { renewTime: string } }>('GET', LEADER);
      return !this.isRunning || Date.parse(lease?.spec.renewTime ?? '') > since;
    });
  }

  /** Scales a deployment up. Its pods appear only if the controllers' watches still work. */
  async demandWorking(): Promise<void> {
    const [labels, replicas] = [{ app: 'web' }, ++this.#pods];
    const template = {
      metadata: { labels },
      spec: { containers: [{ name: 'web', image: 'web' }] },
    };
    const deployment = {
      metadata: { name: 'web' },
      spec: { replicas, selector: { matchLabels: labels }, template },
    };
    const [method, path] = replicas === 1 ? ['POST', DEPLOYMENTS] : ['PUT', `${DEPLOYMENTS}/web`];
    assert.ok(await this.#server.ask(method, path, deployment), 'the deployment is refused');
    await until(`${replicas} pods`, PATIENCE_MS, async () => {
      assert.ok(this.isRunning, 'the controller manager has ended');
      await sleep(250);
      return (await this.#server.ask<{ items: object[] }>('GET', PODS))?.items.length === replicas;
    });
  }
}

async function createEvent(server: ApiServer, name: string): Promise<void> {
  const involvedObject = { kind: 'ConfigMap', namespace: 'default', name: 'map-0' };
  assert.ok(await server.ask('POST', EVENTS, { metadata: { name }, involvedObject }));
}

async function demandEvent(side: Side, name: string): Promise<void> {
  const fields = await etcdctl(side, 'get', `/registry/events/default/${name}`, '-w', 'json');
  assert.match(fields, /"lease":/, `the event ${name} has not moved with its lease`);
}

const untilExpired = (server: ApiServer, name: string): Promise<void> =>
  until(`the end of the event ${name}`, PATIENCE_MS, async () => {
    await sleep(500);
    return (await server.open('GET', `${EVENTS}/${name}`))?.resume().statusCode === 404;
  });

interface Plane {
  readonly site: Site;
  readonly server: ApiServer;
  readonly objects: Objects;
  readonly controllers: Controllers;
}

async function moveIn(
  { site, server, objects, controllers }: Plane,
  etcd: RealEtcd,
): Promise<void> {
  const words = ['import', `etcds://${etcd.hosts}`, ...tlsFlagsOf(etcd.files)];
  const target = {
    urls: urlsOf(site.cluster),
    files: await site.cluster.authority.user('kubernetes'),
  };
  await site.kv(['user', 'add', 'kubernetes', '--no-password', '--etcd', '--read-write', '']);
  await site.kv([...words, '--check']);
  const importer = site.start([...words, '--follow']);
  await importer.untilSaid(/caught up/);
  await site.kv([...words, '--compare']);
  await createEvent(server, 'moved-in');

  await server.kill();
  const { lastWriteAt } = objects;
  await site.kv([...words, '--cut-over']);
  const pauseMs = performance.now() - lastWriteAt;
  await etcd.kill();
  await Promise.all([
    server.start(target.urls, target.files, ...EVENT_FLAGS),
    demandEvent(target, 'moved-in'),
  ]);
  const ready = `the API server was ready after ${secondsText(performance.now() - lastWriteAt)}`;
  console.log(
    `    the cluster was open ${secondsText(pauseMs)} after the last write, and ${ready}`,
  );

  assert.equal(await importer.ended, 0, importer.output);
  await controllers.untilRenewedOrEnded();
  await controllers.demandWorking();
  await untilExpired(server, 'moved-in');
  assert.ok(controllers.isRunning, 'the controller manager has ended');
  assert.ok(!IS_TIMED || pauseMs < PAUSE_MS_MAX, 'the cut-over has taken too long');
}

async function moveBack({ site, server, controllers }: Plane): Promise<void> {
  const etcd = await RealEtcd.create(site.fixture, 'restored', 1);
  const file = join(site.cluster.folder, 'snapshot.db');
  const source = {
    urls: urlsOf(site.cluster, [1]),
    files: await site.cluster.authority.user('backup'),
  };
  const tool = /Version: 3\.[45]\./.test(await output(['etcd', '--version']))
    ? 'etcdctl'
    : 'etcdutl';
  await site.kv(['user', 'add', 'backup', '--no-password', '--backup']);
  await createEvent(server, 'moved-back');

  await server.kill();
  await etcdctl(source, 'snapshot', 'save', file);
  await site.cluster.close();
  await succeed([tool, 'snapshot', 'restore', file, ...etcd.identityOf(0)]);
  // The file's only user is the one that saved it, and a certificate with that name logs in.
  const saver = { urls: etcd.urls, files: await etcd.authority.named('backup') };
  await etcd.start(undefined, saver.files);
  await etcdctl(saver, 'user', 'add', 'root', '--no-password');
  await etcdctl(saver, 'user', 'grant-role', 'root', 'root');
  await Promise.all([
    server.start(etcd.urls, etcd.files, ...EVENT_FLAGS),
    demandEvent(etcd, 'moved-back'),
  ]);

  await controllers.untilRenewedOrEnded();
  if (!controllers.isRunning) {
    console.log(
      "    the way back has outlasted the controller manager's lease, so it starts again",
    );
    controllers.start();
  }
  await controllers.demandWorking();
  await untilExpired(server, 'moved-back');
}

async function moveKubernetes(fixture: Fixture): Promise<string> {
  const site = await fixture.site({ isClosed: true });
  const [etcd, server] = [
    await RealEtcd.create(fixture, 'source', 1),
    await ApiServer.create(site),
  ];
  const [objects, controllers] = [new Objects(server), new Controllers(site, server)];
  const plane = { site, server, objects, controllers };
  await fixture.step(`Kubernetes runs on etcd, with ${OBJECTS} objects`, async () => {
    await etcd.start();
    await server.start(etcd.urls, etcd.files, ...EVENT_FLAGS);
    await objects.create();
    controllers.start();
    await controllers.demandWorking();
  });
  await fixture.step(
    'it moves in: no object is lost, events expire, and the controllers go on',
    () => objects.during(() => moveIn(plane, etcd)),
  );
  await fixture.step('it goes back to etcd by a snapshot', () =>
    objects.during(() => moveBack(plane)),
  );
  return `${objects.writes} changes were acknowledged`;
}

systemTest('move: Kubernetes moves from etcd and back, and loses nothing', moveKubernetes, {
  needs: ['kube-apiserver', 'kube-controller-manager', 'etcd', 'etcdctl'],
});
