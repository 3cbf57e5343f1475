/** A node that may have missed a change of users admits nobody. */
import { expect, test } from 'vitest';
import {
  CHANNEL,
  newPeerFrameView,
  nextMessage,
  readPeerFrame,
} from '../../../src/core/protocol/peer-frame.ts';
import { REQUEST } from '../../../src/core/protocol/wire.ts';
import { hashOf } from '../../world/passwords.ts';
import { startScenario } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const HEARTBEAT_BYTES = 64;
const OK = '+OK\r\n';
const error = (word: string): unknown => expect.stringMatching(new RegExp(`^-${word}`));
const NO_VERDICT = error('(CLUSTERDOWN|REFUSED) UNAVAILABLE');

/** Whether the frame has a part of a snapshot, or a Raft message longer than `bytes`. */
function hasData(frame: Uint8Array, bytes: number): boolean {
  const view = newPeerFrameView();
  if (readPeerFrame(view, frame) !== null) return false;
  while (nextMessage(view)) {
    const hasEntries = view.channel === CHANNEL.RAFT && view.bodyBytes > bytes;
    if (hasEntries || view.channel === CHANNEL.SNAPSHOT) return true;
  }
  return false;
}

function start(knobs = {}) {
  const timing = { electionTimeoutMs: 1000, heartbeatMs: 200 };
  const scenario = startScenario(3, { ...timing, ...knobs }, { clients: 0 });
  scenario.converge();
  const leader = scenario.awaitLeader();
  const follower = scenario.others(leader)[0]!;
  const at = (node: number) => new ScriptedRedisClient(scenario, node);
  const admin = at(leader);
  const close = () => {
    const changes = ['ACL SETUSER admin reset on >pw ~* &* +@all', 'AUTH admin pw'];
    for (const line of [...changes, 'ACL SETUSER default off']) {
      expect(admin.ask(line)).toEqual([OK]);
    }
  };
  /** The follower gets only heartbeats. If it answered them, entries would share their frames. */
  const starve = () =>
    scenario.world.net.drop(({ source, target, bytes }) =>
      target === follower
        ? hasData(bytes, HEARTBEAT_BYTES)
        : source === follower && hasData(bytes, 0),
    );
  const findsLeader = () => scenario.replica(follower)?.raft.leader === leader;
  return { scenario, leader, follower, at, admin, close, starve, findsLeader };
}

type Setting = ReturnType<typeof start>;

test.each<[string, (it: Setting) => void, (it: Setting) => void]>([
  [
    'comes back with an empty disk',
    (it) => it.scenario.kill(it.follower),
    (it) => it.scenario.replaceDisk(it.follower),
  ],
  [
    'was suspended',
    (it) => it.scenario.suspend(it.follower),
    (it) => it.scenario.resume(it.follower),
  ],
  ['only lags', () => {}, () => {}],
])('a follower that %s forwards nothing for a stranger', (_, leave, comeBack) => {
  const it = start();
  const { scenario, follower, at, admin } = it;
  const rule = it.starve();
  leave(it);
  it.close();
  scenario.pass(6000);
  comeBack(it);
  scenario.until(it.findsLeader);
  const stranger = at(follower);
  expect(stranger.ask('SET k stolen', 'SLOWLOG GET')).toEqual([NO_VERDICT, NO_VERDICT]);
  scenario.release(rule);
  scenario.converge();
  scenario.pass(100);
  expect(stranger.ask('SET k stolen')).toEqual([error('NOAUTH')]);
  expect(at(follower).ask('AUTH admin pw', 'GET k')).toEqual([OK, '$-1\r\n']);
  expect(admin.ask('GET k')).toEqual(['$-1\r\n']);
});

test.each([1, 4])('an emptied node admits nobody before a peer reaches it (%i groups)', (count) => {
  const settings = { groupCount: count };
  const { scenario, follower, at, close } = start({ settings });
  close();
  scenario.converge();
  scenario.isolate(follower);
  scenario.replaceDisk(follower);
  const isRefused = () => {
    for (const line of ['MONITOR', 'CLIENT LIST', 'SLOWLOG GET', 'CONFIG RESETSTAT', 'GET k']) {
      expect(at(follower).ask(line), line).toEqual([NO_VERDICT]);
    }
    for (const line of ['AUTH admin pw', 'AUTH default pw', 'HELLO 3 AUTH admin pw']) {
      expect(at(follower).ask(line), line).toEqual([NO_VERDICT]);
    }
    const native = scenario.client(follower);
    native.send(REQUEST.AUTH, 'admin', 'pw');
    expect(native.answer()?.code).toBe('UNAVAILABLE');
  };
  scenario.pass(1000);
  isRefused();
  scenario.powerCycle([follower]);
  scenario.pass(1000);
  isRefused();
  scenario.heal();
  const { users } = scenario.state(follower).connections.logins;
  scenario.until(() => users.isKnown, { stepUs: 100 });
  expect(at(follower).ask('MONITOR', 'AUTH admin pw')).toEqual([error('NOAUTH'), OK]);
});

