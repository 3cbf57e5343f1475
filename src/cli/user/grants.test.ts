import { expect, test } from 'vitest';
import { commandRules } from '../../core/access/command-rules.ts';
import { accountOf, rulesOf } from '../../core/access/rules.ts';
import { changedBy, firstRules, type GrantFlags, grantRules, revokeRules } from './grants.ts';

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

test('of --command and --except, the narrower one wins', () => {
  const flags = { command: ['config|get', '@read', 'info'], except: ['config', 'keys', '@all'] };
  expect(firstRules(flags).join(' ')).toBe('-@all +@read +info -config -keys +config|get');
});

test('--except @all leaves the right of --backup', () => {
  const account = accountOf(firstRules({ backup: true, except: ['@all'] }))!;
  expect(commandRules(account)).toEqual(['-@all', '+@backup']);
});

test('a new right does not bring back a command that was taken by name', () => {
  const account = accountOf(['~a*', '+@read', '-flushall', '-@write'])!;
  const after = (flags: GrantFlags) => commandRules(changedBy(grantRules(flags, account), account));
  expect(after({ write: ['a*'] })).toEqual([
    '+@all',
    '-@pubsub',
    '-@scripting',
    '-@admin',
    '-flushall',
  ]);
  expect(after({ admin: true })).toEqual(['+@all', '-flushall']);
});
