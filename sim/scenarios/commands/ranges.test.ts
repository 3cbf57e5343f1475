/** Indexes and leases in a cluster: an idle leader, several groups, transactions and rights. */

import { describe, expect, test } from 'vitest';
import { indexesOf } from '../../../src/core/features/ranges/key-indexes.ts';
import { startWritten } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';

const NAMES = Array.from({ length: 60 }, (_, n) => `k/${10 + n}`);

function start(groupCount: number): Scenario {
  return startWritten(3, { settings: { groupCount } }, 'first', '');
}

const keysIn = (reply: string): string[] => reply.match(/k\/\d\d/g) ?? [];
const fieldIn = (reply: string, name: string): number =>
  Number(new RegExp(`${name}\r\n:(\\d+)`).exec(reply)![1]);

function awaitIndexes(scenario: Scenario): void {
  const groups = () =>
    scenario.replicas().filter(({ id }) => id > 0 || scenario.groups.length === 1);
  scenario.until(() =>
    groups().every(({ store }) => indexesOf(store).isUsed && !indexesOf(store).isBuilding),
  );
}

test('an idle leader builds an index to its end', () => {
  const scenario = start(1);
  const client = new ScriptedRedisClient(scenario, scenario.follower());
  const many = Array.from({ length: 900 }, (_, n) => [`k/many${n}`, 'v']).flat();
  const replies = client.ask(['MSET', ...many], 'MULTI', 'INDEX ADD k/', 'RANGE k/', 'EXEC');
  expect(replies.at(-1)).toMatch(/^\*2\r\n\+OK\r\n-BUILDING /);
  awaitIndexes(scenario);
  expect(fieldIn(client.ask('INDEX LIST')[0]!, 'keys')).toBe(900);
});

describe.each(['leader', 'follower'] as const)('with three groups of keys, at the %s', (place) => {
  test.each([2, 3])('pages of RESP%d hold every key once, in order', (protocol) => {
    const scenario = start(4);
    const client = new ScriptedRedisClient(scenario, scenario[place]()!);
    client.ask(`HELLO ${protocol}`, ...NAMES.map((name) => `SET ${name} v`));
    expect(client.ask('RANGE k/', 'INDEX ADD k/')).toEqual([
      expect.stringMatching(/^-NOINDEX /),
      '+OK\r\n',
    ]);
    awaitIndexes(scenario);
    expect(fieldIn(client.ask('INDEX LIST')[0]!, 'keys')).toBe(NAMES.length);
    for (const isReverse of [false, true]) {
      const seen: string[] = [];
      for (let bound = '', hasMore = true; hasMore;) {
        const [page] = client.ask(`RANGE k/ LIMIT 7 WITHCOUNT${isReverse ? ' REV' : ''}${bound}`);
        expect(fieldIn(page!, 'count')).toBe(NAMES.length - seen.length);
        expect(page).toMatch(/revisions\r\n\*6\r\n:1\r\n:\d+\r\n:2\r\n/);
        seen.push(...keysIn(page!));
        hasMore = fieldIn(page!, 'more') === 1;
        bound = ` ${isReverse ? 'BEFORE' : 'AFTER'} ${seen.at(-1)}`;
      }
      expect(seen).toEqual(isReverse ? NAMES.toReversed() : NAMES);
    }
    const [, page] = client.ask('DEL k/10', 'RANGE k/ LIMIT 2', 'DEL k/11');
    expect(keysIn(page!)).toEqual(['k/11', 'k/12']);
    expect(client.ask('INDEX REMOVE k/', 'INDEX LIST')).toEqual([':1\r\n', '*0\r\n']);
  });

  test('a group whose page is cut short holds back the later keys of the others', () => {
    const scenario = start(4);
    const client = new ScriptedRedisClient(scenario, scenario[place]()!);
    const [first, second] = NAMES.filter((it) => scenario.groupOf(it) === scenario.groupOf('k/10'));
    client.ask('INDEX ADD k/', ...NAMES.map((name) => `SET ${name} v`));
    client.ask(['SET', first!, 'x'.repeat(1024 * 1024)]);
    const [page] = client.ask('RANGE k/');
    expect([keysIn(page!), fieldIn(page!, 'more')]).toEqual([[first], 1]);
    expect(keysIn(client.ask(`RANGE k/ AFTER ${first}`)[0]!)).toContain(second);
  });

  test('a transaction can have ranges and leases of one hash tag only', () => {
    const scenario = start(4);
    const client = new ScriptedRedisClient(scenario, scenario[place]()!);
    const other = ['{b}', '{c}', '{d}'].find(
      (it) => scenario.groupOf(it) !== scenario.groupOf('{a}'),
    );
    const exec = (...commands: string[]): string =>
      client.ask('MULTI', ...commands, 'EXEC').at(-1)!;
    const token = client.ask('INDEX ADD {', 'LEASE GRANT {a}lock 60000')[1]!.slice(1, -2);
    const guard = `LEASE GUARD {a}lock ${token}`;
    expect(exec(guard, 'SET {a}k/10 v', 'RANGE {a}k')).toMatch(/k\/10.*revisions\r\n\*2\r\n/s);
    for (const command of [`SET ${other} v`, `RANGE ${other}`, 'RANGE {a', 'INDEX ADD x']) {
      expect(exec(guard, command), command).toMatch(/^-CROSSSLOT /);
    }
    expect(client.ask(`LEASE ATTACH {a}lock ${token} 1 ${other}`)[0]).toMatch(/^-CROSSSLOT /);
  });
});

test('on an idle cluster a lease expires with its keys, and its holder writes no more', () => {
  const scenario = start(1);
  const client = new ScriptedRedisClient(scenario, scenario.follower());
  const token = client.ask('LEASE GRANT lock 2000')[0]!.slice(1, -2);
  client.ask('MULTI', `LEASE ATTACH lock ${token} 2 a b`, 'MSET a 1 b 2', 'EXEC');
  expect(client.ask('EXISTS a b')).toEqual([':2\r\n']);
  scenario.until(() => scenario.state(scenario.leader()!).groups[0]!.store.table.keys === 1);
  const replies = client.ask('MULTI', `LEASE GUARD lock ${token}`, 'SET a 1', 'EXEC', 'EXISTS a b');
  expect(replies.slice(3)).toEqual([
    expect.stringMatching(/^\*2\r\n-NOLEASE .*\r\n-NOLEASE /),
    ':0\r\n',
  ]);
});
