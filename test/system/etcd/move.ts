/**
 * Moves a real etcd of three members, with TLS and logins, into a closed cluster of three groups.
 * It also makes plain copies, and loses the source. etcdctl judges whether both sides are equal.
 *
 * It uses the etcd and etcdctl on the PATH. Any version from 3.4 on will do.
 */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { EXIT } from '../../../src/base/exit.ts';
import { asAdmin } from '../harness/closed-cluster.ts';
import { until } from '../harness/cluster.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { type Started, succeed } from '../harness/programs.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import { eventually } from '../harness/repeat.ts';
import type { Site } from '../harness/site.ts';
import { contentsOf, etcdctl, RealEtcd, type Side, tlsFlagsOf, urlsOf } from './sides.ts';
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
  readonly site: Site;
  readonly etcd: RealEtcd;
  /** It is connected to etcd's last member. The importer begins with the first. */
  readonly writer: Writer;
  readonly target: Side;
  /** Starts `kv import` with these flags. */
  readonly start: (...flags: string[]) => Started;
}

async function ends(started: Started, status: number, wanted: RegExp): Promise<void> {
  assert.equal(await started.ended, status, started.output);
  assert.match(started.output, wanted);
  assert.ok(!started.output.includes(PASSWORD), 'the output shows the password');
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

async function check({ site, etcd, writer, start }: Move): Promise<void> {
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
    site.start(['import', `etcds://${login}${etcd.hosts}`, ...tlsFlagsOf(files), '--follow']);
  await ends(as('mover:wrong@'), EXIT.NOT_AUTHORISED, /authentication failed/);
  await ends(as(`app:${encodeURIComponent(PASSWORD)}@`), EXIT.NOT_AUTHORISED, /may read all keys/);
  await ends(
    as('', { ...etcd.files, ca: site.cluster.authority.ca }),
    EXIT.UNAVAILABLE,
    /--cacert/,
  );
  await ends(site.start(['import', `etcd://${etcd.hosts}`]), EXIT.UNAVAILABLE, /needs etcds:/);
  await asAdmin(site.cluster, 1, ['DEL', 'still-open'], /^0$/);
}

/** The first importer is killed in its copy. The second is paused in its own, while etcd compacts. */
async function copy({ site, writer, target, start }: Move): Promise<Started> {
  const reader = new Writer(site.cluster.member(1).port, target.files!);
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
    await writer.during(() => importer.untilSaid(/caught up/));
    return importer;
  } finally {
    reader.close();
  }
}

