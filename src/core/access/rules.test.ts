import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SINCE } from '../capabilities.ts';
import { latin1Bytes } from '../commands/arguments.ts';
import { CATEGORY_NAMES } from './categories.ts';
import { COMMAND_RULES_MAX } from './command-rules.ts';
import { encodeRights, RightsDecoder } from './encoding.ts';
import { ACCESS, ALL_RIGHTS } from './rights.ts';
import { accountOf, applyRule, etcdRule, newAccount, rightsOf, rulesOf } from './rules.ts';
import { Users } from './users.ts';

const rights = (rules: string) => rightsOf(accountOf(rules.split(' '))!);
const may = (rules: string, access: number, key: string, database = 0): boolean =>
  rights(rules).allowsKey(access, database, latin1Bytes(`_${key}_`), 1, key.length);

const RULES = [
  ...[...CATEGORY_NAMES, 'all'].flatMap((name) => [`+@${name}`, `-@${name}`]),
  ...['+get', '-GET', '-ping', '+config', '-config|set'],
  ...['on', 'off', 'nopass', 'resetpass', 'allkeys', 'resetkeys', 'allchannels', 'reset'],
  ...['~a*', '~a', '%R~a*', '%W3~a*', '-%W~a*', '-~a', '~\\*\\\\*', '~\xff\xa0', '&c*', '-&c*'],
  ...['%RW:etcd~a*', '%R:etcd~a', '-%W:etcd~a*'],
];

test('the rules that describe a user make the same user, and so do encoded rights', async () => {
  const decoder = new RightsDecoder();
  const property = fc.property(fc.array(fc.constantFrom(...RULES), { maxLength: 8 }), (rules) => {
    const account = newAccount();
    for (const rule of rules) applyRule(account, rule);
    expect(accountOf(rulesOf(account))).toEqual(account);
    const own = rightsOf(account);
    const bytes = encodeRights(own);
    expect(decoder.decode(bytes, 0, bytes.length)?.rights).toEqual(own.isAll ? ALL_RIGHTS : own);
  });
  await fc.assert(property, { seed: 1, numRuns: 3000 });
});

test('a grant is one name or a prefix, for reading or writing, in one database or all', () => {
  expect(['ab', 'abc', 'a', 'b'].map((key) => may('~ab*', ACCESS.BOTH, key))).toEqual([
    ...[true, true, false, false],
  ]);
  expect(['ab', 'abc'].map((key) => may('~ab', ACCESS.READ, key))).toEqual([true, false]);
  expect(['a*', 'ab'].map((key) => may('~a\\*', ACCESS.READ, key))).toEqual([true, false]);
  expect(may('%R~a*', ACCESS.WRITE, 'a')).toBe(false);
  expect(may('%R~a* %W~ab*', ACCESS.BOTH, 'ab')).toBe(true);
  expect([0, 3].map((db) => may('%RW3~*', ACCESS.READ, 'a', db))).toEqual([false, true]);
  expect(may('~a* -%W~a*', ACCESS.WRITE, 'a')).toBe(false);
});

test('backup reads every key, and is no part of +@all', () => {
  expect([ACCESS.READ, ACCESS.WRITE].map((to) => may('+@backup', to, 'a'))).toEqual([true, false]);
  expect(may('+@all', ACCESS.READ, 'a')).toBe(false);
});

test("only an admin has etcd's keys without a rule, and such a rule gives no other keys", () => {
  const users = new Users();
  const lines = ['a 1 on ~* +@all -@admin +@backup', 'b 1 on %R:etcd~k* +@read', 'c 1 on +@admin'];
  users.load(lines.join('\n'));
  const names = [...'abc'].map((name) => users.find(name)!.etcdKeys.map(etcdRule));
  expect(names).toEqual([[], ['%R:etcd~k*'], ['%RW:etcd~*']]);
  expect(may('%RW:etcd~*', ACCESS.READ, 'k')).toBe(false);
});

test("below level 5, a rule about etcd's keys fails as it does in a release", () => {
  expect(applyRule(newAccount(), '%RW:etcd~*', 4)).toBe('Syntax error');
  expect(applyRule(newAccount(), '-%RW:etcd~*', 4)).toContain('only by these categories');
});

test.each(['+get', '-ping', '-@connection', '+@hash', '-@slow', '+@nosuch'])(
  'below level 5, %s fails as it does in a release',
  (rule) => {
    expect(applyRule(newAccount(), rule, 4)).toBe(
      'Commands are allowed only by these categories: ' +
        '@read, @write, @pubsub, @scripting, @admin, @dangerous, @backup, @all',
    );
  },
);

test('rights need level 5 only if a release cannot read them', () => {
  const levelOf = (text: string) =>
    new RightsDecoder().decode(latin1Bytes(text), 0, text.length)?.level;
  expect(['~a +@read +@connection', '+@all -get', '-get +@all'].map(levelOf)).toEqual([4, 5, 5]);
});

test('a user keeps one rule for each name, and a bounded number of them', () => {
  const shown = (rules: string) => rulesOf(accountOf(rules.split(' '))!).join(' ');
  expect(shown('+@all -get -@admin +@backup +GET')).toBe('off +@all -@admin +@backup +get');
  expect(shown('+@read -get +@all +@connection')).toBe('off +@all');
  const names = Array.from({ length: COMMAND_RULES_MAX }, (_, n) => `-c${n}`);
  expect(applyRule(accountOf(names)!, '+c7')).toBeNull();
  expect(applyRule(accountOf(names)!, '+get')).toContain('at most 256');
});

test.each([
  ['~a*b', 'one name, or a prefix'],
  ['~a?', 'one name, or a prefix'],
  ['&[ab]*', 'one name, or a prefix'],
  ['~a b', 'no spaces'],
  ['~a\nb', 'no spaces'],
  ['%R16~a', 'out of range'],
  ['+select|0', 'Unknown command'],
  ['-@nosuch', 'Unknown command or category'],
  ['(~a +@read)', 'Syntax error'],
  ['db=0,1', 'no list of databases'],
  ['resetdbs', 'no list of databases'],
  ['-~a', 'no such grant'],
  ['#abc', 'The hash must be'],
  ['>password', 'Syntax error'],
])('%j cannot be enforced or stored, and is refused', (rule, cause) => {
  const account = newAccount();
  expect(applyRule(account, rule)).toContain(cause);
  expect(account).toEqual(newAccount());
});

test.each(['alldbs', 'ALLDBS', 'clearselectors'])('%s changes nothing, from level 7 on', (word) => {
  const rules = ['on', '%RW3~app:*', '+@read'];
  expect(accountOf([...rules, word])).toEqual(accountOf(rules));
  for (const rule of [word, 'db=0']) expect(applyRule(newAccount(), rule, 6)).toBe('Syntax error');
});

test('a login does not pass to a later user of the same name', () => {
  const users = new Users();
  const record = (created: number) => `a ${created} on nopass -@all\ndefault 0 off -@all`;
  expect(users.load(record(5))).toEqual(['default', 'a']);
  const first = users.find('a')!;
  expect(users.ofLogin(first)).toBe(first);
  expect(users.load(record(9))).toEqual(['a']);
  expect(users.ofLogin(first)).toBeNull();
});

test.each(['+json.get', '+@json'])(
  'the rule %s needs the capability json, also in an entry',
  (rule) => {
    expect(accountOf([rule], SINCE.json - 1)).toBe(null);
    const bytes = encodeRights(rightsOf(accountOf([rule], SINCE.json)!));
    expect(new RightsDecoder().decode(bytes, 0, bytes.length)?.level).toBe(SINCE.json);
  },
);
