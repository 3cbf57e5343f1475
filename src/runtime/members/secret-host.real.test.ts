/** The peers' secret between daemons, on both nets. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { nodeId } from '../../base/units.ts';
import type { Login } from '../../client/access.ts';
import { RespConnection } from '../../client/resp-connection.ts';
import { PEER_MAGIC } from '../../core/protocol/peer-frame.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import { Daemon } from '../../daemon/daemon.ts';
import { NODE_DEFAULTS } from '../../node/config.ts';
import { TOKEN_HEADER } from '../../operator/status/types.ts';
import { openDataDirectory } from '../disk/data-directory.ts';
import { DaemonLog } from '../log/log.ts';
import { chooseNet, type Implementation } from '../native/choice.ts';
import { loadAddonWithTls } from '../native/load.ts';
import { openListenersFor } from '../native/open.ts';
import { peerGreeting } from '../peers/greeting.ts';
import { secretRequestsOf } from '../peers/secret-request.ts';
import { TestAuthority } from '../testing/certificates.ts';
import {
  good,
  openTestTls,
  removeDirectory,
  temporaryDirectory,
  until,
  usualOptions,
} from '../testing/cluster.ts';
import { freePort, HOST } from '../testing/ports.ts';
import type { TlsMode } from '../tls/node-tls.ts';
import { SECRET_FILE } from './secret-files.ts';

const NETS: Implementation[] = loadAddonWithTls().addon === null ? ['node'] : ['node', 'native'];
const IDS = [1, 2, 3];
const DEFAULT = { user: 'default', password: 'tulip' };
const taken = new Set<number>();
const running = new Map<number, { daemon: Daemon; stop: () => Promise<void> }>();
let folder: string;
let ports: number[];
let logged: string[];
let usual: Start;

interface Start {
  readonly net?: Implementation;
  readonly logins?: readonly Login[];
  readonly level?: number;
  readonly raisesLevel?: boolean;
  readonly tls?: { readonly mode: TlsMode; readonly authority: TestAuthority };
}

beforeEach(async () => {
  folder = await temporaryDirectory();
  ports = [0, await freePort(taken), await freePort(taken), await freePort(taken)];
  logged = [];
});
afterEach(async () => {
  for (const id of [...running.keys()]) await stop(id);
  await removeDirectory(folder);
});

const endpointOf = (id: number) => {
  return { id: nodeId(id), host: HOST, port: ports[id]!, gossipPort: ports[id]! + 1000 };
};
const daemonOf = (id: number): Daemon => running.get(id)!.daemon;
const stop = (id: number): Promise<void> => running.get(id)!.stop();
const fileOf = (id: number): string => join(folder, `apex-${id}`, SECRET_FILE);
const urlOf = (id: number, path: string): string => `http://${HOST}:${ports[id]! + 2000}${path}`;

async function start(number: number, own: Start = {}): Promise<void> {
  const { net = 'node', logins = [], level, raisesLevel = false, tls } = { ...usual, ...own };
  const { id, port, gossipPort } = endpointOf(number);
  const choice = good(chooseNet(net, 'off', 1, loadAddonWithTls));
  const directory = good(openDataDirectory(folder, id));
  const listening = { port, peerPort: null, gossipPort, httpPort: port + 2000 };
  const source = { format: 'json', debug: true, service: '', version: '', node: id } as const;
  const daemon = new Daemon({
    ...usualOptions(),
    config: {
      ...NODE_DEFAULTS,
      id,
      ids: IDS.map(nodeId),
      addresses: new Map(IDS.map((each) => [nodeId(each), `${HOST}:${ports[each]}`])),
      settings: { ...DEFAULT_SETTINGS, featureLevel: level ?? DEFAULT_SETTINGS.featureLevel },
      levelMin: level ?? NODE_DEFAULTS.levelMin,
      raisesLevel,
      segmentBytes: 1024 * 1024,
      regionBytes: 1024 * 1024,
      probePeriodMs: 300,
    },
    listeners: good(await openListenersFor(choice, HOST, listening)),
    directory: directory.path,
    peers: IDS.map(endpointOf),
    log: DaemonLog.to({ write: (line) => logged.push(line) }, source),
    tls: tls ? await openTestTls(tls.mode, id, await tls.authority.node(id)) : null,
    logins,
  });
  const stopIt = async (): Promise<void> => {
    running.delete(id);
    await daemon.close();
    directory.release();
  };
  running.set(id, { daemon, stop: stopIt });
}

/** The first request after a restart may fail, because `fetch` reuses a connection to the stopped node. */
const untilSaid = (id: number, text: RegExp): Promise<void> =>
  until(async () => {
    const response = await fetch(urlOf(id, '/readyz')).catch(() => null);
    return response !== null && text.test(await response.text());
  });

