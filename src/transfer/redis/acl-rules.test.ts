import { expect, test } from 'vitest';
import { isStockUser, listedUserOf } from './acl-rules.ts';

const HASH = `#${'a'.repeat(64)}`;

test.each([
  [`app on sanitize-payload ${HASH} ~app:* %R~shared resetchannels -@all +@read +get`, []],
  ['app on ~*:cache &news.? +@all', ['the rule ~*:cache', 'the rule &news.?']],
  [
    'app -@all +ts.get +select|1 -nosuch',
    ['+ts.get', '+select|1', '-nosuch'].map((it) => `the rule ${it}`),
  ],
  ['app on (~a* +get) (~b* +get)', ['the rule (~a* +get)', 'the rule (~b* +get)']],
  ['app on ~* resetchannels alldbs -@all +get', []],
  ['app on hunter2 db=0,1', ['one of its rules', 'the rule db=0,1']],
  [`a:b ${HASH} ${HASH} ${HASH}`, ['its name', 'its passwords']],
])('of the user %s, a cluster refuses %j', (line, wanted) => {
  const { refused } = listedUserOf(`user ${line}`);
  expect(refused.map((it) => it.split(': ')[0])).toEqual(wanted);
});

test.each([
  ['default on nopass ~* &* +@all', true],
  ['default on nopass sanitize-payload ~* &* alldbs +@all', true],
  ['default on nopass ~* &* +@all -flushall', false],
  ['default on nopass ~* &* db=0 +@all', false],
  ['default on nopass ~* resetchannels +@all', false],
  ['default off nopass ~* &* +@all', false],
  [`default on ${HASH} ~* &* +@all`, false],
])('whether a new cluster has the user %s already: %s', (line, isStock) => {
  expect(isStockUser(listedUserOf(`user ${line}`))).toBe(isStock);
});
