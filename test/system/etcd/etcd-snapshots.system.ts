/**
 * Moves snapshot files from real etcd into three nodes and back, and compares keys, revisions and
 * leases. Then it saves a large file from every node under writes, and demands that no election happens.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import type { Cluster } from '../harness/cluster.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { REPOSITORY, run, succeed } from '../harness/programs.ts';
import { sized } from '../harness/size.ts';
import { EtcdRelease, stateAt, type Write, write } from './release.ts';

const MIB = 1024 * 1024;
/** Each folder has the programs of one release of etcd. `.ci/run ci:full` installs them. */
const RELEASES = ['build/kubernetes/bin', 'build/etcd-3.7/bin'].map((it) => join(REPOSITORY, it));
const LARGE_MIB = sized(32, 384, 1024);
const TXN_KEYS = 128;
const LARGE_VALUE_BYTES = 4096;
/** When etcd 3.4 starts, it loses a lease with the highest id. */
const LEASES = [7n, 2n ** 62n + 1n, 2n ** 63n - 2n];

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const portOf = (cluster: Cluster, id = 1): number => cluster.member(id).port;
const nodesOf = (cluster: Cluster): string[] => ['--nodes', cluster.nodes([1])];
const kv = async (cluster: Cluster, ...words: string[]): Promise<string> =>
  (await succeed([LAUNCHER, ...words, ...nodesOf(cluster)])).output;

function puts(prefix: string, valueBytes: number, lease = 0n): Write {
  const success = Array.from({ length: TXN_KEYS }, (_, n) => ({
    requestPut: { key: bytes(`${prefix}/${n}`), value: randomBytes(valueBytes), lease },
  }));
  return ['Txn', { success }];
}

const deletion = (prefix: string): Write => [
  'DeleteRange',
  { key: bytes(`${prefix}/`), rangeEnd: bytes(`${prefix}0`) },
];

/** It overwrites, deletes and creates again, and its last revision only deletes. */
function* history(): Generator<Write> {
  for (let n = 0; n < 40; n++) {
    yield puts(`/${n % 29}`, 100 * n, [0n, ...LEASES][n % 3]!);
    if (n % 5 === 4) yield deletion(`/${n - 3}`);
  }
  yield ['Put', { key: bytes('\0\xff'), value: randomBytes(MIB) }];
  yield ['Put', { key: bytes('empty') }];
  yield deletion('/20');
}

function* bulk(mib: number): Generator<Write> {
  for (let n = 0; n * TXN_KEYS * LARGE_VALUE_BYTES < mib * MIB; n++)
    yield puts(`/${n}`, LARGE_VALUE_BYTES);
}

/** Saves at a node, and has real etcd check and restore the file. */
async function moveOut(etcd: EtcdRelease, cluster: Cluster, id: number): Promise<void> {
  const file = join(cluster.folder, `out-${id}.db`);
  await etcd.etcdctl(portOf(cluster, id), ['snapshot', 'save', file]);
  const state = await stateAt(portOf(cluster));
  assert.equal(await revisionIn(etcd, file), state.revision);
  await etcd.serve(`${file}.etcd`, [file], async (port) => {
    assert.deepEqual(await stateAt(port), state);
    // etcd must also be able to split and to merge the file's pages.
    await write(port, [
      ['DeleteRange', { key: bytes('/'), rangeEnd: bytes('/8') }],
      puts('/later', 10),
    ]);
    const later = await stateAt(port);
    await write(port, [['Compact', { revision: later.revision, physical: true }]]);
    assert.deepEqual(await stateAt(port), later);
    await etcd.etcdctl(port, ['snapshot', 'save', file]);
    assert.equal(await revisionIn(etcd, file), later.revision);
  });
}

/** The status also checks every page. It shows 0 for a store that was never written. */
const revisionIn = async (etcd: EtcdRelease, file: string): Promise<number> =>
  Number(/"revision":(\d+)/.exec(await etcd.snapshot(['status', file, '-w', 'json']))![1]) || 1;

async function refuseDamage(cluster: Cluster, whole: Buffer): Promise<void> {
  const [file, middle] = [join(cluster.folder, 'bad.db'), whole.length >> 1];
  const before = await stateAt(portOf(cluster));
  for (const [content, cause] of [
    [whole.subarray(0, middle), /is cut/],
    [whole.subarray(0, -32), /does not end with its SHA-256/],
    [whole.with(middle, whole[middle]! ^ 1), /is damaged/],
  ] as const) {
    writeFileSync(file, content);
    const { status, stderr } = await run([LAUNCHER, 'import', file, ...nodesOf(cluster)]);
    assert.equal(status, 1, stderr);
    assert.match(stderr, cause);
  }
  assert.deepEqual(await stateAt(portOf(cluster)), before);
}

