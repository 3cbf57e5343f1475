/** Causes every finding of `kv doctor` on real machines and nodes, and fails if one is left out. */
import assert from 'node:assert/strict';
import {
  closeSync,
  globSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe } from 'node:test';
import { type Code, FINDINGS, type Finding } from '../../../src/cli/doctor/findings.ts';
import { RespConnection } from '../../../src/client/resp-connection.ts';
import { FEATURE_LEVEL_MAX } from '../../../src/core/capabilities.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { TestAuthority, tlsFileFlags } from '../../../src/runtime/testing/certificates.ts';
import { coverageTest, type Fixture, shared, systemTest } from '../harness/fixture.ts';
import { LAUNCHER, type Program } from '../harness/node-process.ts';
import { enterOwnNetwork } from '../harness/own-network.ts';
import { output, REPOSITORY, run, succeed } from '../harness/programs.ts';
import { eventually } from '../harness/repeat.ts';
import { LATEST, releaseOf, unpackRelease } from '../integration/released.ts';
import { addressesOf, addressOf, hostOf, MACHINE_NEEDS, Machines } from '../members/machines.ts';

/** A slow or small test machine has these by itself. */
const SMALL_MEMORY =
  'NODE_OPTIONS=--import=data:text/javascript,process.constrainedMemory=()=>2**28';
const OF_THIS_MACHINE = /^(SYNC_SLOW|FILE_SYSTEM_UNSAFE|DISK_SMALL|FEW_|MEMORY_SMALL)/;
const PASSWORD = 'a password';
/** Namespaces share the wall clock, so the process gets another. */
const CLOCK_AHEAD = [
  'env',
  'NODE_OPTIONS=--import=data:text/javascript,Date.now=(now=>()=>now()+60000)(Date.now)',
] as const;

const caused = new Set<Code>();

/** A code, the node that has it, and a part of its detail. */
type Expected = readonly [Code, number | null, RegExp];

/** Runs the doctor until it has these findings, and no others but those of this machine. */
function expect(command: readonly string[], expected: readonly Expected[]): Promise<void> {
  return eventually(async () => {
    const { status, stdout, stderr } = await run([...command, '-o', 'json']);
    assert(stdout.startsWith('{'), `status ${status}: ${stderr}`);
    const { findings, errors }: { findings: Finding[]; errors: number } = JSON.parse(stdout);
    const fits = ([code, node, detail]: Expected, it: Finding): boolean =>
      it.code === code && it.node === node && detail.test(it.detail) && it.remedy !== '';
    const missing = expected.filter((one) => !findings.some((it) => fits(one, it)));
    const others = findings.filter(
      (it) => !OF_THIS_MACHINE.test(it.code) && !expected.some((one) => fits(one, it)),
    );
    assert.deepEqual({ missing, others }, { missing: [], others: [] });
    assert.equal(status, errors > 0 ? 9 : 0);
    for (const [code] of expected) caused.add(code);
  });
}

const peersOf = (ids: readonly number[]): string[] => [
  '--peers',
  ids.map((id) => `${addressOf(id)}:${id}`).join(','),
];

const untilReady = (ids: readonly number[]): Promise<string> =>
  output([LAUNCHER, 'healthcheck', '--wait', '3m', addressesOf(ids)]);

class Clinic {
  readonly #machines: Machines;
  readonly #authority: TestAuthority;
  readonly #passwordFile: string;

  constructor(machines: Machines, authority: TestAuthority) {
    this.#machines = machines;
    this.#authority = authority;
    this.#passwordFile = join(machines.folder, 'password');
    writeFileSync(this.#passwordFile, PASSWORD);
  }

  get #login(): string[] {
    return ['--user', 'admin', '--password-file', this.#passwordFile];
  }

  get #doctor(): string[] {
    const where = ['--nodes', addressesOf([1, 2, 3]), '--tls-ca', this.#authority.ca];
    return [LAUNCHER, 'doctor', ...where, ...this.#login];
  }

  async #tls(node: number, { days = 90, host = hostOf(node), by = this.#authority } = {}) {
    const files = await by.issue(`node-${node}`, { kind: 'node', node, hosts: [host] }, days);
    return ['--tls', 'require', ...tlsFileFlags(files)];
  }

  #start(id: number, tls: string[], program?: Program): void {
    const closed = ['--admin-password-file', this.#passwordFile, '--quota', '64MiB'];
    this.#machines.start(id, [...peersOf([1, 2, 3]), ...closed, ...tls], program);
  }

  async #block(id: number, rule: string): Promise<void> {
    const chain = `chain input { type filter hook input priority 0; ${rule}; }`;
    await succeed([
      ...this.#machines.on(id),
      'nft',
      `flush ruleset; table inet test { ${chain}; }`,
    ]);
  }

