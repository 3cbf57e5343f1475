/**
 * Crosses each way to secure a server with each entrance, at the server itself and at each kind of copy.
 * No cell may give data without a login, and each must give it with one.
 *
 * Each source starts open, with a follower that has no login at either side. So every row also secures a
 * source after its copy has begun.
 */
import assert from 'node:assert/strict';
import { readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type Address, addressText } from '../../../src/client/address.ts';
import { HOST } from '../../../src/runtime/testing/ports.ts';
import { EtcdRelease } from '../etcd/release.ts';
import { type Fixture, sideBySide, systemTest } from '../harness/fixture.ts';
import { output, type Started } from '../harness/programs.ts';
import { ask, withRedis } from '../harness/redis-server.ts';
import type { Login, Site } from '../harness/site.ts';
import {
  type Api,
  type Door,
  demandClosedFirst,
  demandSecured,
  doorOf,
  ENTRANCES,
  ETCD_API,
  entrancesOf,
  etcdctl,
  KEY,
  snapshotOf,
  VALUE,
} from './entrances.ts';
import { demandClosedToPeers } from './peers.ts';

const PASSWORD = 'tulip-7';
const as = (user: string): Login => ({ user, password: PASSWORD });
/** The admin that an operator adds to a target, which is otherwise left open. */
const OPERATOR: Login = { user: 'operator', password: 'crocus-8' };
const NEEDS = { needs: ['etcd', 'etcdctl', 'redis-server'] };
const REFUSED = 4;

/** What a way can do to its source. */
interface Source {
  readonly address: Address;
  /** Restarts the nodes with these further flags and variables. */
  restart(flags: readonly string[], env?: NodeJS.ProcessEnv): Promise<void>;
  kv(...words: string[]): Promise<unknown>;
  readonly passwordFile: string;
}

interface Way<Server> {
  readonly name: string;
  readonly login: Login;
  secure(source: Server): Promise<unknown>;
}

const way = <Server>(name: string, user: string, secure: Way<Server>['secure']): Way<Server> => ({
  name,
  login: as(user),
  secure,
});

async function send(address: Address, ...lines: string[]): Promise<void> {
  for (const line of lines) assert.equal(await ask(address, ...line.split(' ')), 'OK', line);
}

async function sendToEtcd(address: Address, ...lines: string[]): Promise<void> {
  for (const line of lines) {
    const { status, output } = await etcdctl(address, null, ...line.split(' '));
    assert.equal(status, 0, output);
  }
}

const enableAuth = (address: Address) =>
  sendToEtcd(address, `user add root:${PASSWORD}`, 'user grant-role root root', 'auth enable');

// biome-ignore format: a table
const WAYS: readonly Way<Source>[] = [
  way('--admin-password-file', 'admin', (it) => it.restart(['--admin-password-file', it.passwordFile])),
  way('--requirepass-file', 'default', (it) => it.restart(['--requirepass-file', it.passwordFile])),
  way('APEX_REQUIREPASS', 'default', (it) => it.restart([], { APEX_REQUIREPASS: PASSWORD })),
  way('CONFIG SET requirepass', 'default', (it) => send(it.address, `CONFIG SET requirepass ${PASSWORD}`)),
  way('ACL SETUSER default', 'default', (it) => send(it.address, `ACL SETUSER default >${PASSWORD}`)),
  way('kv user disable default', 'admin', async (it) => {
    await it.kv('user', 'add', 'admin', '--admin', '--new-password-file', it.passwordFile);
    await it.kv('user', 'disable', 'default');
  }),
  way('auth enable', 'root', (it) => enableAuth(it.address)),
];

// biome-ignore format: a table
const WAYS_OF_REDIS: readonly Way<Address>[] = [
  way('requirepass', 'default', (it) => send(it, `CONFIG SET requirepass ${PASSWORD}`)),
  way('ACL users', 'mover', (it) => send(it, `ACL SETUSER mover on >${PASSWORD} ~* &* +@all`, 'ACL SETUSER default off')),
];

const newTarget = (fixture: Fixture, ...flags: string[]): Promise<Site> =>
  fixture.site({ size: 1, flags });

const addOperator = (target: Site) =>
  send(target.cluster.address(1), `ACL SETUSER operator on >${OPERATOR.password} ~* &* +@all`);

/** A command that copies a source into the cluster at `nodes`. */
interface Copying {
  words(nodes: string): string[];
  readonly env?: NodeJS.ProcessEnv;
}