async function untilReady(ids = IDS): Promise<void> {
  for (const id of ids) await untilSaid(id, /^ready/);
}

async function boot(options: Start): Promise<void> {
  usual = options;
  for (const id of IDS) await start(id);
  await untilReady();
  await until(() => IDS.every((id) => daemonOf(id).secret.value !== null));
}

/** Repeats a command at node 1 until it succeeds. */
const run = (line: string, password = ''): Promise<void> =>
  until(async () => {
    const connection = new RespConnection(endpointOf(1), { timeoutMs: 30_000 });
    const commands = [...(password ? [['AUTH', password]] : []), line.split(' ')];
    const replies = await connection.pipeline(commands).finally(() => connection.close());
    return textOf(replies.at(-1)!) === 'OK';
  });

const untilRequired = (isRequired: boolean): Promise<void> =>
  until(() => [...running.values()].every(({ daemon }) => daemon.secret.isRequired === isRequired));

const untilLeaderOf = (ids: number[]): Promise<void> =>
  until(() => ids.some((id) => daemonOf(id).node.state.groups[0]!.raft.leading));

async function secure(): Promise<void> {
  await run(`CONFIG SET requirepass ${DEFAULT.password}`);
  await untilRequired(true);
}

async function replaceDisk(id: number, own: Start = {}): Promise<void> {
  await stop(id);
  rmSync(join(folder, `apex-${id}`), { recursive: true });
  await start(id, own);
}

/** The node says why it is refused, and has heard nothing of the cluster. */
async function untilRefused(id: number, cause: string): Promise<void> {
  await untilSaid(id, new RegExp(`PEER_SECRET_NEEDED: .*${cause}.*--join-password-file`));
  const { node, secret } = daemonOf(id);
  expect([node.state.cluster, node.state.formation!.heard.size]).toEqual([null, 0]);
  expect(secret.value).toBeNull();
}

