/** A node that was given a password closes an open cluster, and replaces no password. */
import { expect, test } from 'vitest';
import { NEVER } from '../../../src/base/units.ts';
import { FEATURE_LEVEL_MAX, SERVED_LEVEL_MIN } from '../../../src/core/capabilities.ts';
import { hashOf } from '../../world/passwords.ts';
import { startScenario } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const OK = '+OK\r\n';
const ALL = '~* &* +@all';
const REQUIREPASS = `default 0 on #${hashOf('flag')} ${ALL}`;
const ADMIN = `admin 0 on #${hashOf('flag')} ${ALL}\ndefault 0 off -@all`;

/** The cluster is open, and has a user. */
function start(featureLevel = FEATURE_LEVEL_MAX) {
  const scenario = startScenario(3, { settings: { featureLevel } }, { clients: 0 });
  scenario.converge();
  const leader = scenario.awaitLeader();
  const ask = (node: number, ...lines: string[]) =>
    new ScriptedRedisClient(scenario, node).ask(...lines);
  expect(ask(leader, 'ACL SETUSER shop reset on >shop ~shop:* -@all +@read')).toEqual([OK]);
  const follower = scenario.others(leader)[0]!;
  const restartWith = (firstUsers: string): void => {
    scenario.converge();
    scenario.cluster.ownKnobs.set(follower, { firstUsers });
    scenario.kill(follower);
    scenario.start(follower);
  };
  const settle = (): void => {
    scenario.pass(3000);
    scenario.converge();
  };
  return { scenario, leader, follower, ask, restartWith, settle };
}

test.each([
  ['default', REQUIREPASS, SERVED_LEVEL_MIN],
  ['default', REQUIREPASS, FEATURE_LEVEL_MAX],
  ['admin', ADMIN, SERVED_LEVEL_MIN],
  ['admin', ADMIN, FEATURE_LEVEL_MAX],
])("a follower's password for %s closes all nodes (%#)", (user, firstUsers, level) => {
  const { scenario, follower, ask, restartWith, settle } = start(level);
  restartWith(firstUsers);
  const { users } = scenario.state(follower).connections.logins;
  scenario.until(() => users.isKnown, { stepUs: 100 });
  expect(users.anonymous).toBeNull();
  settle();
  for (const node of [1, 2, 3]) {
    expect(ask(node, 'GET k')[0]).toMatch(/^-NOAUTH/);
    expect(ask(node, `AUTH ${user} flag`, 'SET k v', 'AUTH shop shop')).toEqual([OK, OK, OK]);
  }
  expect(users.find(user)!.passwords).toEqual([hashOf('flag')]);
});

test('a password that is set while the flag is on its way stays the only one', () => {
  const { scenario, leader, follower, ask, restartWith, settle } = start();
  restartWith(REQUIREPASS);
  const { userWatch } = scenario.state(follower);
  scenario.until(() => userWatch.seedAt !== NEVER, { stepUs: 100 });
  const dueAt = userWatch.seedAt;
  const held = scenario.hold(follower, leader);
  scenario.until(() => userWatch.seedAt !== dueAt, { stepUs: 100 });
  expect(ask(leader, 'CONFIG SET requirepass new')).toEqual([OK]);
  scenario.release(held);
  settle();
  expect(ask(follower, 'AUTH flag')[0]).toMatch(/^-WRONGPASS/);
  expect(ask(follower, 'AUTH new')).toEqual([OK]);
});

test('an admin keeps the password that it has', () => {
  const { leader, ask, restartWith, settle } = start();
  expect(ask(leader, `ACL SETUSER admin reset on >own ${ALL}`)).toEqual([OK]);
  restartWith(ADMIN);
  settle();
  const replies = ask(leader, 'GET k', 'AUTH admin flag', 'AUTH admin own');
  expect(replies.map((it) => it.split(' ')[0])).toEqual(['-NOAUTH', '-WRONGPASS', OK]);
});

test('default takes the password if the user admin is no admin', () => {
  const { leader, ask, restartWith, settle } = start();
  expect(ask(leader, 'ACL SETUSER admin reset on >own -@all +@read')).toEqual([OK]);
  restartWith(ADMIN);
  settle();
  expect(ask(leader, 'GET k')[0]).toMatch(/^-NOAUTH/);
  expect(ask(leader, 'AUTH flag', 'SET k v')).toEqual([OK, OK]);
});

test('a node with the flag refuses to open the cluster, and closes it if another node does', () => {
  const { leader, follower, ask, restartWith, settle } = start();
  restartWith(REQUIREPASS);
  settle();
  const opening = ['AUTH flag', 'ACL SETUSER default nopass'];
  expect(ask(follower, ...opening)[1]).toContain('this node was given a password');
  expect(ask(leader, ...opening)).toEqual([OK, OK]);
  settle();
  expect(ask(leader, 'GET k')[0]).toMatch(/^-NOAUTH/);
});
