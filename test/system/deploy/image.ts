/**
 * Builds the image in a chroot, and runs it with the settings of the compose file and the
 * StatefulSet. It takes a few minutes.
 *
 *   node scripts/deploy/image.ts [--base FOLDER | --kv EXECUTABLE] [PART…]
 *
 *   --base   Debian 13, unpacked by debootstrap
 *   --kv     builds nothing: the image is this executable and this machine's /usr
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { parse } from 'yaml';
import { type Container, Engine, type Spec } from './containers.ts';
import { borrowImage, buildImage, type Image, scratchImage } from './dockerfile.ts';
import { closedPodSpecs, guideLines, makeSecretFiles, PROBED_PATHS, podSpecs } from './pods.ts';
import { eventually, initOf, REPOSITORY, run, runTest, signalInit, step } from './processes.ts';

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
    await eventually(async () => assert.match(container.output(), /"node.starting"/));
    await eventually(() => container.exec(engine.image.healthcheck));
    assert.match(container.output(), /"net":"native".*"disk":"native"/);
    const init = `/proc/${initOf(container.child)}`;
    const status = await run(['cat', `${init}/cmdline`, `${init}/status`]);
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
  const roleOf = ({ output }: Container) => [...output().matchAll(/"role":"([\w-]+)"/g)].at(-1)![1];
  const leader = nodes.find((node) => roleOf(node) === 'leader')!;
  assert.equal(await signalInit(leader, 'SIGTERM'), 0);
  // Only a transfer lets another node start a term while the leader still runs.
  assert.match(leader.output(), /"node.stopping".*"role":"follower".*"node.stopped"/s);
  const others = nodes.filter((node) => node !== leader);
  await awaitHealthy(engine, others);
  for (const node of others) assert.equal(await signalInit(node, 'SIGTERM'), 0);
}

/** The compose services find each other by name. */
async function checkScratch(engine: Engine, folder: string): Promise<void> {
  const usual = engine.image;
  engine.image = await scratchImage(usual.executable, folder);
  await checkCluster(engine, composeSpecs());
  engine.image = usual;
}

async function checkDashboard(engine: Engine): Promise<void> {
  const nodes = await startHealthy(engine, composeSpecs());
  const published = SERVICES.flatMap((name, at): string[] =>
    services[name].ports.map((it: string) => it.replace(/\d+$/, `${nodes[at]!.address}:$&`)),
  );
  const browser = [process.execPath, 'test/system/deploy/compose-browser.ts'];
  await engine.onHost(...browser, `${initOf(nodes[0]!.child)}`, ...published);
  await Promise.all(nodes.slice(1).map((node) => signalInit(node, 'SIGKILL')));
}

async function checkClosedPods(engine: Engine, parent: string): Promise<void> {
  const folder = mkdtempSync(join(parent, 'secrets-'));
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
  await Promise.all(nodes.map((node) => signalInit(node, 'SIGKILL')));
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

const PARTS = new Map<string, (engine: Engine, folder: string) => Promise<void>>([
  ['single', checkSingleNode],
  ['compose', (engine) => checkCluster(engine, composeSpecs())],
  ['compose-dashboard', checkDashboard],
  ['scratch', checkScratch],
  ['pods', (engine) => checkCluster(engine, podSpecs())],
  ['pods-ipv6', (engine) => checkCluster(engine, podSpecs(), 'fd00::')],
  ['pods-closed', checkClosedPods],
]);

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: { base: { type: 'string' }, kv: { type: 'string' } },
});

async function makeImage(folder: string): Promise<Image> {
  if (flags.kv !== undefined) return await borrowImage(resolve(flags.kv), folder);
  const base = flags.base ?? join(folder, 'base');
  if (flags.base === undefined) {
    await step('debootstrap', () => run(['debootstrap', '--variant=minbase', 'trixie', base]));
  }
  return await buildImage(base, folder);
}

const builders = flags.kv === undefined ? ['debootstrap', 'npm', 'git'] : [];
await runTest(['ip', 'unshare', 'curl', ...builders], async (folder, defer) => {
  const names = positionals.length > 0 ? positionals : [...PARTS.keys()];
  const isKnown = names.every((name) => PARTS.has(name));
  assert.ok(isKnown, `the parts are: ${[...PARTS.keys()].join(', ')}`);
  const engine = new Engine(await makeImage(folder), folder, defer);
  for (const name of names) await step(name, () => PARTS.get(name)!(engine, folder));
});
