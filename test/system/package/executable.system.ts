/**
 * Checks that a single executable needs no library of the system
 * (docs/internals/adr/0019-packages.md).
 *
 * - APEX_TEST_KV names the executable. The default is dist/kv.
 * - APEX_TEST_EMULATOR names a program that runs it, such as qemu. Then only one test runs.
 */
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Cluster } from '../harness/cluster.ts';
import { type ClusterOptions, type Fixture, systemTest } from '../harness/fixture.ts';
import { demandOwnNetwork, enterOwnNetwork } from '../harness/own-network.ts';
import { emptyRoot } from './empty-root.ts';
import {
  exerciseCluster,
  exerciseS3,
  exerciseSelfTest,
  exerciseSimulator,
  exerciseTestServer,
  type Installation,
  kv,
} from './exercise.ts';

const { PATH, APEX_TEST_KV = 'dist/kv', APEX_TEST_EMULATOR } = process.env;
const EXECUTABLE = resolve(APEX_TEST_KV);

type Body = (installation: Installation, fixture: Fixture) => Promise<void>;

const rootOf = ({ folder }: Fixture): string => join(folder, 'root');

function inEmptyRoot(name: string, body: Body): void {
  const inside = (fixture: Fixture): Promise<void> => {
    const cwd = join(fixture.folder, 'data');
    const command = emptyRoot(EXECUTABLE, rootOf(fixture), cwd);
    return body({ command, cwd, env: { PATH }, isPacked: true }, fixture);
  };
  systemTest(name, inside, { needs: ['root', 'unshare'] });
}

async function boot(
  fixture: Fixture,
  { command, cwd, env }: Installation,
  options: ClusterOptions,
): Promise<Cluster> {
  const programs = [command, command, command];
  const cluster = await fixture.cluster({ folder: join(cwd, 'nodes'), env, programs, ...options });
  for (const id of cluster.ids) assert.match(cluster.output(id), /"net":"native".*"disk":"native"/);
  return cluster;
}

const checkTls: Body = async (inside, fixture) => {
  const cluster = await boot(fixture, inside, { tls: 'require' });
  const client = ['client', '--tls-ca', cluster.authority.ca, cluster.nodes([2])];
  assert.equal(await kv(inside, ...client, 'PUT', 'a', 'b'), 'OK');
};

/** A container has these two files, and often no nsswitch.conf. */
async function checkNames(inside: Installation, fixture: Fixture): Promise<void> {
  // The test's name server takes port 53, and no query may leave the machine.
  demandOwnNetwork();
  const root = rootOf(fixture);
  mkdirSync(join(root, 'etc'));
  writeFileSync(join(root, 'etc/hosts'), '127.0.0.1 in-hosts.test\n');
  writeFileSync(join(root, 'etc/resolv.conf'), 'nameserver 127.0.0.1\n');
  await using server = createSocket('udp4', (query, { port, address }) => {
    server.send(answerTo(query), port, address);
  });
  await once(server.bind(53, '127.0.0.1'), 'listening');
  const cluster = await boot(fixture, inside, { size: 1 });
  const put = (host: string) =>
    kv(inside, 'client', `${host}:${cluster.address(1).port}`, 'PUT', 'a', 'b');
  assert.equal(await put('in-hosts.test'), 'OK');
  assert.equal(await put('in-dns.test'), 'OK');
  await assert.rejects(put('unknown.test'));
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
async function checkLock(fixture: Fixture, APEX_LIBRARIES: string): Promise<void> {
  const env = { PATH, APEX_LIBRARIES };
  const outside: Installation = { command: [EXECUTABLE], cwd: fixture.folder, env, isPacked: true };
  const nodes = (await boot(fixture, outside, { size: 1 })).nodes();
  const locked = (...words: string[]) => kv(outside, 'lock', '--nodes', nodes, 'a', '--', ...words);
  const names = (await locked('env')).match(/^\w+/gm)!.sort();
  assert.match(
    names.join(' '),
    /^APEX_LIBRARIES APEX_LOCK_NAME APEX_LOCK_RUN_[0-9a-f]{16} APEX_LOCK_TOKEN PATH$/,
  );
  assert.doesNotMatch(await locked('ls', '-l', '/proc/self/fd'), /memfd/);
  assert.equal(await locked(EXECUTABLE, 'client', nodes, 'PUT', 'b', 'c'), 'OK');
  const maps = await locked('sh', '-c', 'cat /proc/$PPID/maps');
  assert.equal(maps.includes('memfd:libc.so'), APEX_LIBRARIES === 'carried');
}

/** It leaves out the simulator, which is too slow under an emulator. */
async function checkOnThisSystem(fixture: Fixture): Promise<void> {
  const command = APEX_TEST_EMULATOR
    ? ([APEX_TEST_EMULATOR, EXECUTABLE] as const)
    : ([EXECUTABLE] as const);
  const installation = { command, cwd: fixture.folder, env: { PATH }, isPacked: true };
  await exerciseCluster(fixture, installation);
  await exerciseS3(installation);
  await exerciseTestServer(installation);
}

await enterOwnNetwork();
systemTest('system: a cluster, S3 and the test server work on this system', checkOnThisSystem);
if (!APEX_TEST_EMULATOR) {
  inEmptyRoot('cluster: three nodes serve in an empty root', (it, fixture) =>
    exerciseCluster(fixture, it),
  );
  inEmptyRoot('tls: it works on the native helper', checkTls);
  inEmptyRoot('s3: a request is signed, sent and parsed', exerciseS3);
  inEmptyRoot('self-test: it passes', (it) => exerciseSelfTest(it, 1));
  inEmptyRoot('simulator: it runs as in a clone, and finds a mutant', exerciseSimulator);
  inEmptyRoot('names: /etc/hosts and a name server resolve them', checkNames);
  for (const libraries of ['system', 'carried']) {
    systemTest(`lock: its command gets nothing of the ${libraries} libraries`, (fixture) =>
      checkLock(fixture, libraries),
    );
  }
}
