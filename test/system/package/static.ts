/**
 * Checks that a single executable needs no library of the system
 * (docs/internals/adr/0051-static-launcher.md).
 */
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../../scripts/package/run.ts';
import { addressText } from '../../../src/client/address.ts';
import { step } from '../deploy/processes.ts';
import { Cluster, type ClusterPlan } from '../harness/cluster.ts';
import { emptyRoot } from './empty-root.ts';
import {
  exerciseCluster,
  exerciseS3,
  exerciseSelfTest,
  exerciseSimulator,
  type Installation,
  kv,
  simulateInClone,
} from './exercise.ts';

export async function checkStatic(executable: string, folder: string): Promise<void> {
  // The test's name server takes port 53, and no query may leave the machine.
  const links = run('ip', ['-o', 'link', 'show', 'up']).trim().split('\n');
  assert.equal(
    links.length,
    1,
    'this needs a network with only a loopback (docs/internals/releasing.md)',
  );

  const [root, cwd] = [join(folder, 'root'), join(folder, 'data')];
  const { PATH } = process.env;
  const command = emptyRoot(executable, root, cwd);
  const inside: Installation = { command, cwd, env: { PATH }, isPacked: true };
  await step('a cluster in an empty root', () => exerciseCluster(inside));
  await step('TLS on the native helper', () => checkTls(inside));
  await step('S3', () => exerciseS3(inside));
  await step('the self-test', () => exerciseSelfTest(inside, 1));
  await step('the simulator', async () => exerciseSimulator(inside, await simulateInClone()));
  await step('names', () => checkNames(inside, root));
  for (const APEX_LIBRARIES of ['system', 'carried']) {
    const outside: Installation = {
      ...inside,
      command: [executable],
      env: { PATH, APEX_LIBRARIES },
    };
    await step(`kv lock, with the ${APEX_LIBRARIES} libraries`, () => checkLock(outside));
  }
}

async function withNodes(
  { command, cwd, env }: Installation,
  plan: Pick<ClusterPlan, 'size' | 'tls'>,
  use: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  const folder = mkdtempSync(join(cwd, 'nodes-'));
  const programs = [command, command, command];
  const cluster = await Cluster.boot({ name: 'static', folder, env, ...plan }, false, programs);
  try {
    for (const id of cluster.ids)
      assert.match(cluster.output(id), /"net":"native".*"disk":"native"/);
    await use(cluster);
  } finally {
    await cluster.close();
  }
}

const checkTls = (inside: Installation): Promise<void> =>
  withNodes(inside, { tls: 'require' }, async (cluster) => {
    const client = ['client', '--tls-ca', cluster.authority.ca, addressText(cluster.address(2))];
    assert.equal(await kv(inside, ...client, 'PUT', 'a', 'b'), 'OK');
  });

/** A container has these two files, and often no nsswitch.conf. */
async function checkNames(inside: Installation, root: string): Promise<void> {
  mkdirSync(join(root, 'etc'));
  writeFileSync(join(root, 'etc/hosts'), '127.0.0.1 in-hosts.test\n');
  writeFileSync(join(root, 'etc/resolv.conf'), 'nameserver 127.0.0.1\n');
  await using server = createSocket('udp4', (query, { port, address }) => {
    server.send(answerTo(query), port, address);
  });
  await once(server.bind(53, '127.0.0.1'), 'listening');
  await withNodes(inside, { size: 1 }, async (cluster) => {
    const put = (host: string) =>
      kv(inside, 'client', `${host}:${cluster.address(1).port}`, 'PUT', 'a', 'b');
    assert.equal(await put('in-hosts.test'), 'OK');
    assert.equal(await put('in-dns.test'), 'OK');
    await assert.rejects(put('unknown.test'));
  });
}

/** RFC 1035, section 4.1. Only the IPv4 address of in-dns.test is known. */
function answerTo(query: Buffer): Buffer {
  const end = query.indexOf(0, 12) + 5;
  const isKnown = query.includes('\x06in-dns\x04test\0') && query.readUInt16BE(end - 4) === 1;
  const head = Buffer.from(`81800001000${Number(isKnown)}00000000`, 'hex');
  const record = Buffer.from(isKnown ? 'c00c000100010000003c00047f000001' : '', 'hex');
  return Buffer.concat([query.subarray(0, 2), head, query.subarray(12, end), record]);
}

/** A user's command gets no variable and no file from the launcher, and can start `kv` again. */
const checkLock = (outside: Installation): Promise<void> =>
  withNodes(outside, { size: 1 }, async (cluster) => {
    const nodes = addressText(cluster.address(1));
    const locked = (...words: string[]) =>
      kv(outside, 'lock', '--nodes', nodes, 'a', '--', ...words);
    const names = (await locked('env')).match(/^\w+/gm)!.sort();
    assert.deepEqual(names, ['APEX_LIBRARIES', 'APEX_LOCK_NAME', 'APEX_LOCK_TOKEN', 'PATH']);
    assert.doesNotMatch(await locked('ls', '-l', '/proc/self/fd'), /memfd/);
    assert.equal(await locked(outside.command[0], 'client', nodes, 'PUT', 'b', 'c'), 'OK');
    const maps = await locked('sh', '-c', 'cat /proc/$PPID/maps');
    const { APEX_LIBRARIES } = outside.env;
    assert.equal(maps.includes('memfd:libc.so'), APEX_LIBRARIES === 'carried');
  });