  async healthy(): Promise<void> {
    for (const id of [1, 2, 3]) this.#start(id, await this.#tls(id));
    await untilReady([1, 2, 3]);
    await expect(this.#doctor, []);
    const refused = await run(this.#doctor.slice(0, -this.#login.length));
    assert.deepEqual([refused.status, /^\w+/.exec(refused.stderr)?.[0]], [7, 'AUTH_REQUIRED']);
  }

  async joiners(): Promise<void> {
    const folder = join(this.#machines.folder, 'joiner');
    mkdirSync(folder);
    const flags = ['--id', '4', '--join', addressOf(1), '--advertise', hostOf(4)];
    const doctor = [LAUNCHER, 'doctor', 'machine', ...flags, '--wal-dir', folder];
    const open = [...doctor, '--listen', '0.0.0.0'];
    const good = [...this.#machines.on(4), ...open, ...(await this.#tls(4)), ...this.#login];
    await expect(good, []);
    assert.match((await run(good)).stdout, /memory .* of which keys may take/);
    assert.deepEqual(readdirSync(folder), []);

    const stranger = await TestAuthority.create(join(this.#machines.folder, 'stranger'));
    await expect(
      [
        ...this.#machines.on(4),
        ...CLOCK_AHEAD,
        ...doctor,
        ...(await this.#tls(4, { by: stranger })),
      ],
      [
        ['CLOCK_OFF', 4, /(59|60|61)\.\d s ahead/],
        ['LISTENS_ON_LOOPBACK', 4, /127\.0\.0\.1/],
        ['TLS_REFUSED', 4, /certificate/],
      ],
    );
    await this.#block(1, `ip saddr ${hostOf(4)} tcp dport 7001 reject with tcp reset`);
    await expect(
      [...this.#machines.on(4), ...open, '--wal-dir', '/proc'],
      [
        ['DIRECTORY_UNWRITABLE', 4, /\/proc/],
        ['PORT_CLOSED', 4, /10\.0\.0\.11:7001 \(ECONNREFUSED\)$/],
        ['TLS_REFUSED', 4, /TLS/],
      ],
    );
  }

  async poorMachine(): Promise<void> {
    const folder = join(this.#machines.folder, 'poor');
    mkdirSync(folder);
    const core = /^Cpus_allowed_list:\s*(\d+)/m.exec(
      readFileSync('/proc/self/status', 'utf8'),
    )![1]!;
    const machine = [
      ...this.#machines.on(1),
      ...['unshare', '--mount', 'sh', '-c', 'mount -t tmpfs -o size=64m none "$0" && exec "$@"'],
      ...[folder, 'taskset', '-c', core],
      ...['prlimit', '--nofile=1024', `--as=${2 ** 40}`, `--fsize=${2 ** 30}`],
      ...['strace', '-f', '--seccomp-bpf', '-o', '/dev/null', '-e', 'trace=fdatasync'],
      ...['-e', 'inject=fdatasync:delay_enter=200ms'],
    ];
    const flags = [
      '--id',
      '5',
      '--wal-dir',
      folder,
      '--quota',
      '16000GiB',
      ...(await this.#tls(6)),
    ];
    await expect(
      [...machine, 'env', SMALL_MEMORY, LAUNCHER, 'doctor', 'machine', ...flags],
      [
        ['SYNC_SLOW', 5, /median \d{3,}/],
        ['FILE_SYSTEM_UNSAFE', 5, /tmpfs/],
        ['DISK_SMALL', 5, /64 MiB free/],
        ['FEW_OPEN_FILES', 5, /1024/],
        ['ADDRESS_SPACE_LIMITED', 5, /1024 GiB/],
        ['FILE_SIZE_LIMITED', 5, /1 GiB/],
        ['FEW_CORES', 5, /one core/],
        ['MEMORY_SMALL', 5, /is 256 MiB/],
        ['CANNOT_LISTEN', 5, /7001 is in use/],
        ['CERTIFICATE_UNUSABLE', 5, /node\/6/],
      ],
    );
  }

  async poorMembers(): Promise<void> {
    await this.#machines.end([3], 'SIGTERM');
    const tls = await this.#tls(3, { days: 2, host: 'elsewhere' });
    this.#start(
      3,
      [...tls, '--tls', 'allow'],
      ['prlimit', '--nofile=1024', ...CLOCK_AHEAD, LAUNCHER],
    );
    await this.#block(1, `ip saddr ${hostOf(2)} udp dport 8001 drop`);
    await this.#block(2, `ip saddr ${hostOf(3)} tcp dport 9001 reject with tcp reset`);
    writeFileSync(join(this.#machines.folder, 'tls/node-2.key'), 'no key');
    await expect(this.#doctor, [
      ['CLOCK_OFF', 3, /ahead/],
      ['FEW_OPEN_FILES', 3, /1024/],
      ['CERTIFICATE_EXPIRING', 3, /node-3\.crt expires in [12]\.\d days/],
      ['CERTIFICATE_LACKS_NAME', 3, /10\.0\.0\.13/],
      ['CERTIFICATE_UNUSABLE', 2, /node-2\.key/],
      ['TLS_MODES_DIFFER', null, /require on 1, 2; allow on 3/],
      ['GOSSIP_BLOCKED', 1, /node 2 at 10\.0\.0\.12:8001/],
      ['GOSSIP_BLOCKED', 2, /node 1 at 10\.0\.0\.11:8001/],
      ['PORT_CLOSED', 3, /node 2 at 10\.0\.0\.12:9001 \(ECONNREFUSED\)$/],
    ]);
  }

  async lostMembers(): Promise<void> {
    await this.#machines.end([2, 3], 'SIGKILL');
    await expect(this.#doctor, [
      ['NO_ANSWER', 2, /10\.0\.0\.12/],
      ['NO_ANSWER', 3, /10\.0\.0\.13/],
      ['NOT_READY', 1, /QUORUM_LOST/],
    ]);
    await this.#machines.end([1], 'SIGKILL');
    assert.equal((await run(this.#doctor)).status, 5);
  }
}

async function halfUpgraded(machines: Machines): Promise<void> {
  const release = LATEST;
  machines.start(5, peersOf([5, 6]), await unpackRelease(release, machines.folder));
  machines.start(6, peersOf([5, 6]));
  await untilReady([5, 6]);
  const level = new RegExp(`level is ${release.featureLevel}`);
  await expect(
    [LAUNCHER, 'doctor', addressesOf([5, 6])],
    [
      ['VERSIONS_DIFFER', null, new RegExp(`level ${release.featureLevel}\\) on 5; .* on 6$`)],
      ['LEVEL_LOW', null, level],
    ],
  );
  await machines.end([5, 6], 'SIGKILL');
}

/** Nodes 8 and 9 share a zone, and node 10 has none. */
async function poorGroups(machines: Machines): Promise<void> {
  const ids = [8, 9, 10];
  const flags = [...peersOf(ids), '--groups', '2', '--replicas', '1', '--quota', '16MiB'];
  for (const id of ids) machines.start(id, id === 10 ? flags : [...flags, '--zone', 'a']);
  await untilReady(ids);
  const kv = (...words: string[]) => [LAUNCHER, ...words, '--nodes', addressesOf([8, 9])];
  const zone: Expected = ['ZONE_MISSING', null, /on node 10,/];
  await eventually(() => output(kv('group', 'pause-healing')));
  await expect(kv('doctor'), [zone, ['HEALING_PAUSED', null, /./], ['FEW_REPLICAS', null, /is 1/]]);
  await eventually(() => output([LAUNCHER, 'config', 'set', 'replicas', '3', addressesOf(ids)]));
  await eventually(async () =>
    assert.match(await output(kv('group', 'list')), /^(\d\tok\t\d+\t[89],10\t.*\n){2}$/),
  );
  // Gossip would need 8 s to call a silent node dead.
  await machines.end([10], 'SIGTERM');
  await expect(kv('doctor'), [
    zone,
    ['NO_ANSWER', 10, /./],
    ['PLACEMENT_BLOCKED', null, /zones/],
    ['GROUP_UNAVAILABLE', null, /groups 1, 2 have no leader; missing: node 10/],
    ['HEALING_STOPPED', null, /node 10 is dead, and healing is paused/],
  ]);
  await machines.end([8, 9], 'SIGKILL');
}

async function fullStore(machines: Machines): Promise<void> {
  const cache = ['--maxmemory-policy', 'allkeys-lru', '--maxmemory-prefixes', 'cache:*'];
  machines.start(7, ['--quota', '16MiB', '--maxmemory', '1MiB', ...cache]);
  await untilReady([7]);
  const grow = (bytes: number) =>
    output([LAUNCHER, 'client', addressOf(7), 'SETRANGE', 'job', `${bytes}`, 'x']);
  const doctor = [LAUNCHER, 'doctor', addressOf(7)];
  const scope: Expected = ['EVICTION_SCOPE_EMPTY', 7, /no key matches maxmemory-prefixes$/];
  await grow(900_000);
  await expect(doctor, [scope, ['QUOTA_NEARLY_FULL', null, /86 % of 1MiB \(maxmemory\)/]]);
  const status = await output([LAUNCHER, 'status', addressOf(7), '-o', 'table']);
  assert.match(status, / 86 % .*QUOTA_NEARLY_FULL.*EVICTION_SCOPE_EMPTY/);
  await grow(2 ** 20);
  await expect(doctor, [scope, ['STORE_FULL', null, /100 %/]]);
  // An upgraded cluster has this value.
  await output([LAUNCHER, 'config', 'set', 'outage-reply', 'clusterdown', addressOf(7)]);
  await expect(doctor, [scope, ['STORE_FULL', null, /./], ['OUTAGE_REPLY_OLD', null, /Celery/]]);
  await machines.end([7], 'SIGKILL');
}

const memoryInfo = async (link: RespConnection): Promise<string> =>
  textOf(await link.call('INFO', 'memory'))!;

/** Small values never leave memory, so they fill it. */
async function fullMemory(machines: Machines): Promise<void> {
  machines.start(15, ['--memory-limit', '512MiB', '--quota', '1GiB']);
  await untilReady([15]);
  const link = new RespConnection({ host: hostOf(15), port: 7001 }, { timeoutMs: 60_000 });
  const fillOf = async () => {
    const [, used, limit] = /apex_limit_memory:used=(\d+),limit=(\d+)/.exec(
      await memoryInfo(link),
    )!;
    return { used: Number(used), ratio: Number(used) / Number(limit) };
  };
  const value = 'v'.repeat(200);
  for (let n = 0, fill = await fillOf(); fill.ratio < 0.82; n++, fill = await fillOf()) {
    await link.call(
      'MSET',
      ...Array.from({ length: 8000 }, (_, at) => [`${n}:${at}`, value]).flat(),
    );
    // The node measures its memory only at intervals, so a quick loop would overshoot.
    await eventually(async () => assert.ok((await fillOf()).used > fill.used));
  }
  await expect(
    [LAUNCHER, 'doctor', addressOf(15)],
    [['MEMORY_NEARLY_FULL', 15, /must stay in memory takes 8\d %/]],
  );
  link.close();
  await machines.end([15], 'SIGKILL');
}

/** An index of level 7 has the format that the raise rebuilds. */
async function crampedUpgrade(machines: Machines): Promise<void> {
  const folder = join(machines.folder, 'cramped');
  mkdirSync(folder);
  machines.start(17, ['--feature-level', '7'], await unpackRelease(releaseOf('0e688ae8'), folder));
  await untilReady([17]);
  const link = new RespConnection({ host: hostOf(17), port: 7001 }, { timeoutMs: 60_000 });
  await link.call(...'FT.CREATE texts PREFIX 1 doc: SCHEMA text TEXT'.split(' '));
  await link.pipeline(
    Array.from({ length: 3000 }, (_, n) => ['HSET', `doc:${n}`, 'text', `word${n} common`]),
  );
  const [, used] = /apex_limit_quota:used=(\d+)/.exec(await memoryInfo(link))!;
  link.close();
  await output([
    LAUNCHER,
    'config',
    'set',
    'quota',
    `${Math.round(1.1 * Number(used))}`,
    addressOf(17),
  ]);
  await machines.end([17], 'SIGTERM');
  machines.start(17, ['--raise-level']);
  await untilReady([17]);
  await expect(
    [LAUNCHER, 'doctor', addressOf(17)],
    [
      ['REBUILD_WAITS', null, /index texts answers as at feature level 7/],
      ['QUOTA_NEARLY_FULL', null, /./],
      ['LEVEL_LOW', null, /level is 8/],
    ],
  );
  await machines.end([17], 'SIGKILL');
}

async function damagedValue(machines: Machines): Promise<void> {
  // Below level 9, no entry can declare the value lost.
  machines.start(16, ['--store-memory', '1MiB', '--feature-level', '8']);
  await untilReady([16]);
  const link = new RespConnection({ host: hostOf(16), port: 7001 }, { timeoutMs: 60_000 });
  const page = 'x'.repeat(10_000);
  await link.pipeline(Array.from({ length: 400 }, (_, n) => ['SET', `page:${n}`, page]));
  await eventually(async () => {
    assert.match(await memoryInfo(link), /apex_cold_values:[234]\d\d\r/);
  });
  const [path] = globSync(join(machines.folder, 'machine-16/**/*.values'));
  const file = openSync(path!, 'r+');
  writeSync(file, 'damage', 50.5 * page.length);
  closeSync(file);
  // The scrub could take a minute to get there.
  await link.pipeline([['MGET', ...Array.from({ length: 400 }, (_, n) => `page:${n}`)]]);
  await eventually(async () => assert.match(await memoryInfo(link), /apex_value_files_damaged:1/));
  link.close();
  const doctor = [LAUNCHER, 'doctor', addressOf(16)];
  await expect(doctor, [
    ['VALUE_FILE_DAMAGED', 16, /1 value file has/],
    ['LEVEL_LOW', null, /level is 8/],
  ]);
  await output([LAUNCHER, 'config', 'set', 'feature-level', `${FEATURE_LEVEL_MAX}`, addressOf(16)]);
  await expect(doctor, [['VALUE_LOST', 16, /1 value is lost/]]);
  await machines.end([16], 'SIGKILL');
}

async function crowdedHome(machines: Machines): Promise<void> {
  machines.start(14, [
    '--groups',
    '3',
    '--spread-prefixes',
    'cache:',
    '--quota',
    '16MiB',
    '--replicas',
    '1',
  ]);
  await untilReady([14]);
  for (const key of ['job:1', 'job:2'])
    await output([LAUNCHER, 'client', addressOf(14), 'SETRANGE', key, '6000000', 'x']);
  await expect(
    [LAUNCHER, 'doctor', addressOf(14)],
    [['HOME_GROUP_CROWDED', null, /11\.4 MiB of its 16/]],
  );
  await machines.end([14], 'SIGKILL');
}

/** The test sends what an importer would. */
async function poorStandby(machines: Machines): Promise<void> {
  machines.start(11, []);
  await untilReady([11]);
  const doctor = [LAUNCHER, 'doctor', addressOf(11)];
  const link = new RespConnection({ host: hostOf(11), port: 7001 }, { timeoutMs: 60_000 });
  const follow = (words: string) => link.call('FOLLOW', ...words.split(' '));
  await follow('BEGIN 0 one');
  await follow('APPLY 0 one 0 1 position');
  await expect(doctor, [['IMPORTER_SILENT', null, /no importer/]]);
  let report = 'REPORT 0 east 0 -1';
  const timer = setInterval(() => follow(report).catch(() => {}), 1000).unref();
  await expect(doctor, [['SOURCE_SILENT', null, /from east/]]);
  report = 'REPORT 0 east 1 90000';
  await expect(doctor, [['STANDBY_LAGS', null, /behind east/]]);
  report = 'REPORT 0 east 1 0';
  await follow('APPLY 0 one 1 2 [["0","east",6,0,{"obstacles":[{"text":"full"}]}]]');
  await expect(doctor, [['STANDBY_UNFIT', null, /lacks data of east/]]);
  await follow('APPLY 0 one 2 3 [["0","east",7,0,{"hasDiverged":true}]]');
  await expect(doctor, [['SOURCE_DIVERGED', null, /east has gone back/]]);
  clearInterval(timer);
  link.close();
  await machines.end([11], 'SIGKILL');
}

async function misplacedNodes(machines: Machines): Promise<void> {
  machines.start(12, []);
  machines.start(13, ['--await-restore']);
  await untilReady([12, 13]);
  await expect([LAUNCHER, 'doctor', addressOf(13)], [['WRITES_REFUSED', 13, /^RESTORING/]]);
  const doctor = [LAUNCHER, 'doctor', addressOf(12)];
  const member = (...words: string[]) =>
    output([...machines.on(12), LAUNCHER, 'member', ...words, '--no-wait']);
  await member('add', '13', addressOf(13));
  const foreign: Expected = ['WRONG_CLUSTER', 13, /another cluster/];
  await expect(doctor, [foreign]);
  await member('move', '12', `${hostOf(12)}:7002`);
  await expect(doctor, [foreign, ['ADDRESS_OUTDATED', 12, /:7002/]]);
  await machines.end([12, 13], 'SIGKILL');
}

await enterOwnNetwork();
const allMachines = shared(async (fixture) => new Machines(fixture, 17));

/** Each test has machines of its own among them. */
function doctorTest(
  name: string,
  body: (machines: Machines, fixture: Fixture) => Promise<void>,
): void {
  const needs = [...MACHINE_NEEDS, 'nft', 'strace', 'prlimit', 'taskset', 'unshare'];
  systemTest(name, async (fixture) => body(await allMachines(), fixture), { needs });
}

describe('kv doctor', { concurrency: true }, () => {
  doctorTest(
    'cluster: it finds the flaws of joiners, a machine and members',
    async (machines, fixture) => {
      const clinic = new Clinic(machines, await TestAuthority.create(join(machines.folder, 'tls')));
      await fixture.step('a healthy cluster', () => clinic.healthy());
      await fixture.step('machines that want to join', () => clinic.joiners());
      await fixture.step('a machine with every flaw', () => clinic.poorMachine());
      await fixture.step('members with flaws', () => clinic.poorMembers());
      await fixture.step('members that are down', () => clinic.lostMembers());
    },
  );
  doctorTest('upgrade: it finds one that has not ended', halfUpgraded);
  doctorTest('groups: it finds their flaws', poorGroups);
  doctorTest('store: it finds one that fills up', fullStore);
  doctorTest('memory: it finds a full one', fullMemory);
  doctorTest('rebuild: it finds one without room', crampedUpgrade);
  doctorTest('values: it finds a damaged file', damagedValue);
  doctorTest('home: a home group that fills while the others are empty', crowdedHome);
  doctorTest('standby: it finds its flaws', poorStandby);
  doctorTest('flags: it finds misplaced nodes, and one that refuses writes', misplacedNodes);
});

const CODES = Object.keys(FINDINGS) as Code[];

systemTest('manual: every finding has a row', async () => {
  const page = readFileSync(join(REPOSITORY, 'docs/operate/doctor.md'), 'utf8');
  const undocumented = CODES.filter((code) => !page.includes(`| \`${code}\` |`));
  assert.deepEqual(undocumented, []);
});

coverageTest('coverage: every finding was caused', () => {
  const uncaused = CODES.filter((code) => !caused.has(code));
  assert.deepEqual(uncaused, []);
});
