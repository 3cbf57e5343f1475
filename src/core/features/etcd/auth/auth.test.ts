/** The limits of ETCDAUTH. sim/scenarios/etcd/etcd-operators.test.ts has its use in a cluster. */
import { expect, test } from 'vitest';
import { ROLES_MAX } from '../../../access/etcd-rules.ts';
import { GRANTS_MAX } from '../../../access/rules.ts';
import { Replica } from '../../../apply/testing/fixture.ts';
import { reply } from '../../../apply/testing/fixture-words.ts';
import { AUTH_ERROR } from './errors.ts';

function start(settings = {}) {
  const replica = Replica.formed(settings);
  return (line: string, ...more: string[]): string =>
    reply(replica, [...line.split(' '), ...more])
      .replace(/^-ERR /, '')
      .trimEnd();
}

const rules = (length: number, ruleOf: (n: number) => string) =>
  Array.from({ length }, (_, n) => ruleOf(n));

test('no name, password or pattern adds a rule of its own', () => {
  const run = start();
  run('ETCDAUTH ADDROLE r');
  const before = run('ACL LIST');
  for (const word of ['a +@all', 'a\nb', 'a\0', 'a*b', 'a'.repeat(600)]) {
    expect(run('ETCDAUTH ADDUSER', word, 'resetpass')).toBe(AUTH_ERROR.BAD_NAME.text);
    expect(run('ETCDAUTH ADDROLE', word)).toBe(AUTH_ERROR.BAD_NAME.text);
    expect(run('ETCDAUTH GRANTKEYS r RW', word)).toBe(AUTH_ERROR.BAD_KEY.text);
  }
  for (const line of ['ADDUSER a nopass', 'ADDUSER a +@all', 'GRANTKEYS r RW~ *'])
    expect(run(`ETCDAUTH ${line}`)).toBe(AUTH_ERROR.INVALID_CHANGE.text);
  expect(run('ETCDAUTH ADDUSER etcd-role/x resetpass')).toBe(AUTH_ERROR.BAD_NAME.text);
  expect(run('ACL LIST')).toBe(before);
});

test('roles, permissions and the record are bounded, and a full record can still be closed', () => {
  const run = start();
  run('ACL SETUSER root on %etcd-role=root', ...rules(ROLES_MAX - 1, (n) => `%etcd-role=${n}`));
  const grants = rules(GRANTS_MAX, (n) => `%R:etcd~${n}`.padEnd(512, 'x'));
  for (const name of 'abc')
    expect(run(`ACL SETUSER etcd-role/${name} %etcd-managed`, ...grants)).toBe('+OK');
  expect(run('ETCDAUTH GRANTROLE root a')).toBe(AUTH_ERROR.TOO_MANY_ROLES.text);
  expect(run('ETCDAUTH GRANTKEYS a R k')).toBe(AUTH_ERROR.TOO_MANY_PERMISSIONS.text);
  expect(run('ETCDAUTH ADDROLE d')).toBe(AUTH_ERROR.NO_ROOM.text);
  for (const line of [
    'ACL SETUSER ann on',
    'ETCDAUTH ENABLE',
    'ETCDAUTH DELROLE a',
    'ETCDAUTH ADDROLE d',
  ])
    expect(run(line)).toBe('+OK');
});

test('a new role does not go to the users of an earlier one with its name', () => {
  const run = start();
  for (const line of ['ADDROLE r', 'ADDUSER a resetpass', 'GRANTROLE a r']) run(`ETCDAUTH ${line}`);
  run('ACL DELUSER etcd-role/r');
  expect(run('ACL GETUSER a')).toContain('%etcd-role=r');
  run('ETCDAUTH ADDROLE r');
  expect(run('ACL GETUSER a')).not.toContain('%etcd-role');
});

test('level 5 does not know the rules', () => {
  expect(start({ featureLevel: 5 })('ACL SETUSER a %etcd-role=root')).toContain('Syntax error');
});