/** Demands that the tool refuses an open target at which it has no login, and writes no key. */
async function demandRefusal(target: Site, { words, env = {} }: Copying): Promise<void> {
  const { status, output } = await target.attempt(words(target.nodes), { env });
  assert.match(output, /needs a login.*`kv user add admin --admin --to .*--allow-open-copy/);
  assert.equal(status, REFUSED);
  const address = target.cluster.address(1);
  assert.equal(await ask(address, 'DBSIZE'), '0');
  assert.equal((await etcdctl(address, null, 'get', KEY)).output, '');
}

/** Copies into an open target: without a login there, and then with one. Returns the running command. */
async function copyInto(target: Site, copying: Copying): Promise<Started> {
  await demandRefusal(target, copying);
  await addOperator(target);
  return target.start(copying.words(target.nodes), { env: copying.env ?? {}, login: OPERATOR });
}

/** Starts a follower of an open source, without any login. */
async function followOpenly(fixture: Fixture, url: string) {
  const target = await newTarget(fixture);
  const env = { XDG_STATE_HOME: target.cluster.folder };
  const importer = target.start(['import', url, '--to', target.nodes, '--follow'], { env });
  await importer.untilSaid(/caught up/);
  return { target, importer };
}

/** The follower must close its copy, and leave the operator a login: its source's, or a new one. */
async function demandClosedLater(
  { target, importer }: Awaited<ReturnType<typeof followOpenly>>,
  ofSource: Login,
  api: Api | null,
): Promise<number> {
  await importer.untilSaid(/Repeat it with/);
  assert.notEqual(await importer.ended, 0);
  const [, user, file] = /--user (\S+) --password-file (\S+)\./.exec(importer.output) ?? [];
  if (file !== undefined) assert.equal(statSync(file).mode & 0o777, 0o600);
  const login =
    file === undefined ? ofSource : { user: user!, password: readFileSync(file, 'utf8').trim() };
  const entrances = api === null ? ENTRANCES : entrancesOf(api);
  return await demandSecured('a copy from before', doorOf(target.cluster), login, entrances);
}

/** A plain import, and a live move before and after its cut-over. */
async function crossMoves(fixture: Fixture, url: string, api: Api): Promise<number> {
  const importing = (...flags: string[]): Copying => ({
    words: (nodes) => ['import', url, '--to', nodes, ...flags],
  });
  const cross = (what: string, { cluster }: Site) =>
    demandSecured(what, doorOf(cluster), OPERATOR, entrancesOf(api));
  const [plain, live] = await Promise.all([newTarget(fixture), newTarget(fixture)]);
  await (await copyInto(plain, importing())).succeed();
  await (await copyInto(live, importing('--follow'))).untilSaid(/caught up/);
  for (const { cluster } of [plain, live]) await demandClosedFirst(doorOf(cluster), OPERATOR);
  const cells = (await cross('a plain import', plain)) + (await cross('a live move', live));
  await live.kv(importing('--cut-over').words(live.nodes), { login: OPERATOR });
  return cells + (await cross('a finished move', live));
}

async function crossImportedSnapshot(fixture: Fixture, file: string): Promise<number> {
  const target = await newTarget(fixture);
  await (await copyInto(target, { words: (nodes) => ['import', file, '--to', nodes] })).succeed();
  await demandClosedFirst(doorOf(target.cluster), OPERATOR);
  return await demandSecured(
    'an imported snapshot',
    doorOf(target.cluster),
    OPERATOR,
    entrancesOf('etcd'),
  );
}

async function withEtcd<Result>(
  fixture: Fixture,
  restore: string[] | null,
  use: (door: Door) => Promise<Result>,
) {
  const programs = dirname((await output(['sh', '-c', 'command -v etcd'])).trim());
  const folder = fixture.emptyFolder();
  return await new EtcdRelease(fixture, programs).serve(join(folder, 'etcd'), restore, (port) =>
    use({ address: { host: HOST, port }, http: '', folder }),
  );
}

/** The restore has no login, and its moment is from before the source was secured. */
async function crossRestore(
  fixture: Fixture,
  words: readonly string[],
  login: Login,
): Promise<number> {
  const target = await newTarget(fixture);
  await demandRefusal(target, { words: () => [...words, '--prefix', KEY] });
  await demandRefusal(target, { words: () => [...words, '--keep-users'] });
  await target.kv(words);
  await demandClosedFirst(doorOf(target.cluster), login);
  const users = await target.connect({ login }).call(['ACL', 'USERS']);
  assert.doesNotMatch(`${users}`, /kv-restore/);
  return await demandSecured('a restore', doorOf(target.cluster), login);
}

/** A standby while it follows, after a switch-over or a promotion, and the old site after going back. */
async function crossStandby(fixture: Fixture, source: Site, login: Login, promotes: boolean) {
  const target = await newTarget(fixture);
  const env = { APEX_SOURCE_PASSWORD: PASSWORD };
  const verb = (name: string, from: Site, to: Site) => [
    'standby',
    name,
    `apex://${login.user}@${from.nodes}`,
    '--to',
    to.nodes,
  ];
  const importer = await copyInto(target, { words: () => verb('follow', source, target), env });
  await importer.untilSaid(/caught up/);
  const door = doorOf(target.cluster);
  await demandClosedFirst(door, OPERATOR);
  let cells = await demandSecured('a standby', door, OPERATOR);
  cells += await demandClosedToPeers(target, OPERATOR);
  const opening = promotes
    ? [...verb('promote', source, target), '--force']
    : verb('switch-over', source, target);
  await target.kv(opening, { env, login: OPERATOR });
  cells += await demandSecured('an opened standby', door, login);
  const save = ['--save', join(fixture.folder, 'saved.jsonl'), '--clients-moved'];
  await source.kv([...verb('go-back', target, source), ...save], { env, login });
  await source.start(verb('follow', target, source), { env, login }).untilSaid(/caught up/);
  return cells + (await demandSecured('a site that went back', doorOf(source.cluster), login));
}

