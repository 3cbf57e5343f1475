import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { encodeUtf8 } from '../../../../base/text.ts';
import { snowball } from '../../../../stemmers/snowball.ts';
import { Session } from '../../../apply/testing/fixture-queries.ts';
import { SINCE } from '../../../capabilities.ts';
import { latin1 } from '../../../commands/arguments.ts';

const bytesOf = (text: string): string => latin1(encodeUtf8(text));

function indexOf(texts: Record<string, string>, options = '', level = SINCE.packedIndexes) {
  const session = new Session({ stemmers: snowball }, level);
  expect(session.run(bytesOf(`FT.CREATE i ${options}SCHEMA t TEXT u TEXT`))).toBe('+OK');
  for (const [key, text] of Object.entries(texts)) session.run(['HSET', key, 't', bytesOf(text)]);
  return session;
}

/** The keys that are found in alphabetical order, or the error. */
function found(session: Session, query: string, options = ''): string {
  const keys = session.keys(bytesOf(query), bytesOf(options));
  return keys.startsWith('-') ? keys : [...keys].sort().join('');
}

const TEXTS = {
  a: 'Press “refund” on the customer’s invoice—then wait…',
  b: 'Cable for the XR-200 routers, with Wi-Fi at 2.4 GHz',
  c: 'The XR-100 costs 200. Ask me@example.com before 10:30 on 2024-01-15',
  d: '明天北京的天气很好',
  e: '天上的气球，北京。的',
  f: 'Linuxカーネルの設定ファイル（ＵＳＢ３）',
  g: '서울에서 만나요🍕',
  h: 'part xr\\-200 at -5 degrees, pre- and post-war',
};
const PEOPLE = indexOf(TEXTS);

// biome-ignore format: a table
test.each([
  ['refund customer invoice wait', 'a'], ['“refunds” — customer’s', 'a'], ['"customer\'s invoice"', 'a'],
  ['XR-200', 'bh'], ['XR\\-200', 'bh'], ['"XR-200"', 'b'], ['@u:XR-200', ''], ['xr -XR-200', 'c'],
  ['wi-fi', 'b'], ['200-router', 'b'], ['XR-20*', 'bh'], ['%wy-fi%', 'b'], ['2.4', 'b'], ['4.2', ''],
  ['me@example.com 10:30 2024-01-15', 'c'], ['-5', 'h'], ['pre- and post-war', 'h'],
  ['xr -cable', 'c'], ['xr\u3000-cable', 'c'], ['xr-(cable)', 'c'], ['xr@t:cable', 'b'], ['…', ''],
  ['天气', 'd'], ['气', 'de'], ['好', 'd'], ['北京的', 'd'], ['北京的天气', 'd'], ['北京的气', ''],
  ['北京\u3000天气', 'd'], ['"北京 的"', 'de'], ['北京 -天气', 'e'], ['天气|气球', 'de'],
  ['北京的*', 'd'], ['*京的天*', 'd'], ["w'*京的天*'", 'd'], ['%北京的%', 'd'],
  ['linux', 'f'], ['Linuxカーネル', 'f'], ['カーネルLinux', ''], ['Linuxカ', 'f'], ['usb3 ファイル', 'f'],
  ['서울', 'g'], ['🍕', 'g'],
])('the query %s finds %j', (query, keys) => {
  for (const dialect of [1, 2]) expect(found(PEOPLE, query, `DIALECT ${dialect}`)).toBe(keys);
});

test.each([
  'Café',
  'Größe',
  'Việt',
  'İzmir',
  'ελληνικά',
  'Йошкар',
  'ガイド',
  'ぱぴぷ',
  '서울역',
  'ｶﾞｲﾄﾞ',
  'ｺｰﾋｰ',
  'ﬁnal',
])('all normal forms of %s find each other', (word) => {
  const forms = ['NFC', 'NFD', 'NFKC', 'NFKD'].map((form) => word.normalize(form));
  const session = indexOf(Object.fromEntries(forms.map((form, n) => ['abcd'[n], `x ${form}`])));
  for (const form of forms) {
    for (const query of [form, `"x ${form}"`, `${form}*`, `%${form}%`]) {
      expect(found(session, query), query).toBe('abcd');
    }
  }
});

test('an accent or a voicing mark still tells words apart', () => {
  const session = indexOf({ a: 'cafe\u0301 ｶﾞｽ', b: 'cafe カス' });
  expect(['cafe', 'ｶｽ', 'カ', 'ガ'].map((query) => found(session, query))).toEqual([
    'b',
    'b',
    'b',
    'a',
  ]);
});

test('a parameter is split too, and is never syntax', () => {
  const values = ['XR-200', '北京的', 'cable,routers', 'the|cable', 'the'];
  const keys = values.map((value) => found(PEOPLE, '@t:$q', `PARAMS 2 q ${value}`));
  expect(keys).toEqual(['bh', 'd', 'b', 'b', '']);
});

const textOf = (parts: readonly string[]) =>
  fc.array(fc.constantFrom(...parts), { minLength: 1, maxLength: 10 }).map((it) => it.join(''));
