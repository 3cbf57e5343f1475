/** Apply keeps the last admin. */
import { expect, test } from 'vitest';
import { LAST_ADMIN } from '../access/last-admin.ts';
import { HASH_START } from '../access/rules.ts';
import { SINCE } from '../capabilities.ts';
import { Replica } from './testing/fixture.ts';
import { reply } from './testing/fixture-words.ts';

const HASH = `${HASH_START}${'a'.repeat(22)}$${'a'.repeat(43)}`;
const REFUSED = `-ERR ${LAST_ADMIN}`;

function start(settings = {}) {
  const replica = Replica.formed(settings);
  return (line: string): string => reply(replica, line.split(' ')).trimEnd();
}

const REMOVALS = [
  'off',
  'reset',
  'resetpass',
  'nocommands',
  '-@admin',
  '-@dangerous',
  '-acl',
  '-acl|setuser',
];

test.each(REMOVALS)('the rule %s is refused for the only admin', (rule) => {
  const run = start();
  expect(run(`ACL SETUSER default ${rule}`)).toBe(REFUSED);
  expect(run(`ACL SETUSER ann on #${HASH} +@all`)).toBe('+OK');
  expect(run(`ACL SETUSER default ${rule} off`)).toBe('+OK');
  const before = run('ACL LIST');
  expect(run(`ACL SETUSER ann ${rule}`)).toBe(REFUSED);
  expect(run('ACL LIST')).toBe(before);
});

test('of two admins, only one can be removed', () => {
  const run = start();
  for (const name of ['ann', 'bob']) run(`ACL SETUSER ${name} on #${HASH} +@all`);
  run('ACL SETUSER default off');
  expect(run('ACL DELUSER ann bob')).toBe(REFUSED);
  expect(run('ACL DELUSER ann')).toBe(':1');
  expect(run('ACL DELUSER bob')).toBe(REFUSED);
  expect(run(`ACL SETUSER bob !${HASH}`)).toBe(REFUSED);
});

test('an admin who has only a certificate counts, and stays', () => {
  const run = start();
  run('ACL SETUSER ann on +@all');
  expect(run('ACL SETUSER default off')).toBe('+OK');
  expect(run('ACL DELUSER ann')).toBe(REFUSED);
});

test('earlier levels let the last admin go', () => {
  const run = start({ featureLevel: SINCE.securedEntrances - 1 });
  expect(run('ACL SETUSER default off')).toBe('+OK');
});
