/**
 * Builds the image in a chroot, and runs it with the settings of the compose file and the
 * StatefulSet.
 *
 * The short size builds nothing: its image is dist/kv and this machine's /usr. APEX_TEST_KV does the
 * same with another executable, in every size.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parse } from 'yaml';
import { shared, systemTest } from '../harness/fixture.ts';
import { REPOSITORY, succeed } from '../harness/programs.ts';
import { eventually } from '../harness/repeat.ts';
import { sized } from '../harness/size.ts';
import { type Container, Engine, type Spec } from './containers.ts';
import { borrowImage, buildImage, scratchImage } from './dockerfile.ts';
import { initOf, signalInit } from './namespaces.ts';
import { closedPodSpecs, guideLines, makeSecretFiles, PROBED_PATHS, podSpecs } from './pods.ts';

const read = (path: string): string => readFileSync(join(REPOSITORY, path), 'utf8');

const { services } = parse(read('docker-compose.yml'), { merge: true });
const SERVICES = ['kv1', 'kv2', 'kv3'];
const composeSpecs = (): Spec[] =>
  SERVICES.map((name) => ({
    hosts: [name],
    environment: services[name].environment,
    args: null,
    mounts: {},
  }));

async function startHealthy(engine: Engine, specs: Spec[], prefix?: string): Promise<Container[]> {
  const containers = engine.startAll(specs, prefix);
  await awaitHealthy(engine, containers);
  return containers;
}

async function awaitHealthy(engine: Engine, containers: readonly Container[]): Promise<void> {
  for (const container of containers) {
    await eventually(async () => assert.match(container.output, /"node.starting"/));
    await eventually(() => container.exec(engine.image.healthcheck));
    assert.match(container.output, /"net":"native".*"disk":"native"/);
    const init = `/proc/${initOf(container.child)}`;
    const status = ['cmdline', 'status'].map((name) => readFileSync(`${init}/${name}`)).join('');
    assert.match(status, /^(\S*\/)?kv\0.*Uid:\t10001\t.*CapEff:\t0+\n/s);
  }
}

async function checkSingleNode(engine: Engine): Promise<void> {
  const spec = {
    hosts: ['kv'],
    environment: {},
    args: ['--id', '1', '--port', '7001'],
    mounts: {},
  };
  const [node] = await startHealthy(engine, [spec]);
  assert.equal(await node!.exec(['kv', 'client', 'kv:7001', 'PUT', 'a', 'b']), 'OK\n');
  await node!.exec(['sh', '-c', 'command -v chattr && command -v lsattr']);
  assert.equal(await signalInit(node!, 'SIGTERM'), 0);
}

async function checkCluster(engine: Engine, specs: Spec[], prefix?: string): Promise<void> {
  const nodes = await startHealthy(engine, specs, prefix);
  const roleOf = ({ output }: Container) => [...output.matchAll(/"role":"([\w-]+)"/g)].at(-1)![1];
  const leader = nodes.find((node) => roleOf(node) === 'leader')!;
  assert.equal(await signalInit(leader, 'SIGTERM'), 0);
  // Only a transfer lets another node start a term while the leader still runs.
  assert.match(leader.output, /"node.stopping".*"role":"follower".*"node.stopped"/s);
  const others = nodes.filter((node) => node !== leader);
  await awaitHealthy(engine, others);
  for (const node of others) assert.equal(await signalInit(node, 'SIGTERM'), 0);
}

/** The compose services find each other by name. */
async function checkScratch(engine: Engine, folder: string): Promise<void> {
  engine.image = await scratchImage(engine.image.executable, folder);
  await checkCluster(engine, composeSpecs());
}

async function checkDashboard(engine: Engine): Promise<void> {
  const nodes = await startHealthy(engine, composeSpecs());
  const published = SERVICES.flatMap((name, at): string[] =>
    services[name].ports.map((it: string) => it.replace(/\d+$/, `${nodes[at]!.address}:$&`)),
  );
  const browser = [process.execPath, 'test/system/deploy/compose-browser.ts'];
  await engine.onHost(...browser, `${initOf(nodes[0]!.child)}`, ...published);
}

