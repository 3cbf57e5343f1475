/** Causes the trouble of every shipped alert on real nodes, and fails if one is left out. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import {
  closeSync,
  cpSync,
  openSync,
  readdirSync,
  renameSync,
  statfsSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { addressText } from '../../../src/client/address.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { freePort, HOST } from '../../../src/runtime/testing/ports.ts';
import type { Cluster } from '../harness/cluster.ts';
import { type ClusterOptions, coverageTest, type Fixture, systemTest } from '../harness/fixture.ts';
import { LAUNCHER, MAIN, type Program } from '../harness/node-process.ts';
import { type Started, succeed } from '../harness/programs.ts';
import { ask, connect } from '../harness/redis-server.ts';
import { eventually } from '../harness/repeat.ts';
import { changeSettings } from '../harness/settings.ts';
import { untilReplaced } from '../integration/scenarios/wipe.ts';
import { withMaster } from '../moving/following.ts';
import { Monitor, unfired } from './monitor.ts';

const MIB = 2 ** 20;
const PAGE = 'x'.repeat(10_000);
const LARGE = 'x'.repeat(MIB);

type Part = (cluster: Cluster, monitor: Monitor, fixture: Fixture) => Promise<void>;

/** Sends a pipeline, and returns the last reply. */
async function send(cluster: Cluster, id: number, count: number, line: (n: number) => string) {
  const connection = connect(cluster.address(id));
  const commands = Array.from({ length: count }, (_, n) => line(n).split(' '));
  return textOf((await connection.pipeline(commands).finally(() => connection.close())).at(-1)!)!;
}

async function restart(cluster: Cluster, id: number, program: Program = [LAUNCHER]) {
  await cluster.end(id, 'SIGTERM');
  cluster.member(id).program = program;
  await cluster.bringBack(id);
}

/** A test may change neither the machine's clock nor its cgroups, so only the process is told. */
const told = (code: string): Program => [
  'env',
  `NODE_OPTIONS=--import=data:text/javascript,${code}`,
  LAUNCHER,
];

const store: Part = async (cluster, monitor) => {
  const pushJobs = (count: number) => send(cluster, 1, count, () => `LPUSH jobs ${PAGE}`);
  await changeSettings(cluster, { maxmemory: MIB });
  await monitor.expect(['ApexQuotaNearlyFull'], () => pushJobs(90));
  await monitor.expect(['ApexWritesRefused'], () => pushJobs(20));
  await send(cluster, 1, 1, () => 'DEL jobs');
  await changeSettings(cluster, { maxmemoryPolicy: 'allkeys-lru', maxmemoryPrefixes: ['page:*'] });
  await send(cluster, 1, 200, (n) => `SET page:${n} ${PAGE}`);
  await monitor.expect(['ApexQuotaNearlyFull'], async () => assert.equal(await pushJobs(90), '90'));
  await monitor.expect(['ApexNothingToEvict'], () => pushJobs(20));
  await monitor.expect(['ApexDurabilityUnsafe'], () =>
    changeSettings(cluster, { durability: 'unsafe' }),
  );
  await monitor.expect(['ApexLoginsFailing'], () =>
    Promise.all([1, 2, 3, 4, 5, 6].map(() => send(cluster, 1, 1, () => 'AUTH nobody outdated'))),
  );
  await monitor.expect(['ApexConnectionsRefused'], async () => {
    await changeSettings(cluster, { maxclients: 2 });
    const connections = [1, 2, 3].map(() => connect(cluster.address(1)));
    await Promise.allSettled(connections.map((it) => it.call('PING')));
    for (const connection of connections) connection.close();
  });
  await monitor.expect(['ApexClusterMissing'], () => monitor.targets.clear());
};

