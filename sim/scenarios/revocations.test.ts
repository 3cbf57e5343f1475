/** The record of revoked certificates. The reference checks each reply and the audit trail. */
import { expect, test } from 'vitest';
import { DEFAULT_SETTINGS } from '../../src/core/settings.ts';
import { startScenario } from './directed.ts';
import { ScriptedRedisClient } from './redis-client.ts';

const [A, B] = ['a'.repeat(64), 'b'.repeat(64)];
const [DONE, NOTHING] = [':1\r\n', ':0\r\n'];

function start(settings: Partial<typeof DEFAULT_SETTINGS> = {}) {
  const scenario = startScenario(3, { settings: { ...DEFAULT_SETTINGS, ...settings } });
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

test('invalid words revoke nothing', () => {
  const { ask } = start();
  expect(ask(`REVOKE ${A}a ann`)).toContain('64 hexadecimal digits');
  expect(ask(`UNREVOKE ${A.toUpperCase()}`)).toContain('64 hexadecimal digits');
  expect(ask(`REVOKE ${A} ${B}b`)).toContain('a label has');
  expect(ask(`REVOKE ${A} ann FORCE now`)).toContain('syntax error');
  expect(ask('REVOKED')).toBe('*0\r\n');
});

test('below feature level 6 nothing is revoked', () => {
  expect(start({ featureLevel: 5 }).ask(`REVOKE ${A} ann`)).toMatch(
    /FEATURE_LEVEL_TOO_LOW|unknown/,
  );
});
