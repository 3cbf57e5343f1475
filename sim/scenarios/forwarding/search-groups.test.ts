/** With several groups, an index lies in the group of its name. The clients' node has no replica of it. */
import { expect, test } from 'vitest';
import { USUAL_NAMED } from '../../../src/core/named-settings.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { bulk } from '../redis-client.ts';
import { SpreadCluster } from '../spread-cluster.ts';

const OK = '+OK\r\n';
const tags = (...items: string[]): string => `*${items.length}\r\n${items.map(bulk).join('')}`;
const inScript = (words: string) => ['EVAL', FAMILY.call.source, '0', ...words.split(' ')];
const REFUSED = expect.stringMatching(
  /^-ERR An index and its keys must lie in one group.* hash tag/,
);

test('the home group indexes every key that is not spread, also in transactions and scripts', () => {
  const named = { ...USUAL_NAMED, spreadPrefixes: 'cache:' };
  const client = new SpreadCluster({}, { named }).connect();
  client.ask('HSET doc:{x} g one', 'HSET cache:1 g spread');
  expect(
    client.ask(
      'FT.CREATE all SCHEMA g TAG',
      'FT.CREATE cache:named PREFIX 1 doc: SCHEMA g TAG',
      'FT.CREATE wide PREFIX 2 doc: ca SCHEMA g TAG',
      'FT.TAGVALS all g',
      inScript('FT.TAGVALS cache:named g'),
    ),
  ).toEqual([OK, OK, REFUSED, tags('one'), tags('one')]);
  const replies = client.ask('MULTI', 'HSET doc:2 g two', 'FT.TAGVALS all g', 'EXEC');
  expect(replies.at(-1)).toBe(`*2\r\n:1\r\n${tags('one', 'two')}`);
  expect(client.ask('MULTI', 'GET cache:1', 'FT.TAGVALS all g', 'EXEC').at(-1)).toMatch(
    /^-CROSSSLOT/,
  );
});

test('the index that a refusal proposes for spread keys can be created', () => {
  const named = { ...USUAL_NAMED, spreadPrefixes: 'cache: session:' };
  const client = new SpreadCluster({}, { named }).connect();
  const [refusal] = client.ask('FT.CREATE {app}i PREFIX 1 session:{app} SCHEMA g TAG');
  const [, name, prefix] = /as in (session:\S+) and (\S+)\./.exec(refusal!)!;
  const create = `FT.CREATE ${name} PREFIX 1 ${prefix} SCHEMA g TAG`;
  const replies = client.ask(create, `HSET ${prefix}1 g one`, `FT.TAGVALS ${name} g`);
  expect(replies).toEqual([OK, ':1\r\n', tags('one')]);
});

test('without a home group, the name and the prefixes need one tag', () => {
  const cluster = new SpreadCluster();
  const client = cluster.connect();
  const other = Array.from('bcdefgh', (letter) => `{${letter}}`).find(
    (tag) => cluster.scenario.groupOf(tag) !== cluster.group,
  );
  expect(
    client.ask(
      'FT.CREATE i PREFIX 1 doc: SCHEMA g TAG',
      'FT.CREATE i PREFIX 1 {a} SCHEMA g TAG',
      'FT.CREATE {a}i SCHEMA g TAG',
      `FT.CREATE {a}i PREFIX 2 {a} ${other} SCHEMA g TAG`,
      'FT.CREATE {a}i PREFIX 1 {a}doc SCHEMA g TAG',
      `FT.CREATE ${other}i PREFIX 1 ${other} SCHEMA g TAG`,
      'HSET {a}doc1 g one',
      'FT.TAGVALS {a}i g',
    ),
  ).toEqual([REFUSED, REFUSED, REFUSED, REFUSED, OK, OK, ':1\r\n', tags('one')]);
  const [list] = client.ask('FT._LIST');
  expect(list!.split('\r\n').sort()).toEqual(['', '*2', '+{a}i', `+${other}i`]);
  client.ask('ACL SETUSER own reset on nopass ~{a}* +@all');
  const own = cluster.connect();
  expect(own.ask('AUTH own any')).toEqual([OK]);
  expect(own.ask('FT._LIST')).toEqual(['*1\r\n+{a}i\r\n']);
  expect(client.ask('FLUSHALL', 'FT._LIST')).toEqual([OK, '*0\r\n']);
});
