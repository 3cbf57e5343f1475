/**
 * Builds the image in a chroot and runs it as containers would: as process 1, as the image's user,
 * without capabilities, on a read-only root. It takes a few minutes.
 *
 *   node scripts/deploy/image.ts [--base FOLDER]     FOLDER: Debian 13, unpacked by debootstrap
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { parse, parseAllDocuments } from 'yaml';
import { buildImage, type Image } from './dockerfile.ts';
import { Network } from './network.ts';
import {
  type Defer,
  eventually,
  initOf,
  REPOSITORY,
  run,
  runTest,
  type Started,
  signalInit,
  start,
  step,
} from './processes.ts';

interface Spec {
  /** The name under which the others reach it. */
  readonly host: string;
  readonly environment: Record<string, string>;
  readonly args: readonly string[] | null;
}

interface Container extends Started {
  exec(command: readonly string[]): Promise<string>;
}

const IDS = [1, 2, 3];
const MOUNTS = `mount --bind -o ro "$0" "$0"; cp -a "$0/data" "$1"; mount --bind "$1/data" "$0/data"
  mount --bind "$2" "$0/etc/hosts"; mount -t proc proc "$0/proc"
  shift 2; exec "$@"`;

const read = (path: string): string => readFileSync(join(REPOSITORY, path), 'utf8');

function composeSpecs(): Spec[] {
  const { services } = parse(read('docker-compose.yml'), { merge: true });
  return IDS.map((id) => ({
    host: `kv${id}`,
    environment: services[`kv${id}`].environment,
    args: null,
  }));
}

function podSpecs(): Spec[] {
  const documents = parseAllDocuments(read('deploy/kubernetes/apex-kv.yaml'));
  const { metadata, spec } = documents
    .map((it) => it.toJS())
    .find((it) => it.kind === 'StatefulSet');
  return IDS.map((_, at) => {
    const ordinal = `${spec.ordinals.start + at}`;
    const fields: Record<string, string> = {
      "metadata.labels['apps.kubernetes.io/pod-index']": ordinal,
      'metadata.namespace': 'default',
    };
    const environment: Record<string, string> = {};
    for (const { name, value, valueFrom } of spec.template.spec.containers[0].env) {
      const expanded = value?.replace(/\$\((\w+)\)/g, (_: string, it: string) => environment[it]);
      environment[name] = expanded ?? fields[valueFrom.fieldRef.fieldPath];
    }
    return { host: `${metadata.name}-${ordinal}.${spec.serviceName}`, environment, args: null };
  });
}

/** Starts each container in a network namespace of its own. */
function starter(image: Image, folder: string, defer: Defer) {
  const network = new Network();
  defer(() => network.remove());
  const [uid, gid] = image.user.split(':');
  const asUser = ['chroot', image.root, 'setpriv', `--reuid=${uid}`, `--regid=${gid}`];
  asUser.push('--clear-groups', '--bounding-set=-all', '--no-new-privs');
  let count = 0;
  return (specs: Spec[], prefix = '10.0.0.'): Container[] => {
    const addresses = specs.map(() => `${prefix}${++count}`);
    const hosts = join(folder, `hosts-${count}`);
    writeFileSync(hosts, specs.map(({ host }, at) => `${addresses[at]} ${host}\n`).join(''));
    return specs.map(({ environment, args }, at) => {
      const env = { ...image.environment, ...environment };
      const net = ['nsenter', `--net=/run/netns/${network.add(addresses[at]!)}`];
      const volume = mkdtempSync(join(folder, 'volume-'));
      const unshare = ['unshare', '--mount', '--pid', '--kill-child'];
      const mounts = ['sh', '-ec', MOUNTS, image.root, volume, hosts];
      const command = [...image.entrypoint, ...(args ?? image.command)];
      const started = start([...net, ...unshare, ...mounts, ...asUser, ...command], env);
      defer(() => signalInit(started, 'SIGKILL'));
      const exec = (other: readonly string[]) =>
        run(['nsenter', '--all', `--target=${initOf(started.child)}`, ...asUser, ...other], env);
      return { ...started, exec };
    });
  };
}

async function awaitHealthy(image: Image, containers: readonly Container[]): Promise<void> {
  for (const container of containers) {
    await eventually(async () => assert.match(container.output(), /"node.starting"/));
    await eventually(() => container.exec(image.healthcheck));
    assert.match(container.output(), /"net":"native".*"disk":"native"/);
    const status = await container.exec(['cat', '/proc/1/cmdline', '/proc/1/status']);
    assert.match(status, /^(\S*\/)?kv\0.*Uid:\t10001\t/s);
  }
}

async function checkSingleNode(image: Image, [node]: Container[]): Promise<void> {
  await awaitHealthy(image, [node!]);
  assert.equal(await node!.exec(['kv', 'client', 'kv:7001', 'PUT', 'a', 'b']), 'OK\n');
  await node!.exec(['sh', '-c', 'command -v chattr && command -v lsattr']);
  assert.equal(await signalInit(node!, 'SIGTERM'), 0);
}

async function checkCluster(image: Image, nodes: Container[]): Promise<void> {
  await awaitHealthy(image, nodes);
  const roleOf = ({ output }: Container) => [...output().matchAll(/"role":"([\w-]+)"/g)].at(-1)![1];
  const leader = nodes.find((node) => roleOf(node) === 'leader')!;
  assert.equal(await signalInit(leader, 'SIGTERM'), 0);
  // Only a transfer lets another node start a term while the leader still runs.
  assert.match(leader.output(), /"node.stopping".*"role":"follower".*"node.stopped"/s);
  const others = nodes.filter((node) => node !== leader);
  await awaitHealthy(image, others);
  for (const node of others) assert.equal(await signalInit(node, 'SIGTERM'), 0);
}

const { values: flags } = parseArgs({ options: { base: { type: 'string' } } });

await runTest(['debootstrap', 'ip', 'unshare', 'npm', 'git'], async (folder, defer) => {
  const base = flags.base ?? join(folder, 'base');
  if (flags.base === undefined) {
    await step('debootstrap', () => run(['debootstrap', '--variant=minbase', 'trixie', base]));
  }
  const image = await buildImage(base, folder);
  const startAll = starter(image, folder, defer);
  const single: Spec = { host: 'kv', environment: {}, args: ['--id', '1', '--port', '7001'] };
  await step('--id 1 --port 7001', () => checkSingleNode(image, startAll([single])));
  await step('the services of the compose file', () =>
    checkCluster(image, startAll(composeSpecs())),
  );
  await step('the pods of the StatefulSet', () => checkCluster(image, startAll(podSpecs())));
  await step('the same pods with only IPv6', () =>
    checkCluster(image, startAll(podSpecs(), 'fd00::')),
  );
});