const machine: Part = async (cluster, monitor) => {
  await monitor.expect(['ApexEventLoopSlow'], async () => {
    for (let pause = 0; pause < 5; pause++) {
      cluster.signal(1, 'SIGSTOP');
      await sleep(400);
      cluster.signal(1, 'SIGCONT');
      await sleep(50);
    }
  });
  await monitor.expect(['ApexNodeRestarting'], async (scrape) => {
    for (let count = 0; count < 4; count++) await restart(cluster, 1).then(scrape);
  });
  await monitor.expect(['ApexMemoryNearlyFull'], () =>
    restart(cluster, 1, told(`process.constrainedMemory=()=>${100 * MIB}`)),
  );
  await monitor.expect(['ApexDiskSlow', 'ApexDiskSpaceLow'], async (scrape) => {
    await restart(cluster, 1, [
      'unshare',
      ...['--mount', 'sh', '-c', 'mount -t tmpfs -o size=500m none "$0" && exec "$@"'],
      ...[cluster.directory(1), 'strace', '-D', '-f', '--seccomp-bpf', '-o', '/dev/null'],
      ...['-e', 'trace=fdatasync', '-e', 'inject=fdatasync:delay_enter=150ms', LAUNCHER],
    ]);
    await scrape();
    await send(cluster, 1, 1, () => 'SET key value');
  });
  await monitor.expect(['ApexDiskFull'], () => {
    const [{ pid }, folder] = [cluster.member(1).process!, cluster.directory(1)];
    const { blocks, bfree, bsize } = statfsSync(`/proc/${pid}/root${folder}`);
    const size = `remount,size=${(blocks - bfree) * bsize + 48 * MIB}`;
    execFileSync('nsenter', ['--target', `${pid}`, '--mount', 'mount', '-o', size, folder]);
  });
};

const values: Part = async (cluster, monitor) => {
  await monitor.expect(['ApexValueFileDamaged', 'ApexValueLost'], async () => {
    await send(cluster, 1, 400, (n) => `SET page:${n} ${PAGE}`);
    await eventually(async () => {
      assert.match(`${await cluster.get(1, '/metrics')}`, /^apex_cold_values [234]\d\d$/m);
    });
    const names = readdirSync(cluster.directory(1), { recursive: true, encoding: 'utf8' });
    const name = names.find((it) => it.endsWith('.values'))!;
    const file = openSync(join(cluster.directory(1), name), 'r+');
    writeSync(file, 'damage', 150.5 * PAGE.length);
    closeSync(file);
    // If the scrub has passed that place already, its next pass begins a minute later.
    const isFound = async () => /^apex_values_lost 1$/m.test(`${await cluster.get(1, '/metrics')}`);
    for (let second = 0; second < 120 && !(await isFound()); second++) await sleep(1000);
  });
  const kv = (...words: string[]) =>
    spawnSync(LAUNCHER, [...words, '--http', cluster.httpAddress(1)], { encoding: 'utf8' }).stdout;
  assert.match(kv('memory', '-o', 'table'), /MiB, 1 lost .* (quota|memory|disk), \d+ % of /);
  assert.match(kv('doctor'), /VALUE_LOST/);
};

const certificates: Part = async ({ authority, folder }, monitor) => {
  await monitor.expect(['ApexCertificateExpiring'], () =>
    authority.issue('node-1', { kind: 'node', node: 1, hosts: [HOST] }, 2),
  );
  await monitor.expect(['ApexCertificateReloadFailing'], () =>
    writeFileSync(join(folder, 'tls/node-1.key'), 'no key'),
  );
};

