/** The queries of LangGraph's stores for Python and JavaScript, which get and delete whatever they find. */
import { describe, expect, test } from 'vitest';
import { encodeUtf8 } from '../../../../base/text.ts';
import { checkWholeStore } from '../../../apply/check.ts';
import { Replica } from '../../../apply/testing/fixture.ts';
import { reply } from '../../../apply/testing/fixture-words.ts';
import { SINCE } from '../../../capabilities.ts';
import { latin1 } from '../../../commands/arguments.ts';
import { setSettings } from '../../../engine/settings.ts';
import { hasSearchWork } from '../index/background.ts';

const CREATE = 'FT.CREATE store ON JSON SCHEMA $.prefix AS prefix TEXT';
// biome-ignore format: a list
const NAMES = [
  '张三', '张三丰', '三', 'ada', 'Ada', 'ａｄａ', 'ada🍕', 'ada’s', 'ada\u00a0b', 'user', 'users', 'will', 'a',
  'user1', 'user10', 'auth0', 'auth0|1', 'auth0|2', '1', '1|2', 'é', 'e\u0301',
];
const bytesOf = (text: string): string => latin1(encodeUtf8(text));
const formed = (featureLevel: number) => Replica.formed({ quotaBytes: 2 ** 30, featureLevel });

function put(replica: Replica, prefix: string): void {
  const item = JSON.stringify({ prefix, key: 'k', text: '明天北京' });
  reply(replica, ['JSON.SET', bytesOf(`<${prefix}>`), '$', bytesOf(item)]);
}

function expectHits(replica: Replica, query: string, prefixes: string[]): void {
  const hits = reply(replica, ['FT.SEARCH', 'store', bytesOf(query), 'NOCONTENT', 'DIALECT', '2']);
  const found = [...hits.matchAll(/<(.*)>/g)].map((it) => it[1]);
  expect(found.sort(), query).toEqual(prefixes.map(bytesOf).sort());
}

describe.each([SINCE.search, SINCE.packedIndexes])('in a store created at level %i', (level) => {
  function storeOf(prefixes: string[], more = ''): Replica {
    const replica = formed(level);
    reply(replica, `${CREATE} $.key AS key TAG${more}`);
    for (const prefix of prefixes) put(replica, prefix);
    setSettings(replica.state, { ...replica.state.settings!, featureLevel: SINCE.packedIndexes });
    while (hasSearchWork(replica.state)) replica.run([]);
    checkWholeStore(replica.state);
    return replica;
  }

  test('a namespace of the Python library finds only itself, and with a star those below it', () => {
    const replica = storeOf(NAMES.flatMap((name) => [name, `${name}\\.x`, `y\\.${name}`]));
    for (const name of NAMES) {
      expectHits(replica, `(@prefix:${name} @key:{k})`, [name]);
      expectHits(replica, `(@prefix:("${name}") @key:{k})`, [name]);
      expectHits(replica, `@prefix:y\\.${name} @key:{k}`, [`y\\.${name}`]);
      expectHits(replica, `@prefix:${name}*`, [name, `${name}\\.x`]);
      expectHits(replica, `@prefix:*${name}`, [name, `y\\.${name}`]);
    }
  });

  test('the JavaScript library finds a namespace by its labels', () => {
    const replica = storeOf(NAMES.map((name) => `y.${name}`));
    for (const name of NAMES)
      expectHits(replica, `(@prefix:(y ${name})) (@key:{k})`, [`y.${name}`]);
  });

  test('the JavaScript library gets only from its own namespace, and searches only below it', () => {
    const others = ['bob-alice', 'bob.alice', 'alice.bob', 'alice.alice', 'alice.x.bob'];
    const replica = storeOf(['alice', ...others]);
    const below = ['alice', 'alice.bob', 'alice.alice', 'alice.x.bob'];
    expectHits(replica, '(@prefix:(alice)) (@key:{k})', ['alice']);
    expectHits(replica, '(@prefix:(alice bob)) (@key:{k})', ['alice.bob']);
    expectHits(replica, '(@prefix:(alice alice)) (@key:{k})', ['alice.alice']);
    expectHits(replica, '(@prefix:(alice)) (@key:{K})', []);
    expectHits(replica, '@prefix:(alice)', below);
    expectHits(replica, '(@prefix:alice*)', below);
    expectHits(replica, '@prefix:(alice bob)', ['alice.bob']);
  });

  test('its other texts are split as usual', () => {
    const replica = storeOf(['张三', '张三丰'], ' $.text AS text TEXT');
    expectHits(replica, '@prefix:张三 @text:北京 明天', ['张三']);
  });
});

test('FT.ALTER cannot change how stored texts are split', () => {
  const alter = (level: number) => {
    const replica = formed(level);
    reply(replica, CREATE);
    return reply(replica, 'FT.ALTER store SCHEMA ADD $.key AS key TAG');
  };
  expect(alter(SINCE.packedIndexes)).toContain('Create it again');
  expect(alter(SINCE.search)).toBe('+OK\r\n');
});