test.each(NETS)("on the %s net an empty node gets data only for an admin's login", async (net) => {
  await boot({ net });
  await secure();
  await run('ACL SETUSER app on >app ~* &* +@all -@admin +@backup', DEFAULT.password);
  await run('CONFIG SET requirepass rose', DEFAULT.password);
  await replaceDisk(3);
  await untilRefused(3, 'it has no login');
  await until(() => logged.some((line) => /node 3 at .* lacks the peers' secret/.test(line)));
  await replaceDisk(3, { logins: [{ user: 'app', password: 'app' }] });
  await untilRefused(3, 'no admin');

  const passwordFile = join(folder, 'password');
  writeFileSync(passwordFile, DEFAULT.password);
  await replaceDisk(3, { logins: [{ user: 'default', passwordFile }] });
  await untilRefused(3, 'may have been changed');
  writeFileSync(passwordFile, 'rose\n');
  await untilReady();
  const secret = readFileSync(fileOf(1), 'utf8').trim();
  expect(readFileSync(fileOf(3), 'utf8').trim()).toBe(secret);
  expect(logged.filter((line) => line.includes(secret) || line.includes('rose'))).toEqual([]);
  // Signed gossip flows in both directions, and the express links are up.
  await until(() =>
    IDS.every((id) => {
      const { node, net: own } = daemonOf(id);
      const records = [...node.state.swim!.members.values()];
      const isHeard = records.every(({ state, incarnation }) => state === 'alive' && incarnation);
      return isHeard && own.peers.links.every(({ express }) => express.socket !== null);
    }),
  );
});

test('the secret is required once a caller without a login may not change users', async () => {
  await boot({});
  await run('ACL SETUSER admin on >tulip ~* &* +@all');
  await run('ACL SETUSER default resetkeys ~public:* -@backup -acl');
  await untilRequired(true);
});

/** Raises a secured cluster of level 7 while node 3 is down. */
async function raiseWithoutThird(): Promise<void> {
  await boot({ level: 7 });
  await run(`ACL SETUSER default >${DEFAULT.password}`);
  for (const id of IDS) await stop(id);
  // The releases that wrote such data had no secret.
  for (const id of IDS) rmSync(fileOf(id));
  usual = { raisesLevel: true };
  for (const id of [1, 2]) await start(id);
  await untilReady([1, 2]);
  await run('SET key value', DEFAULT.password);
}

test('a member that starts after the raise of older data gets the secret without a login', async () => {
  await raiseWithoutThird();
  await start(3);
  await untilReady();
  await untilRequired(true);
});

test('a member that stays away after the raise of older data delays the secret only for a minute', async () => {
  await raiseWithoutThird();
  const now = performance.now.bind(performance);
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + 60_000);
  onTestFinished(() => clock.mockRestore());
  await untilRequired(true);
  await start(3, { logins: [DEFAULT] });
  await untilReady();
});

test.each(NETS)('on the %s net a restarted node hears no stranger, even alone', async (net) => {
  await boot({ net });
  await secure();
  for (const id of IDS) await stop(id);
  await start(1);
  await until(() => daemonOf(1).node.state.phase === 'serving');
  // A frame that reaches the node is counted, because its checksum is wrong.
  const frame = Buffer.alloc(80 * 1024);
  for (let at = 0; at < frame.length; at += 80) {
    frame.writeUInt32LE(PEER_MAGIC, at);
    frame.set([1, 1, 0, 0, 80], at + 4);
  }
  for (const isExpress of [false, true]) {
    const socket = connect(ports[1]!, HOST).on('error', () => {});
    socket.resume().write(Buffer.concat([peerGreeting(nodeId(2), isExpress), frame]));
    await new Promise((resolve) => socket.on('close', resolve));
  }
  expect(daemonOf(1).node.state.counters.badFrames).toBe(0);
  const { gossipKeys } = daemonOf(1).net.peers;
  expect([gossipKeys.open(Uint8Array.of(2)), gossipKeys.seal(2, frame)]).toEqual([null, null]);
});

test("an open cluster gives its secret only to the process at a member's address", async () => {
  await boot({});
  const request = { ticket: new Uint8Array(32), user: 'default', password: Uint8Array.of(1) };
  const ask = secretRequestsOf(nodeId(3), null);
  expect(await ask(endpointOf(1), false, request)).toMatchObject({ code: 'PEER_SECRET_NEEDED' });
  const { ticket, value } = daemonOf(3).secret;
  // A member that was running then may still ask after the cluster has got a password.
  await secure();
  expect(await ask(endpointOf(1), false, { ...request, ticket })).toEqual(new Uint8Array(value!));
});

test("a node with another secret takes the leader's, and a reopened cluster needs none", async () => {
  await boot({});
  await stop(3);
  writeFileSync(fileOf(3), 'ab'.repeat(32));
  await untilLeaderOf([1, 2]);
  await start(3);
  await until(() => readFileSync(fileOf(3), 'utf8') === readFileSync(fileOf(1), 'utf8'));
  await secure();
  await run('ACL SETUSER default nopass', DEFAULT.password);
  await untilRequired(false);
  await replaceDisk(3);
  await untilReady();
});

test.each(['allow', 'require-peers'] as const)(
  'under --tls %s a certificate gets an empty node the secret',
  async (mode) => {
    const authority = await TestAuthority.create(join(folder, 'tls'));
    await boot({ net: NETS.at(-1)!, tls: { mode, authority } });
    await secure();
    await replaceDisk(3);
    await untilReady();
    await until(() => daemonOf(3).secret.value !== null);
  },
);

test("a stranger at a member's HTTP port is no peer, and vouches for no login", async () => {
  await boot({});
  await secure();
  await stop(3);
  await until(() => daemonOf(1).net.peers.links.some((link) => !link.isUp));
  await untilReady([1]);
  let requests = 0;
  const stranger = createServer((_, response) => response.end(`{"isMine":${++requests > 0}}`));
  await new Promise<void>((resolve) => stranger.listen(ports[3]! + 2000, HOST, resolve));
  const statusWith = async (headers: Record<string, string>) =>
    (await fetch(urlOf(1, '/api/v1/status'), { headers })).status;
  const asPeer = await statusWith({ 'x-apex-node': '3.mine' });
  const withToken = await statusWith({ [TOKEN_HEADER]: 'made-up' });
  stranger.close();
  expect([asPeer, withToken, requests]).toEqual([401, 401, 0]);
});
