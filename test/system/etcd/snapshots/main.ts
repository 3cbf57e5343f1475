/**
 * Moves snapshot files from real etcd into three nodes and back, and compares keys, revisions and
 * leases. Then it saves a large file from every node under writes, and demands that no election happens.
 *
 *   node test/system/etcd/snapshots/main.ts [--mib N] [--etcd FOLDER]…
 *
 * Each folder has the programs of one release of etcd. If the check fails, it keeps the logs.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { gzipSync } from 'node:zlib';
import { Cluster } from '../../harness/cluster.ts';
import { LAUNCHER } from '../../harness/node-process.ts';
import { run } from '../../harness/run.ts';
import { RealEtcd, stateAt, succeed, type Write, write } from './real-etcd.ts';

const MIB = 1024 * 1024;
const TXN_KEYS = 128;
const LARGE_VALUE_BYTES = 4096;
/** When etcd 3.4 starts, it loses a lease with the highest id. */
const LEASES = [7n, 2n ** 62n + 1n, 2n ** 63n - 2n];

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const portOf = (cluster: Cluster, id = 1): number => cluster.member(id).port;
const nodesOf = (cluster: Cluster): string[] => ['--nodes', `127.0.0.1:${portOf(cluster)}`];
const kv = (cluster: Cluster, ...words: string[]) =>
  succeed(LAUNCHER, [...words, ...nodesOf(cluster)]);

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
async function moveOut(etcd: RealEtcd, cluster: Cluster, id: number): Promise<void> {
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
const revisionIn = async (etcd: RealEtcd, file: string): Promise<number> =>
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
    const { status, complaints } = await run(LAUNCHER, ['import', file, ...nodesOf(cluster)]);
    assert.equal(status, 1, complaints);
    assert.match(complaints, cause);
  }
  assert.deepEqual(await stateAt(portOf(cluster)), before);
}

async function roundTrip(etcd: RealEtcd, cluster: Cluster): Promise<void> {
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
  assert.match(await kv(cluster, 'import', file), summary);
  assert.deepEqual(await stateAt(portOf(cluster)), state);
  await moveOut(etcd, cluster, 2);
  await write(portOf(cluster), history());
  const used = await stateAt(portOf(cluster));
  assert.equal((await run(LAUNCHER, ['import', file, ...nodesOf(cluster)])).status, 1);
  assert.deepEqual(await stateAt(portOf(cluster)), used);
  await moveOut(etcd, cluster, 3);
  assert.equal((await kv(cluster, 'audit')).match(/READ SNAPSHOT/g)?.length, 3);
  console.log(
    `ok    ${etcd.programs}: ${state.keyCount} keys move in and out, and damage is refused`,
  );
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

async function saveLarge(etcd: RealEtcd, cluster: Cluster, mib: number): Promise<void> {
  await kv(cluster, 'config', 'set', 'quota', `${Math.ceil(1.25 * mib) + 64}MiB`);
  await write(portOf(cluster), bulk(mib));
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
      `ok    ${id === leader ? 'the leader' : 'a follower'} saves ${took} with no election; the slowest write took ${longestMs.toFixed(0)} ms`,
    );
  }
  const state = await stateAt(portOf(cluster), await revisionIn(etcd, file));
  await cluster.stop();
  assert.deepEqual(await etcd.serve(`${file}.etcd`, [file], stateAt), state);
  console.log(`ok    etcd restores the ${state.keyCount} keys of revision ${state.revision}`);
}

async function withCluster(
  groups: number,
  check: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'apex-kv-etcd-snapshots-'));
  const argsOf = (flags: readonly string[]) => [
    'serve',
    ...flags,
    '--wal-dir',
    folder,
    '--groups',
    `${groups}`,
  ];
  const cluster = await Cluster.boot({ name: 'etcd-snapshots', folder, argsOf }, false);
  try {
    await check(cluster);
  } catch (error) {
    console.log(`FAIL  The logs are in ${folder}.`);
    throw error;
  } finally {
    await cluster.close();
  }
  rmSync(folder, { recursive: true });
}

const { values } = parseArgs({
  options: {
    mib: { type: 'string', default: '32' },
    etcd: {
      type: 'string',
      multiple: true,
      default: ['build/kubernetes/bin', 'build/etcd-3.7/bin'],
    },
  },
});
const releases = values.etcd.map((programs) => new RealEtcd(programs));
for (const [at, etcd] of releases.entries())
  await withCluster(at + 1, (cluster) => roundTrip(etcd, cluster));
await withCluster(1, (cluster) => saveLarge(releases.at(-1)!, cluster, Number(values.mib)));
