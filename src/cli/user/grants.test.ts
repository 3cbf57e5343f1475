import { expect, test } from 'vitest';
import { commandRules } from '../../core/access/command-rules.ts';
import { ACCESS } from '../../core/access/rights.ts';
import { type Account, accountOf, rightsOf, rulesOf } from '../../core/access/rules.ts';
import { mayRun } from '../../core/protocol/resp/table.ts';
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
  expect(after({ admin: true })).toContain('-flushall');
});

/** Everything that the user can do with some keys and channels, by its commands and its patterns. */
function powersOf(account: Account): string[] {
  const rights = rightsOf(account);
  const names = ['shop:1', 'payroll:1'];
  const may = (command: string) => mayRun(rights, command);
  const onKeys = (command: string, access: number) =>
    names
      .filter((name) => may(command) && rights.allowsKeys(access, 0, name))
      .map((name) => `${command} ${name}`);
  return [
    ...['get', 'hgetall', 'keys'].flatMap((command) => onKeys(command, ACCESS.READ)),
    ...['set', 'del', 'flushall'].flatMap((command) => onKeys(command, ACCESS.WRITE)),
    ...names.filter((name) => may('publish') && rights.allowsChannels(name)),
    ...['acl|setuser', 'config|set', 'script|flush'].filter(may),
  ];
}

const USERS = [
  '',
  '~shop:* +@all -@admin',
  '%R~shop:* &shop:* +@all -@admin',
  '~shop:* +@all -@dangerous',
  '~shop:* +@all -flushall -@dangerous -@hash',
  '~shop:* +@all -@admin -@scripting',
  '~shop:* +@read',
  '~shop:* +get +set',
  '~shop:* +@hash',
  '~shop:* &shop:* +@read +subscribe',
  '~shop:* &shop:* +ping',
  '&shop:* +@pubsub',
  '+@read +@backup',
];

const GRANTS: GrantFlags[] = [
  { admin: true },
  { read: ['payroll:*'] },
  { readWrite: ['payroll:*'] },
  { channel: ['payroll:*'] },
  { write: ['payroll:*'] },
];

test.each(USERS)('a revocation takes back what its grant gave to the user "%s"', (rules) => {
  const before = accountOf(rules.split(' ').filter((rule) => rule !== ''))!;
  for (const flags of GRANTS) {
    const granted = accountOf([...rulesOf(before), ...grantRules(flags, before)])!;
    const revoked = accountOf([...rulesOf(granted), ...revokeRules(flags, granted)])!;
    expect(powersOf(granted)).toEqual(expect.arrayContaining(powersOf(before)));
    expect(powersOf(revoked), JSON.stringify(flags)).toEqual(powersOf(before));
    if (flags.admin !== true) continue;
    const ofAdmin = /\+(@hash|subscribe)/.test(rules)
      ? ['acl|setuser']
      : ['get payroll:1', 'set payroll:1', 'payroll:1', 'acl|setuser'];
    expect(powersOf(granted)).toEqual(expect.arrayContaining(ofAdmin));
  }
});

test.each(['+@all -@dangerous', '+get +set', '+@all -@admin -flushall -keys'])(
  'a user with "%s" gains no command on keys when its only prefix is replaced',
  (commands) => {
    const before = accountOf(['~shop:*', ...commands.split(' ')])!;
    const flags = { readWrite: ['shop:*'] };
    const revoked = changedBy(revokeRules(flags, before), before);
    const onKeys = (account: Account) => powersOf(account).filter((it) => it.includes(' '));
    expect(onKeys(changedBy(grantRules(flags, revoked), revoked))).toEqual(onKeys(before));
  },
);

test('the revocation of a channel leaves the commands that a user without keys was given', () => {
  const account = accountOf(['&news*', '+@pubsub', '+@scripting', '+dbsize'])!;
  const rules = revokeRules({ channel: ['news*'] }, account);
  expect(rules).toEqual(['-&news*', '-@pubsub']);
});

test('revoking --admin from a user who is no admin leaves its keys', () => {
  const account = accountOf(firstRules({ all: true }))!;
  expect(changedBy(revokeRules({ admin: true }, account), account)).toEqual(account);
});
