import { expect, test } from 'vitest';
import { accountOf, rulesOf } from '../../core/access/rules.ts';
import { changedBy, firstRules, revokeRules } from './grants.ts';

test('--etcd gives neither commands nor other keys', () => {
  expect(firstRules({ etcd: true, read: ['/a*'], readWrite: ['/b*'] })).toEqual([
    '%R:etcd~/a*',
    '%RW:etcd~/b*',
  ]);
  expect(() => firstRules({ etcd: true })).toThrow('--etcd needs --read');
});

test("revoking --all takes etcd's keys too", () => {
  const account = accountOf(['on', '~a*', '%RW:etcd~/a*', '%R:etcd~/b*'])!;
  const rules = revokeRules({ all: true, etcd: true, write: ['/a*'] }, account);
  expect(accountOf([...rulesOf(account), ...rules])).toEqual(changedBy(['on'], accountOf([])!));
});