async function checkClosedPods(engine: Engine, parent: string): Promise<void> {
  const folder = join(parent, 'secrets');
  mkdirSync(folder);
  await makeSecretFiles(folder, engine.image.executable);
  const nodes = await startHealthy(engine, closedPodSpecs(folder, 5));
  const { address, exec } = nodes[0]!;
  const passwords: string[] = [];
  for (const line of guideLines(/^kubectl exec apex-kv-1 -- /)) {
    const said = await exec(line.split(/ -- | \|/)[1]!.split(' '));
    passwords.push(/^\S+$/m.exec(said)![0]);
  }
  const [app, prometheus] = passwords;
  // Each pod's name is one that a client can be redirected to.
  for (const id of [1, 2, 3]) {
    const client = ['kv', 'client', `apex-kv-${id}.apex-kv-peers.default.svc:7001`];
    const login = ['env', 'APEX_USER=app', `APEX_PASSWORD=${app}`];
    await eventually(() => exec([...login, ...client, 'PUT', 'app:a', 'b']));
  }
  await assert.rejects(exec(['kv', 'client', 'localhost:7001', 'GET', 'app:a']), /AUTH_REQUIRED/);
  const curl = (...words: string[]) => eventually(() => engine.onHost('curl', '-fsS', ...words));
  for (const path of PROBED_PATHS) await curl(`http://${address}:9001${path}`);
  const [{ scheme, tlsConfig }] = parse(read('deploy/kubernetes/closed/pod-monitor.yaml')).spec
    .podMetricsEndpoints;
  const scraped = await curl(
    ...['--cacert', join(folder, 'tls/ca.crt'), '-u', `prometheus:${prometheus}`],
    ...['--resolve', `${tlsConfig.serverName}:9001:${address}`],
    `${scheme}://${tlsConfig.serverName}:9001/metrics`,
  );
  assert.match(scraped, /^apex_tls_certificate_days_left/m);
  await shrinkPods(nodes[0]!);
}

/** Pods 4 and 5 are ready, so they have joined by their certificate. */
async function shrinkPods({ exec }: Container): Promise<void> {
  const [prefix] = guideLines(/^pod_kv\(\)/);
  const inPod = / -- (.*) "\$@"/.exec(prefix!)![1]!.split(' ');
  const counts: number[] = [];
  for (const line of guideLines(/^pod_kv member /)) {
    const said = await eventually(() => exec([...inPod, ...line.split(' ').slice(1)]));
    counts.push(said.match(/^\d\t.*\tactive\t/gm)?.length ?? 0);
  }
  assert.deepEqual(counts, [5, 3]);
}

const { APEX_TEST_KV = sized(join(REPOSITORY, 'dist/kv'), null) } = process.env;
const BUILDERS = APEX_TEST_KV === null ? ['debootstrap', 'npm', 'micromamba', 'git'] : [];

const image = shared(async (fixture) => {
  if (APEX_TEST_KV !== null) return await borrowImage(resolve(APEX_TEST_KV), fixture.folder);
  const base = join(fixture.folder, 'base');
  await fixture.step('debootstrap', () =>
    succeed(['debootstrap', '--variant=minbase', 'trixie', base]),
  );
  return await buildImage(fixture, base);
});

function imageTest(name: string, body: (engine: Engine, folder: string) => Promise<void>): void {
  const needs = ['root', 'ip', 'unshare', 'curl', ...BUILDERS];
  systemTest(name, async (fixture) => body(new Engine(fixture, await image()), fixture.folder), {
    needs,
  });
}

imageTest('single: a lone node serves, and stops at SIGTERM', checkSingleNode);
imageTest('compose: the services form a cluster, and hand over when they stop', (engine) =>
  checkCluster(engine, composeSpecs()),
);
imageTest('compose-dashboard: a browser uses it through the published ports', checkDashboard);
imageTest('scratch: the image without a base forms a cluster', checkScratch);
imageTest('pods: they form a cluster', (engine) => checkCluster(engine, podSpecs()));
imageTest('pods-ipv6: they form a cluster with only IPv6', (engine) =>
  checkCluster(engine, podSpecs(), 'fd00::'),
);
imageTest('pods-closed: five join by their certificates, and shrink to three', checkClosedPods);