const PARTS = [
  '天',
  '気',
  'の',
  '한',
  'Xr',
  'é',
  'Ａ',
  '20',
  '🍕',
  '-',
  '.',
  '’',
  '。',
  '\u00ad',
  '\u0301',
  'ｶ',
  'ﾞ',
  '\ufe0f',
  '\u3000',
];

test('any text finds itself, as a parameter and as a phrase', async () => {
  const session = indexOf({}, 'STOPWORDS 0 ');
  const findsItself = (text: string): void => {
    session.run(['HSET', 'a', 't', bytesOf(`天 ${text} z`)]);
    expect(found(session, '$q z', `PARAMS 2 q ${text}`)).toBe('a');
    expect(found(session, `"天 ${text} z"`)).toBe('a');
  };
  await fc.assert(fc.property(textOf(PARTS), findsItself), { seed: 1, numRuns: 500 });
});

test('any query gives keys or an error', async () => {
  const syntax = [...'\\*%@:|"\'( )', "w'", '@t:', 'the'];
  const answers = (query: string) => /^(?:-|[a-h]*$)/.test(found(PEOPLE, query));
  await fc.assert(fc.property(textOf([...PARTS, ...syntax]), answers), { seed: 1, numRuns: 1000 });
});

test('a slop counts the characters between two terms', () => {
  expect(found(PEOPLE, '天气 很好', 'SLOP 0 INORDER')).toBe('d');
  expect([0, 1].map((slop) => found(PEOPLE, `(北京 天气)=>{$slop: ${slop}}`))).toEqual(['', 'd']);
});

test('a wildcard inside text without blanks is refused, because it would find nothing', () => {
  expect(found(PEOPLE, "w'北?的'")).toContain('Search for its parts');
});

test('a name with backslashes is found as a whole, and finds no other name', () => {
  const names = indexOf({
    a: 'a\\.b',
    b: 'b',
    c: '用户\\.张三',
    d: '用户\\.张三丰',
    e: 'users',
    f: 'users\\.b',
  });
  const queries = ['a\\.b', 'a\\.b*', '用户\\.张三', '张三', '用户*', 'users\\.*'];
  expect(queries.map((query) => found(names, query))).toEqual(['a', 'a', 'c', '', 'cd', 'f']);
});

test('a stop word in a script without blanks hides no text', () => {
  const session = indexOf({ a: '我们的北京' }, 'STOPWORDS 2 的 们的 ');
  expect(found(session, '我们的北京')).toBe('a');
});

test('a long text without ASCII is no long word', () => {
  expect(found(indexOf({ a: `${'天气很好。'.repeat(20_000)}北京` }), '北京')).toBe('a');
});

test('an index of level 7 splits only at ASCII, and knows only English', () => {
  const session = indexOf(TEXTS, '', SINCE.search);
  const queries = ['refund', '“refund”', 'XR-200', 'xr-cable', '天气'];
  expect(queries.map((query) => found(session, query))).toEqual(['', 'a', '', 'c', '']);
  expect([
    session.search('a', 'LANGUAGE german'),
    session.run('FT.CREATE j LANGUAGE german SCHEMA t TEXT'),
    session.run('FT.CREATE j LANGUAGE_FIELD f SCHEMA t TEXT'),
  ]).toEqual([
    '-ERR LANGUAGE german is not supported. Words are stemmed as English.',
    '-ERR LANGUAGE german is not supported in an index',
    '-ERR LANGUAGE_FIELD is not supported in an index',
  ]);
});

test("documents and queries are stemmed in the index's language, without English stop words", () => {
  const session = indexOf(
    { a: 'Die Häuser in Not', b: 'ein Haus', c: 'des Hauses' },
    'LANGUAGE German ',
  );
  expect(['häusern', 'haus', 'not'].map((query) => found(session, query))).toEqual([
    'abc',
    'abc',
    'a',
  ]);
  expect(found(session, 'häuser', 'VERBATIM')).toBe('a');
  expect(found(session, 'häusern', 'LANGUAGE english')).toBe('');
  expect(JSON.stringify(session.run('FT.INFO i'))).toContain('"default_language","german"');
  session.run(['HSET', 'd', 't', 'h\xe4user \xff\xff\xff\xff']);
  expect(session.keys('h\xe4user')).toBe('d');
});

test.each(['HASH', 'JSON'])('a document of the type %s may name its own language', (type) => {
  const session = new Session({ stemmers: snowball }, SINCE.packedIndexes);
  const path = type === 'JSON' ? '$.' : '';
  session.run(`FT.CREATE i ON ${type} LANGUAGE_FIELD ${path}lang SCHEMA ${path}t AS t TEXT`);
  const set = (key: string, field: string, value: string) =>
    session.run(
      type === 'JSON'
        ? `JSON.MERGE ${key} $ {"${field}":"${value}"}`
        : `HSET ${key} ${field} ${value}`,
    );
  set('a', 't', 'chevaux');
  set('b', 't', 'running');
  set('b', 'lang', 'elvish');
  expect([found(session, 'cheval', 'LANGUAGE french'), found(session, 'runs')]).toEqual(['', 'b']);
  set('a', 'lang', 'French');
  expect(found(session, 'cheval', 'LANGUAGE french')).toBe('a');
});