const members: Part = async (cluster, monitor) => {
  await monitor.expect(['ApexFrequentElections'], async () => {
    const old = await cluster.untilLeader();
    cluster.signal(old, 'SIGSTOP');
    await cluster.untilLeader(cluster.others(old));
    cluster.signal(old, 'SIGCONT');
  });
  await monitor.expect(['ApexClockSkewed'], () =>
    restart(cluster, 3, told('Date.now=(now=>()=>now()+60000)(Date.now)')),
  );
  const bug = join(import.meta.dirname, 'wrong-replica.ts');
  await restart(cluster, 3, [process.execPath, '--import', bug, MAIN]);
  await monitor.expect(['ApexStateDiverged'], () =>
    send(cluster, 1, 2, (n) => ['RPUSH list a', 'LSET list 0 b'][n]!),
  );
  await monitor.expect(['ApexNodeDown', 'ApexPeerUnreachable'], () => cluster.end(3, 'SIGKILL'));
  await monitor.expect(['ApexFollowerBehind'], async () => {
    // Each write then has an entry of its own.
    await changeSettings(cluster, { durability: 'strict' });
    for (let round = 0; round < 110; round++) await send(cluster, 1, 100, () => 'INCR count');
  });
  await monitor.expect(['ApexOverloaded'], async () => {
    // Blocked commands fill the node's memory for them, so the first reply is a refusal.
    const keys = Array.from({ length: 100 }, (_, n) => `${n}${PAGE}`);
    const connections = Array.from({ length: 80 }, () => connect(cluster.address(1)));
    await Promise.any(connections.map((it) => it.call('BLPOP', ...keys, '0')));
    for (const connection of connections) connection.close();
  });
  // On a busy machine that load can cost the two nodes their leader for a moment.
  await cluster.untilReady([1, 2]);
  await monitor.expect(['ApexQuorumLost', 'ApexNodeNotReady'], () => cluster.end(2, 'SIGKILL'));
  await monitor.expect(['ApexNodeMissing'], () => monitor.targets.delete('3'));
};

const volume: Part = (cluster, monitor) =>
  monitor.expect(['ApexStoreSetBack'], async () => {
    const id = await cluster.untilLeader();
    const { store } = (await cluster.health(id))!;
    const copy = join(cluster.folder, 'copy');
    await cluster.end(id, 'SIGTERM');
    cpSync(cluster.directory(id), copy, { recursive: true });
    await cluster.bringBack(id);
    await send(cluster, id, 20, () => 'INCR count');
    await cluster.end(id, 'SIGKILL');
    cluster.wipe(id);
    renameSync(copy, cluster.directory(id));
    cluster.start(id);
    await untilReplaced(cluster, id, store!);
    await cluster.untilReady();
    assert.equal(await send(cluster, id, 1, () => 'GET count'), '20');
  });

const groups: Part = async (cluster, monitor) => {
  await monitor.expect(['ApexGroupNearlyFull'], () =>
    send(cluster, 1, 90, () => `LPUSH jobs ${PAGE}`),
  );
  await eventually(() =>
    succeed([LAUNCHER, 'group', 'pause-healing', '--nodes', cluster.nodes([1])]),
  );
  await monitor.expect(['ApexGroupUnavailable', 'ApexReplicasMissing', 'ApexHealingStopped'], () =>
    cluster.end(3, 'SIGKILL'),
  );
};

/** Returns once the archive has a snapshot. */
async function startArchiver(...[cluster, monitor, fixture]: Parameters<Part>): Promise<Started> {
  const archive = join(fixture.folder, 'archive');
  const metrics = `${HOST}:${await freePort(new Set())}`;
  const flags = ['--nodes', cluster.nodes(), '--metrics', metrics];
  const archiver = fixture.start([LAUNCHER, 'backup', 'follow', archive, ...flags]);
  const read = async () => (await fetch(`http://${metrics}/metrics`)).text();
  monitor.targets.set('archiver', () => read().catch(() => null));
  await eventually(() => succeed([LAUNCHER, 'backup', 'verify', archive]));
  return archiver;
}

const backup: Part = async (cluster, monitor, fixture) => {
  const archiver = await startArchiver(cluster, monitor, fixture);
  await monitor.expect(['ApexBackupGap'], async () => {
    archiver.signal('SIGSTOP');
    for (let round = 0; round < 40; round++) await send(cluster, 1, 8, () => `SET key ${LARGE}`);
    archiver.signal('SIGCONT');
  });
  await monitor.expect(['ApexBackupStale'], () => cluster.end(1, 'SIGKILL'));
  await monitor.expect(['ApexBackupDown'], () => archiver.end('SIGKILL'));
};

