/** The record of revoked certificates. The reference checks each reply and the audit trail. */
import { expect, test } from 'vitest';
import type { Settings } from '../../../src/core/types.ts';
import { startScenario } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const [A, B] = ['a'.repeat(64), 'b'.repeat(64)];
const [DONE, NOTHING] = [':1\r\n', ':0\r\n'];

function start(settings: Partial<Settings> = {}) {
  const scenario = startScenario(3, { settings });
  scenario.until(() => scenario.replica(3)?.store.settings != null);
  scenario.pass(500);
  for (const client of scenario.workload) client.isStopped = true;
  const ask = (words: string, node = scenario.follower()): string =>
    new ScriptedRedisClient(scenario, node, '127.0.0.1:1').ask(`CERTIFICATE ${words}`)[0]!;
  return { scenario, ask };
}

test.each([1, 3])(
  'with %d groups, a node knows the revocations before it admits a client',
  (groupCount) => {
    const { scenario, ask } = start({ groupCount });
    const lines = [
      `REVOKE ${A} ann`,
      `REVOKE ${A} again`,
      `revoke ${B} bob force`,
      `UNREVOKE ${A}`,
      `UNREVOKE ${A}`,
    ];
    expect(lines.map((line) => ask(line))).toEqual([DONE, NOTHING, DONE, DONE, NOTHING]);
    expect(ask('REVOKED')).toBe(`*1\r\n*2\r\n$64\r\n${B}\r\n$3\r\nbob\r\n`);
    scenario.pass(300);
    const id = scenario.follower();
    for (const restart of [() => scenario.powerCycle([id]), () => scenario.replaceDisk(id)]) {
      restart();
      scenario.until(() => scenario.state(id).connections.logins.users.isKnown, { stepUs: 100 });
      expect(scenario.state(id).userWatch.revoked.digests).toEqual([B]);
    }
    expect(ask(`UNREVOKE ${B}`)).toBe(DONE);
    scenario.until(() => scenario.state(id).userWatch.revoked.digests.length === 0);
  },
);

test.each(['restarted', 'was cut off'])(
  'without users, a node that %s serves nobody before its host has closed the revoked connections',
  (how) => {
    const { scenario, ask } = start();
    const [leader, id] = [scenario.awaitLeader(), scenario.follower()];
    scenario.takeFirstSnapshot(id);
    scenario.pass(500);
    scenario.isolate(id);
    expect(ask(`REVOKE ${A} ann`, leader)).toBe(DONE);
    if (how === 'restarted') scenario.powerCycle([id]);
    scenario.pass(how === 'restarted' ? 500 : 6000);
    const client = new ScriptedRedisClient(scenario, id, '127.0.0.1:1');
    client.send(['SET stolen 1']);
    scenario.until(() => scenario.replica(id)!.routing.parkedCount > 0);
    scenario.heal();
    const { userWatch, connections } = scenario.state(id);
    scenario.until(() => userWatch.revoked.revision > 0, { stepUs: 50 });
    // Watchers and subscribers are served whenever the users are known.
    expect(connections.logins.users.isKnown).toBe(false);
    const second = new ScriptedRedisClient(scenario, id, '127.0.0.1:2');
    expect(second.ask('SET stolen 2')[0]).toContain('UNAVAILABLE');
    expect(client.texts(1)[0]).toContain('UNAVAILABLE');
    scenario.until(() => connections.logins.users.isKnown);
    expect(client.ask('EXISTS stolen')).toEqual([NOTHING]);
  },
);

test('without users, a node that knows the revocations holds requests while it is cut off', () => {
  const { scenario, ask } = start();
  expect(ask(`REVOKE ${A} ann`)).toBe(DONE);
  scenario.converge();
  const id = scenario.follower();
  scenario.isolate(id);
  scenario.pass(6000);
  const client = new ScriptedRedisClient(scenario, id, '127.0.0.1:1');
  client.send(['INCR held']);
  scenario.pass(100);
  scenario.heal();
  expect(client.texts(1)).toEqual([DONE]);
});

test('invalid words revoke nothing', () => {
  const { ask } = start();
  expect(ask(`REVOKE ${A}a ann`)).toContain('64 hexadecimal digits');
  expect(ask(`UNREVOKE ${A.toUpperCase()}`)).toContain('64 hexadecimal digits');
  expect(ask(`REVOKE ${A} ${B}b`)).toContain('a label has');
  expect(ask(`REVOKE ${A} ann FORCE now`)).toContain('syntax error');
  expect(ask('REVOKED')).toBe('*0\r\n');
});