async function roundTrip(etcd: EtcdRelease, cluster: Cluster): Promise<void> {
  const [file, directory] = [join(cluster.folder, 'in.db'), join(cluster.folder, 'source')];
  const state = await etcd.serve(directory, null, async (port) => {
    const grants = LEASES.map((id, n): Write => ['LeaseGrant', { id, ttl: 3600 + n }]);
    await write(port, [...grants, ...history(), ['Compact', { revision: 25, physical: true }]]);
    await etcd.etcdctl(port, ['snapshot', 'save', file]);
    return await stateAt(port);
  });
  await moveOut(etcd, cluster, 1);
  await refuseDamage(cluster, readFileSync(file));
  writeFileSync(`${file}.gz`, gzipSync(readFileSync(file), { level: 0 }));
  const summary = new RegExp(` keys and 3 leases of etcd, at revision ${state.revision}\n`);
  assert.match(await kv(cluster, 'import', `${file}.gz`, '--dry-run'), summary);
  assert.match(
    await kv(
      cluster,
      'import',
      join(directory, 'member/snap/db'),
      '--dry-run',
      '--skip-hash-check',
    ),
    summary,
  );
  assert.match(await kv(cluster, 'import', file, '--keep-revision'), summary);
  assert.deepEqual(await stateAt(portOf(cluster)), state);
  await moveOut(etcd, cluster, 2);
  await write(portOf(cluster), history());
  const used = await stateAt(portOf(cluster));
  assert.equal((await run([LAUNCHER, 'import', file, ...nodesOf(cluster)])).status, 1);
  assert.deepEqual(await stateAt(portOf(cluster)), used);
  await moveOut(etcd, cluster, 3);
  assert.equal((await kv(cluster, 'audit')).match(/READ SNAPSHOT/g)?.length, 3);
}

/** Writes until `work` ends. Returns the longest time of a write in milliseconds. */
async function writeDuring(port: number, work: Promise<unknown>): Promise<number> {
  const ended = work.then(
    () => true,
    () => true,
  );
  let longestMs = 0;
  for (let n = 0; !(await Promise.race([ended, sleep(20, false)])); n++) {
    const since = performance.now();
    await write(port, [['Put', { key: bytes(`/${n}/0`), value: bytes('changed') }]]);
    longestMs = Math.max(longestMs, performance.now() - since);
  }
  await work;
  return longestMs;
}

async function saveLarge(etcd: EtcdRelease, cluster: Cluster): Promise<void> {
  await kv(cluster, 'config', 'set', 'quota', `${Math.ceil(1.25 * LARGE_MIB) + 64}MiB`);
  await write(portOf(cluster), bulk(LARGE_MIB));
  const file = join(cluster.folder, 'large.db');
  const termsNow = () =>
    Promise.all(cluster.ids.map(async (id) => (await cluster.health(id))!.groups[0]!.term));
  const leader = await cluster.untilLeader();
  const terms = await termsNow();
  for (const id of cluster.ids) {
    rmSync(file, { force: true });
    const [port, since] = [portOf(cluster, id), performance.now()];
    const longestMs = await writeDuring(port, etcd.etcdctl(port, ['snapshot', 'save', file]));
    const took = `${(statSync(file).size / MIB).toFixed(0)} MiB in ${((performance.now() - since) / 1000).toFixed(1)} s`;
    assert.deepEqual(await termsNow(), terms, 'the save has caused an election');
    console.log(
      `  ${id === leader ? 'the leader' : 'a follower'} saves ${took} with no election; the slowest write took ${longestMs.toFixed(0)} ms`,
    );
  }
  const state = await stateAt(portOf(cluster), await revisionIn(etcd, file));
  await cluster.stop();
  assert.deepEqual(await etcd.serve(`${file}.etcd`, [file], stateAt), state);
  console.log(`  etcd restores the ${state.keyCount} keys of revision ${state.revision}`);
}

for (const [at, programs] of RELEASES.entries()) {
  const body = async (fixture: Fixture): Promise<void> => {
    const cluster = await fixture.cluster({ flags: ['--groups', `${at + 1}`] });
    await roundTrip(new EtcdRelease(fixture, programs), cluster);
  };
  const name = `round-trip: files of the ${at === 0 ? 'oldest' : 'newest'} etcd move in and out, and damage is refused`;
  systemTest(name, body, { needs: [join(programs, 'etcd')] });
}

systemTest(
  'large: saving under writes causes no election, and etcd restores the file',
  async (fixture) => saveLarge(new EtcdRelease(fixture, RELEASES.at(-1)!), await fixture.cluster()),
  { needs: [join(RELEASES.at(-1)!, 'etcd')] },
);