async function failures(move: Move, importer: Started): Promise<void> {
  const { site, etcd, writer, start } = move;
  await writer.during(async () => {
    const leader = await site.cluster.untilLeader();
    await site.cluster.end(leader, 'SIGKILL');
    await site.cluster.bringBack(leader);
    await ends(start('--compare'), EXIT.OK, /; 0 differ/);
  });
  importer.child.kill('SIGSTOP');
  await etcd.kill([0]);
  await eventually(() => writer.changeAndCompact());
  // The importer's next connection gets no token.
  await etcdctl(etcd, 'auth', 'disable');
  importer.child.kill('SIGCONT');
  await importer.untilSaid(/has compacted.*caught up/s);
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
  const { site, etcd, writer, target, start } = move;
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
    site.fixture.start(['etcdctl', ...flags, 'watch', '/lock', `--rev=${from}`]);
  assert.match(await etcdctl(target, 'lease', 'keep-alive', '--once', '7'), /TTL\(600\)/);
  await etcdctl(target, 'lease', 'revoke', '7');
  await watch(revision + 1).untilSaid(/DELETE\n\/lock/);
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
async function toNode(move: Move): Promise<Move> {
  const { site, etcd } = move;
  const node = await site.fixture.site({ size: 1 });
  const words = ['import', `etcds://${etcd.hosts}`, ...tlsFlagsOf(etcd.files), '--to', node.nodes];
  const start = (...flags: string[]) => node.start([...words, '--allow-open-copy', ...flags]);
  return { ...move, target: { urls: node.nodes, files: null }, start };
}

async function plainCopy(move: Move): Promise<void> {
  const setQuota = (size: string) =>
    succeed([LAUNCHER, 'config', 'set', 'quota', size, '--nodes', move.target.urls]);
  await setQuota('2MiB');
  await ends(move.start(), EXIT.ERROR, /is empty again.*QUOTA_EXCEEDED/s);
  await setQuota('64MiB');
  await keepsTime(move, () => ends(move.start(), EXIT.OK, /copied \d+ keys/));
  await demandEqual(move);
}

/** Ten leases end in each second, so etcd's revision never rests. */
async function endingLeases({ writer, target, start }: Move): Promise<void> {
  const importer = start('--follow');
  await importer.untilSaid(/caught up/);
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
  for (const importer of importers) await importer.untilSaid(/caught up/);
  const wanted = await contentsOf(etcd);
  await etcd.kill();
  for (const member of etcd.ports.keys()) rmSync(etcd.directory(member), { recursive: true });
  await etcd.start();
  for (const importer of importers) await ends(importer, EXIT.ERROR, /has lost data/);
  await ends(start('--cut-over'), EXIT.ERROR, /has lost data/);
  await other.start('--follow', '--force').untilSaid(/keeps its higher revision.*caught up/s);
  await etcdctl(etcd, 'put', '/first', '1');
  await ends(other.start('--cut-over'), EXIT.OK, /takes writes/);
  const replaced = { ...(await contentsOf(etcd)), revision: wanted.revision };
  assert.deepEqual(await contentsOf(other.target), replaced);
  await etcd.kill();
  await ends(start('--cut-over', '--force'), EXIT.OK, /takes writes/);
  assert.deepEqual(await contentsOf(target), wanted);
}

async function liveMove(move: Move): Promise<void> {
  const { fixture } = move.site;
  let importer: Started;
  await fixture.step('the check, and wrong logins', () => check(move));
  await fixture.step('a killed importer, and compactions during the copy', async () => {
    importer = await copy(move);
    await eventually(() => demandEqual(move));
  });
  await fixture.step('kills on both sides, a gap, and a lost token', () =>
    failures(move, importer),
  );
  await fixture.step('the cut-over keeps revisions and leases', () => cutOver(move, importer));
}

async function moveEtcd(fixture: Fixture): Promise<void> {
  const site = await fixture.site({ isClosed: true, flags: ['--groups', '3'] });
  const etcd = await RealEtcd.create(fixture, 'source', 3);
  await etcd.start();
  for (const line of USERS) await etcdctl(etcd, ...line.split(' '));
  await site.kv(['user', 'add', 'app', '--no-password', '--etcd', '--read-write', '']);
  const target = { urls: urlsOf(site.cluster), files: await site.cluster.authority.user('app') };
  const words = [
    'import',
    `etcds://mover@${etcd.hosts}`,
    ...tlsFlagsOf(await etcd.authority.named('nobody')),
  ];
  const start = (...flags: string[]) =>
    site.start([...words, ...flags], { env: { ETCDCTL_PASSWORD: PASSWORD } });
  const move = { site, etcd, writer: new Writer(etcd.ports.at(-1)!, etcd.files), target, start };
  fixture.defer(() => move.writer.close());
  await move.writer.call('LeaseGrant', { id: OLD_LEASE, ttl: 7200 });
  await move.writer.fill();
  await liveMove(move);
  await site.cluster.close();
  await fixture.step('a plain copy, after one that did not fit', async () =>
    plainCopy(await toNode(move)),
  );
  await fixture.step('a cut-over while leases end', async () => endingLeases(await toNode(move)));
  await fixture.step('the copy outlives an emptied source', async () =>
    lostSource(await toNode(move), await toNode(move)),
  );
}

export function moveTest(needs: readonly string[]): void {
  systemTest('move: keys, revisions and leases arrive through kills and compactions', moveEtcd, {
    needs,
  });
}