async function momentIn(site: Site, place: string): Promise<string> {
  return /\d{4}-\d\d-\d\dT[\d:.]+Z/.exec((await site.kv(['backup', 'list', place])).stdout)![0];
}

async function crossCluster(fixture: Fixture, { login, secure }: Way<Source>, promotes: boolean) {
  const [flags, env] = [[] as string[], { ...process.env }];
  const site = await fixture.site({ size: 1, flags: () => flags, env });
  const { cluster } = site;
  const [address, archive] = [cluster.address(1), fixture.emptyFolder()];
  await send(address, `SET ${KEY} ${VALUE}`);
  await sendToEtcd(address, `put ${KEY} ${VALUE}`);
  await site.kv(['backup', 'create', archive]);
  const moment = await momentIn(site, archive);
  const early = await followOpenly(fixture, `apex://${site.nodes}`);
  await secure({
    address,
    passwordFile: fixture.write('password', PASSWORD),
    kv: (...words) => site.kv(words),
    async restart(added, variables = {}) {
      flags.push(...added);
      Object.assign(env, variables);
      await cluster.end(1, 'SIGTERM');
      await cluster.bringBack(1);
    },
  });
  const door = doorOf(cluster);
  let cells = await demandSecured('the source', door, login);
  cells += await demandClosedLater(early, login, null);
  cells += await demandClosedToPeers(site, login);
  await site.kv(['backup', 'create', archive], { login });
  cells += await crossRestore(fixture, ['restore', archive, '--at', moment], login);
  cells += await crossImportedSnapshot(fixture, snapshotOf(door));
  cells += await withEtcd(fixture, [snapshotOf(door)], (etcd) =>
    demandSecured('a snapshot in etcd', etcd, login, ETCD_API),
  );
  cells += await crossStandby(fixture, site, login, promotes);
  return `${cells} cells`;
}

async function crossRedis(fixture: Fixture, { login, secure }: Way<Address>) {
  return await withRedis(
    ['--dir', fixture.folder, '--repl-diskless-sync-delay', '0'],
    async (address) => {
      await send(address, `SET ${KEY} ${VALUE}`);
      const early = await followOpenly(fixture, `redis://${addressText(address)}`);
      await secure(address);
      const url = `redis://${login.user}:${login.password}@${addressText(address)}`;
      const cells =
        (await demandClosedLater(early, login, 'redis')) +
        (await crossMoves(fixture, url, 'redis'));
      return `${cells} cells`;
    },
  );
}

async function crossEtcd(fixture: Fixture) {
  return await withEtcd(fixture, null, async (door) => {
    const [{ address }, login] = [door, as('root')];
    await sendToEtcd(address, `put ${KEY} ${VALUE}`);
    const early = await followOpenly(fixture, `etcd://${addressText(address)}`);
    await enableAuth(address);
    await demandSecured('the source', door, login, ETCD_API);
    let cells = await demandClosedLater(early, login, 'etcd');
    cells += await crossMoves(fixture, `etcd://root:${PASSWORD}@${addressText(address)}`, 'etcd');
    return `${cells + (await crossImportedSnapshot(fixture, snapshotOf(door)))} cells`;
  });
}

const clusterRows = (parity: number) => {
  for (const [at, it] of WAYS.entries()) {
    if (at % 2 === parity)
      systemTest(
        `a cluster with ${it.name}`,
        (fixture) => crossCluster(fixture, it, at % 3 === 0),
        NEEDS,
      );
  }
};

sideBySide(
  () => {
    clusterRows(0);
    systemTest('an etcd with auth enable', crossEtcd, NEEDS);
  },
  () => {
    clusterRows(1);
    for (const it of WAYS_OF_REDIS)
      systemTest(`a Redis with ${it.name}`, (fixture) => crossRedis(fixture, it), NEEDS);
  },
);