/** Such a Redis answers, but takes five minutes to save a key. */
const SLOW_SNAPSHOT = ['--repl-diskless-sync', 'no', '--rdb-key-save-delay', '300000000'];

const standby: Part = (cluster, monitor, fixture) =>
  withMaster(cluster.folder, { flags: SLOW_SNAPSHOT }, async (redis) => {
    const args = ['import', `redis://${addressText(redis)}`, '--to', cluster.nodes(), '--follow'];
    await ask(redis, 'SET', 'key', 'value');
    let importer: Started;
    await monitor.expect(['ApexStandbyBehind'], () => {
      importer = fixture.start([LAUNCHER, ...args]);
    });
    await monitor.expect(['ApexStandbySourceDown'], () =>
      assert.rejects(ask(redis, 'SHUTDOWN', 'NOSAVE', 'NOW')),
    );
    await monitor.expect(['ApexStandbyImporterDown'], () => importer.end('SIGKILL'));
  });

const setBack: Part = async (cluster, monitor, fixture) => {
  const source = await fixture.cluster({ size: 1 });
  const copy = join(fixture.folder, 'copy');
  const restartAround = async (change: () => void): Promise<void> => {
    await source.end(1, 'SIGTERM');
    change();
    await source.bringBack(1);
  };
  await restartAround(() => cpSync(source.directory(1), copy, { recursive: true }));
  await send(source, 1, 1, () => 'SET key lost');
  fixture.start([
    LAUNCHER,
    'standby',
    'follow',
    `apex://${source.nodes()}`,
    '--to',
    cluster.nodes(),
  ]);
  await eventually(() => succeed([LAUNCHER, 'standby', 'status', cluster.nodes()]));
  await startArchiver(source, monitor, fixture);
  await monitor.expect(['ApexStandbyDiverged', 'ApexBackupDiverged'], () =>
    restartAround(() => {
      source.wipe(1);
      cpSync(copy, source.directory(1), { recursive: true });
    }),
  );
};

function alertTest(name: string, part: Part, options: ClusterOptions): void {
  const body = async (fixture: Fixture): Promise<void> => {
    const [cluster, monitor] = [await fixture.cluster(options), new Monitor(fixture)];
    for (const id of cluster.ids) monitor.targets.set(`${id}`, () => cluster.get(id, '/metrics'));
    await part(cluster, monitor, fixture);
  };
  systemTest(name, body, { needs: ['root', 'promtool', 'strace', 'unshare'] });
}

// An alert must be silent before its trouble, so no other test may slow the machine meanwhile.
alertTest('store: a full quota, failed logins and refused clients fire', store, { size: 1 });
alertTest('machine: pauses, restarts, little memory and a poor disk fire', machine, { size: 1 });
alertTest('values: a damaged value file fires', values, {
  size: 1,
  flags: ['--store-memory', '1MiB'],
});
alertTest('certificates: an expiring and a broken one fire', certificates, {
  size: 1,
  tls: 'require',
});
alertTest('members: elections, a wrong replica and lost nodes fire', members, {});
alertTest('volume: an older copy fires, and its node replaces it by itself', volume, {});
alertTest('groups: a full one and a lost one fire', groups, {
  flags: ['--groups', '3', '--replicas', '1', '--quota', '1MiB'],
});
alertTest('backup: a gap, an old archive and a lost archiver fire', backup, { size: 1 });
alertTest('standby: a lag, a lost source and a lost importer fire', standby, { size: 1 });
alertTest('set-back: a source that has gone back fires', setBack, { size: 1 });
coverageTest('coverage: every alert has fired', () => assert.deepEqual([...unfired], []));
