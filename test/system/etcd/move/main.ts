/**
 * Moves a real etcd of three members, with TLS and logins, into a closed cluster of three groups.
 * It also makes plain copies, and loses the source. etcdctl judges whether both sides are equal.
 *
 *   node test/system/etcd/move/main.ts [--etcd FOLDER]
 *
 * It uses the etcd and etcdctl in FOLDER, by default those on the PATH. Any version from 3.4 on will do.
 */
import assert from 'node:assert/strict';
import { existsSync, rmSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { EXIT } from '../../../../src/base/exit.ts';
import { addressText } from '../../../../src/client/address.ts';
import { eventually, run, type Started, step } from '../../deploy/processes.ts';
import { asAdmin } from '../../harness/closed-cluster.ts';
import { Cluster, until } from '../../harness/cluster.ts';
import { LAUNCHER } from '../../harness/node-process.ts';
import { PATIENCE_MS } from '../../harness/redis-server.ts';
import { type Lab, withLab } from '../lab.ts';
import { contentsOf, etcdctl, RealEtcd, type Side, tlsFlagsOf, untilSaid } from './sides.ts';
import { KEYS, Writer } from './writer.ts';

const PASSWORD = 'p@ss/word';
/** It is granted first, and never renewed. */
const OLD_LEASE = 5n;
const GRACE_SECONDS = 10;
const USERS = [
  `user add root:${PASSWORD}`,
  'role add root',
  'user grant-role root root',
  `user add mover:${PASSWORD}`,
  'role add reader',
  // The two spaces enclose the empty prefix.
  'role grant-permission reader read  --prefix',
  'user grant-role mover reader',
  `user add app:${PASSWORD}`,
  'role add app',
  'role grant-permission app read /k/ --prefix',
  'user grant-role app app',
  'auth enable',
];

interface Move {
  readonly lab: Lab;
  readonly etcd: RealEtcd;
  /** It is connected to etcd's last member. The importer begins with the first. */
  readonly writer: Writer;
  readonly target: Side;
  /** Starts `kv import` with these flags. */
  readonly start: (...flags: string[]) => Started;
}

async function ends({ ended, output }: Started, status: number, wanted: RegExp): Promise<void> {
  assert.equal(await ended, status, output());
  assert.match(output(), wanted);
  assert.ok(!output().includes(PASSWORD), 'the output shows the password');
}

const demandEqual = async ({ etcd, target }: Move): Promise<void> =>
  assert.deepEqual(await contentsOf(target), await contentsOf(etcd));

/** After `open`, a lease has at least the time that it has in etcd, and at most the grace on top. */
async function keepsTime({ etcd, target }: Move, open: () => Promise<void>): Promise<void> {
  const leftAt = async (side: Side): Promise<number> =>
    JSON.parse(await etcdctl(side, 'lease', 'timetolive', `${OLD_LEASE}`, '-w', 'json')).ttl;
  const before = await leftAt(etcd);
  await open();
  const [held, after] = [await leftAt(target), await leftAt(etcd)];
  const isKept = held >= after - 1 && held <= before + GRACE_SECONDS;
  assert.ok(isKept, `the lease has ${held} s, and in etcd it went from ${before} to ${after} s`);
}

async function check({ lab, etcd, writer, start }: Move): Promise<void> {
  const key = Buffer.from('/huge');
  await writer.call('Put', { key, value: Buffer.alloc(8_000_000) });
  await ends(start('--check'), EXIT.ERROR, /refused +\/huge: it is too large/);
  await writer.call('DeleteRange', { key });
  await ends(
    start('--check'),
    EXIT.OK,
    new RegExp(`keys +${KEYS + 2},.*etcd-max-request.*all keys can move`, 's'),
  );
  const as = (login: string, files = etcd.files) =>
    lab.startKv(['import', `etcds://${login}${etcd.hosts}`, ...tlsFlagsOf(files), '--follow']);
  await ends(as('mover:wrong@'), EXIT.NOT_AUTHORISED, /authentication failed/);
  await ends(as(`app:${encodeURIComponent(PASSWORD)}@`), EXIT.NOT_AUTHORISED, /may read all keys/);
  await ends(as('', { ...etcd.files, ca: lab.cluster.authority.ca }), EXIT.UNAVAILABLE, /--cacert/);
  await ends(lab.startKv(['import', `etcd://${etcd.hosts}`]), EXIT.UNAVAILABLE, /needs etcds:/);
  await asAdmin(lab.cluster, 1, ['DEL', 'still-open'], /^0$/);
}

/** The first importer is killed in its copy. The second is paused in its own, while etcd compacts. */
async function copy({ lab, writer, target, start }: Move): Promise<Started> {
  const reader = new Writer(lab.cluster.member(1).port, target.files!);
  const interrupted = async (signal: NodeJS.Signals): Promise<Started> => {
    const [before, importer] = [await reader.count(), start('--follow')];
    await until('a part of the copy', PATIENCE_MS, async () => (await reader.count()) > before);
    importer.child.kill(signal);
    await writer.changeAndCompact();
    assert.ok((await reader.count()) < 0.9 * KEYS, 'the copy has ended before the signal');
    return importer;
  };
  try {
    await interrupted('SIGKILL');
    await ends(start('--cut-over', '--timeout', '3s'), EXIT.UNAVAILABLE, /no whole copy/);
    const importer = await interrupted('SIGSTOP');
    importer.child.kill('SIGCONT');
    await writer.during(() => untilSaid(importer, /caught up/));
    return importer;
  } finally {
    reader.close();
  }
}

async function failures(move: Move, importer: Started): Promise<void> {
  const { lab, etcd, writer, start } = move;
  await writer.during(async () => {
    const leader = await lab.cluster.untilLeader();
    await lab.cluster.end(leader, 'SIGKILL');
    await lab.cluster.bringBack(leader);
    await ends(start('--compare'), EXIT.OK, /; 0 differ/);
  });
  importer.child.kill('SIGSTOP');
  await etcd.kill([0]);
  await eventually(() => writer.changeAndCompact());
  // The importer's next connection gets no token.
  await etcdctl(etcd, 'auth', 'disable');
  importer.child.kill('SIGCONT');
  await untilSaid(importer, /has compacted.*caught up/s);
  await etcdctl(etcd, 'auth', 'enable');
  await etcd.start([0]);
  await writer.during(() => ends(start('--compare'), EXIT.OK, /; 0 differ/));
  // This ends the importer's token.
  await etcdctl(etcd, 'auth', 'disable');
  await etcdctl(etcd, 'auth', 'enable');
  await writer.during(() => ends(start('--compare'), EXIT.OK, /; 0 differ/));
  await eventually(() => demandEqual(move));
}

async function cutOver(move: Move, importer: Started): Promise<void> {
  const { lab, etcd, writer, target, start } = move;
  await writer.during(() =>
    ends(start('--cut-over', '--timeout', '3s'), EXIT.UNAVAILABLE, /no cut-over.*writ/),
  );
  await assert.rejects(etcdctl(target, 'put', '/early', '1'), /cut over first/);
  await writer.call('LeaseGrant', { id: 7n, ttl: 600 });
  await etcdctl(etcd, 'put', '/lock', 'held', '--lease', '7');
  await keepsTime(move, () => ends(start('--cut-over'), EXIT.OK, /takes writes/));
  await ends(importer, EXIT.OK, /was cut over/);
  await demandEqual(move);
  const { revision } = await contentsOf(etcd);
  const flags = ['--endpoints', target.urls, ...tlsFlagsOf(target.files), '--dial-timeout', '60s'];
  const watch = (from: number) =>
    lab.start(['etcdctl', ...flags, 'watch', '/lock', `--rev=${from}`]);
  assert.match(await etcdctl(target, 'lease', 'keep-alive', '--once', '7'), /TTL\(600\)/);
  await etcdctl(target, 'lease', 'revoke', '7');
  await untilSaid(watch(revision + 1), /DELETE\n\/lock/);
  await ends(watch(revision), 5, /compacted/);
  await etcdctl(target, 'put', '/lock', 'taken');
  await etcdctl(target, 'put', '/new', '1');
  const differences =
    /lock\tanother .*lease, value\n\/new\tonly in the cluster\nlease 7\tonly in etcd/;
  await ends(start('--compare'), EXIT.ERROR, differences);
  const kept = await contentsOf(target);
  for (const again of [[], ['--follow'], ['--follow', '--force']])
    await ends(start(...again), EXIT.ERROR, /empty|new cluster/);
  assert.deepEqual(await contentsOf(target), kept);
}

/** Another target: one open node. Its importers log in to etcd by certificate. */
async function withNode(move: Move, name: string, test: (move: Move) => Promise<void>) {
  const { lab, etcd } = move;
  const node = await Cluster.boot({ name, folder: join(lab.cluster.folder, name), size: 1 }, false);
  const urls = addressText(node.address(1));
  const words = ['import', `etcds://${etcd.hosts}`, ...tlsFlagsOf(etcd.files), '--to', urls];
  const start = (...flags: string[]) => lab.start([LAUNCHER, ...words, ...flags]);
  await test({ ...move, target: { urls, files: null }, start }).finally(() => node.close());
}

async function plainCopy(move: Move): Promise<void> {
  const setQuota = (size: string) =>
    run([LAUNCHER, 'config', 'set', 'quota', size, '--nodes', move.target.urls]);
  await setQuota('2MiB');
  await ends(move.start(), EXIT.ERROR, /is empty again.*QUOTA_EXCEEDED/s);
  await setQuota('64MiB');
  await keepsTime(move, () => ends(move.start(), EXIT.OK, /copied \d+ keys/));
  await demandEqual(move);
}

/** Ten leases end in each second, so etcd's revision never rests. */
async function endingLeases({ writer, target, start }: Move): Promise<void> {
  const importer = start('--follow');
  await untilSaid(importer, /caught up/);
  const ids = Array.from({ length: 600 }, (_, n) => BigInt(1000 + n));
  const hold = async (id: bigint, n: number) => {
    await writer.call('LeaseGrant', { id, ttl: 3 + Math.floor(n / 10) });
    await writer.call('Put', { key: Buffer.from(`/ending/${id}`), lease: id });
  };
  const left = async () =>
    (await etcdctl(target, 'get', '/ending/', '--prefix')).split('/ending/').length - 1;
  const untilFewerThan = (keys: number) =>
    until('a lease ends', PATIENCE_MS, async () => (await left()) < keys);
  await Promise.all(ids.map(hold));
  await ends(start('--compare'), EXIT.OK, /; 0 differ/);
  await untilFewerThan(ids.length);
  await ends(start('--cut-over'), EXIT.OK, /takes writes/);
  await ends(importer, EXIT.OK, /was cut over/);
  await untilFewerThan(await left());
  await Promise.allSettled(ids.map((id) => writer.call('LeaseRevoke', { id })));
}

/** The new etcd has the same cluster id. One target keeps its copy, and `other` gives its own up. */
async function lostSource({ etcd, target, start }: Move, other: Move): Promise<void> {
  const importers = [start('--follow'), other.start('--follow')];
  for (const importer of importers) await untilSaid(importer, /caught up/);
  const wanted = await contentsOf(etcd);
  await etcd.kill();
  for (const member of etcd.ports.keys()) rmSync(etcd.directory(member), { recursive: true });
  await etcd.start();
  for (const importer of importers) await ends(importer, EXIT.ERROR, /has lost data/);
  await ends(start('--cut-over'), EXIT.ERROR, /has lost data/);
  await untilSaid(other.start('--follow', '--force'), /keeps its higher revision.*caught up/s);
  await etcdctl(etcd, 'put', '/first', '1');
  await ends(other.start('--cut-over'), EXIT.OK, /takes writes/);
  const replaced = { ...(await contentsOf(etcd)), revision: wanted.revision };
  assert.deepEqual(await contentsOf(other.target), replaced);
  await etcd.kill();
  await ends(start('--cut-over', '--force'), EXIT.OK, /takes writes/);
  assert.deepEqual(await contentsOf(target), wanted);
}

async function liveMove(move: Move): Promise<void> {
  let importer: Started;
  await step('the check, and wrong logins', () => check(move));
  await step('a killed importer, and compactions during the copy', async () => {
    importer = await copy(move);
    await eventually(() => demandEqual(move));
  });
  await step('kills on both sides, a gap, and a lost token', () => failures(move, importer));
  await step('the cut-over keeps revisions and leases', () => cutOver(move, importer));
}

function useProgramsIn(folder: string): void {
  for (const name of ['etcd', 'etcdctl'])
    assert(
      existsSync(join(folder, name)),
      `${folder} lacks ${name}. \`.ci/run ci:full\` builds it.`,
    );
  const { PATH } = process.env;
  Object.assign(process.env, { PATH: `${resolve(folder)}${delimiter}${PATH}` });
}

const { values } = parseArgs({ options: { etcd: { type: 'string' } } });
if (values.etcd !== undefined) useProgramsIn(values.etcd);

await withLab(['--groups', '3'], async (lab) => {
  const etcd = await RealEtcd.create(lab, 'source', 3);
  await etcd.start();
  for (const line of USERS) await etcdctl(etcd, ...line.split(' '));
  await lab.kv(['user', 'add', 'app', '--no-password', '--etcd', '--read-write', '']);
  const target = { urls: lab.urls(), files: await lab.cluster.authority.user('app') };
  const words = [
    'import',
    `etcds://mover@${etcd.hosts}`,
    ...tlsFlagsOf(await etcd.authority.named('nobody')),
  ];
  const start = (...flags: string[]) =>
    lab.startKv([...words, ...flags], { ETCDCTL_PASSWORD: PASSWORD });
  const move = { lab, etcd, writer: new Writer(etcd.ports.at(-1)!, etcd.files), target, start };
  try {
    await move.writer.call('LeaseGrant', { id: OLD_LEASE, ttl: 7200 });
    await move.writer.fill();
    await liveMove(move);
    await lab.cluster.close();
    await step('a plain copy, after one that did not fit', () =>
      withNode(move, 'plain', plainCopy),
    );
    await step('a cut-over while leases end', () => withNode(move, 'leases', endingLeases));
    await step('the copy outlives an emptied source', () =>
      withNode(move, 'kept', (kept) =>
        withNode(move, 'replaced', (other) => lostSource(kept, other)),
      ),
    );
  } finally {
    move.writer.close();
  }
});