test("an emptied node does not take the first admin's password, which may have changed", () => {
  const firstUsers = `admin 0 on #${hashOf('first')} ~* &* +@all\ndefault 0 off -@all`;
  const scenario = startScenario(3, { firstUsers }, { clients: 0 });
  scenario.converge();
  scenario.isolate(3);
  scenario.replaceDisk(3);
  scenario.pass(1000);
  expect(new ScriptedRedisClient(scenario, 3).ask('AUTH admin first')).toEqual([NO_VERDICT]);
});

test('a node of a new cluster answers PING, and admits all as soon as it has the settings', () => {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.isolate(3);
  scenario.pass(1000);
  const client = new ScriptedRedisClient(scenario, 3);
  expect(client.ask('PING')).toEqual(['+PONG\r\n']);
  scenario.heal();
  scenario.until(() => scenario.state(3).ring !== null, { stepUs: 100 });
  expect(scenario.state(3).connections.logins.users.isKnown).toBe(true);
  scenario.converge();
  expect(client.ask('SET k v', 'MONITOR')).toEqual([OK, OK]);
});

test.each(['restarted', 'was cut off'])('a node that %s drops the requests that waited', (how) => {
  const { scenario, follower, at, admin, close } = start();
  admin.ask('SET other v');
  scenario.converge();
  scenario.takeFirstSnapshot(follower);
  scenario.pass(500);
  scenario.isolate(follower);
  close();
  if (how === 'restarted') scenario.powerCycle([follower]);
  scenario.pass(how === 'restarted' ? 500 : 6000);
  const stranger = at(follower);
  stranger.send(['SET k stolen']);
  scenario.until(() => scenario.replica(follower)!.routing.parkedCount > 0);
  scenario.heal();
  expect(stranger.texts(1)).toEqual([NO_VERDICT]);
  expect(admin.ask('GET k')).toEqual(['$-1\r\n']);
});

test.each(['stood still', 'was cut off'])("a node that %s holds a user's requests", (how) => {
  const { scenario, follower, at, admin, close } = start();
  close();
  scenario.converge();
  const user = at(follower);
  expect(user.ask('AUTH admin pw')).toEqual([OK]);
  if (how === 'stood still') scenario.pause(follower);
  else scenario.isolate(follower);
  expect(admin.ask('RPUSH q job')).toEqual([':1\r\n']);
  scenario.pass(6000);
  user.send(['INCR n', 'GET n', 'BLMOVE q done LEFT LEFT 0']);
  scenario.pass(100);
  if (how === 'stood still') scenario.resume(follower);
  else scenario.heal();
  expect(user.texts(3)).toEqual([':1\r\n', '$1\r\n1\r\n', '$3\r\njob\r\n']);
});

test('a held request goes on as soon as the node has caught up, without another frame', () => {
  const { scenario, leader, follower, at, admin, close, starve } = start();
  close();
  scenario.converge();
  const user = at(follower);
  expect(user.ask('AUTH admin pw')).toEqual([OK]);
  const rule = starve();
  admin.ask('SET other v');
  scenario.pass(6000);
  user.send(['SET k v']);
  const { routing } = scenario.replica(follower)!;
  scenario.until(() => routing.parkedCount > 0);
  scenario.release(rule);
  scenario.until(() => scenario.state(follower).connections.logins.users.isKnown, { stepUs: 50 });
  scenario.hold(leader, follower);
  scenario.pass(3);
  expect(routing.parkedCount).toBe(0);
});

test.each(['SET k stolen', 'BLPOP q 0'])('a held %s does not outlast its right', (request) => {
  const { scenario, follower, at, admin, close, starve } = start();
  close();
  admin.ask('ACL SETUSER app reset on nopass ~* +@all', 'RPUSH q job');
  scenario.converge();
  const user = at(follower);
  expect(user.ask('AUTH app any')).toEqual([OK]);
  const rule = starve();
  expect(admin.ask('ACL SETUSER app reset on nopass ~app:* +@all')).toEqual([OK]);
  scenario.pass(6000);
  user.send([request]);
  scenario.pass(500);
  scenario.release(rule);
  expect(user.texts(1)).toEqual([error('(CLUSTERDOWN|NOPERM)')]);
  scenario.converge();
  expect(admin.ask('GET k', 'LLEN q')).toEqual(['$-1\r\n', ':1\r\n']);
});

test('a node takes the users of a snapshot that it installs', () => {
  const { scenario, follower, at, admin, close } = start({ trailingEntries: 0 });
  close();
  admin.ask('ACL SETUSER app reset on >pw ~* &* +@all');
  scenario.converge();
  const user = at(follower);
  expect(user.ask('AUTH app pw', 'SET k v')).toEqual([OK, OK]);
  scenario.isolate(follower);
  expect(admin.ask('ACL SETUSER app reset on >pw ~app:* &* +@all')).toEqual([OK]);
  const leader = scenario.awaitLeader();
  scenario.takeFirstSnapshot(leader);
  scenario.pass(500);
  scenario.heal();
  scenario.converge();
  expect(scenario.snapshotIndex(follower)).toBeGreaterThan(0);
  expect(user.ask('SET k stolen')).toEqual([error('NOPERM')]);
});

test('a request is held no longer than the usual deadline', () => {
  const { scenario, follower, at, admin, close, starve } = start();
  close();
  scenario.converge();
  const user = at(follower);
  expect(user.ask('AUTH admin pw')).toEqual([OK]);
  starve();
  admin.ask('SET other v');
  scenario.pass(6000);
  expect(user.ask('SET k late')).toEqual([NO_VERDICT]);
  expect(admin.ask('GET k')).toEqual(['$-1\r\n']);
});

test('without users, a follower that is far behind forwards as before', () => {
  const { scenario, follower, at, admin, starve } = start();
  starve();
  expect(admin.ask('SET k v')).toEqual([OK]);
  scenario.pass(6000);
  expect(at(follower).ask('EXISTS k')).toEqual([':1\r\n']);
});

test('a restarted node without a leader trusts its snapshot, unless its log changes the users', () => {
  const { scenario, follower, at, close } = start();
  close();
  scenario.converge();
  const restartAlone = () => {
    scenario.isolate(follower);
    scenario.powerCycle([follower]);
    scenario.pass(1000);
    return at(follower).ask('AUTH admin pw');
  };
  expect(restartAlone()).toEqual([NO_VERDICT]);
  scenario.heal();
  scenario.converge();
  scenario.takeFirstSnapshot(follower);
  scenario.pass(500);
  expect(restartAlone()).toEqual([OK]);
});

test('a user can log in at a follower as soon as it is added', () => {
  const { follower, at, admin } = start();
  const client = at(follower);
  for (let n = 0; n < 5; n++) {
    expect(admin.ask(`ACL SETUSER u${n} reset on >pw +@all`)).toEqual([OK]);
    expect(client.ask(`AUTH u${n} pw`)).toEqual([OK]);
  }
});

test('a monitor is closed when its user may no longer read every key', () => {
  const { scenario, follower, at, admin } = start();
  admin.ask('ACL SETUSER ops reset on nopass ~* &* +@all');
  scenario.converge();
  const monitor = at(follower);
  expect(monitor.ask('AUTH ops any', 'MONITOR')).toEqual([OK, OK]);
  admin.ask('ACL SETUSER ops reset on nopass ~ops:* &* +@all');
  scenario.until(() => monitor.isClosed);
});

test('a cluster with first users is closed from its start, and they enter the log once', () => {
  const firstUsers = `admin 0 on #${hashOf('pw')} ~* &* +@all\ndefault 0 off -@all`;
  const scenario = startScenario(3, { firstUsers }, { clients: 0 });
  scenario.until(() => scenario.state(1).phase === 'serving');
  const stranger = new ScriptedRedisClient(scenario, 1);
  expect(stranger.ask('SET k v')).toEqual([error('(NOAUTH|CLUSTERDOWN)')]);
  scenario.converge();
  scenario.pass(200);
  const admin = new ScriptedRedisClient(scenario, 1);
  const change = 'ACL SETUSER admin reset on >new ~* &* +@all';
  expect(admin.ask('AUTH admin pw', change)).toEqual([OK, OK]);
  scenario.powerCycle([1, 2, 3]);
  scenario.converge();
  scenario.pass(200);
  const replies = new ScriptedRedisClient(scenario, 2).ask('AUTH admin pw', 'AUTH admin new');
  expect(replies).toEqual([error('WRONGPASS'), OK]);
});

test('a client at a public address acts only as a user who has a password', () => {
  const { scenario, leader, admin } = start();
  const outsider = new ScriptedRedisClient(scenario, leader, '192.0.2.1:5000');
  const denied = error('DENIED PROTECTED_MODE .*--protected-mode off');
  expect(outsider.ask('SET k v', 'AUTH default any', 'GET k')).toEqual([denied, OK, denied]);
  expect(admin.ask('ACL SETUSER app on >pw ~* +@all')).toEqual([OK]);
  const replies = outsider.ask('AUTH app pw', 'SET k v', 'RESET', 'GET k');
  expect(replies).toEqual([OK, OK, '+RESET\r\n', denied]);
});
