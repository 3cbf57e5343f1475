/** A word that is split into pieces counts as one word for prefixes and for HIGHLIGHT. */
import { expect, test } from 'vitest';
import { Session, type Value } from '../../../apply/testing/fixture-queries.ts';
import { SINCE } from '../../../capabilities.ts';

const bytes = (text: string): string =>
  [...new TextEncoder().encode(text)].map((it) => String.fromCharCode(it)).join('');

function indexOf(texts: readonly string[], level = SINCE.completeSearches): Session {
  const session = new Session({}, level);
  session.run('FT.CREATE i SCHEMA text TEXT');
  session.run(...texts.map((text, n) => ['HSET', `${n}`, 'text', bytes(text)]));
  return session;
}

test.each([
  ['XR-200', 'XR-300 for 200'],
  ["don't", 'don quixote travels'],
  ['don’t', 'don quixote travels'],
  ['3.14', '3.2 or 14'],
  ['me@example.com', 'me and you at example'],
  ['plug-in', 'plug socket is in'],
  ['USB-A', 'USB-C at home'],
  ['state-of-the-art', 'state budget'],
  ['東京2020', '東京 に 2020'],
  ['AC/DC', 'AC unit'],
  ['N/A', 'apples n'],
  ['src/a/b.ts', 'src b ts'],
  ['C++17', 'c 20'],
])('every start of %s finds it, and its whole does not find "%s"', (word, other) => {
  const session = indexOf([`the ${word} here`, other]);
  const found = (typed: string): string[] => [
    session.keys(`${bytes(typed)}*`),
    session.keys('$t*', `PARAMS 2 t ${bytes(typed)}`),
  ];
  for (let end = 2; end <= word.length; end++) {
    const typed = word.slice(0, end);
    // A query cannot end with a punctuation mark and a star, but a parameter can.
    for (const keys of found(typed).slice(Number(/[-.@'/+]$/.test(typed))))
      expect(keys, typed).toMatch(/^1?01?$/);
  }
  expect(found(word)).toEqual(['0', '0']);
});

test('a short piece must stand in its place, also in a suffix, and one byte alone is too short', () => {
  const session = indexOf(['XR-200', 'XR-300 costs 200', 'in-house', 'big house']);
  const queries = ['XR-2*', '*R-200', '*n-house', '2*'];
  expect(queries.map((query) => session.keys(query))).toEqual(['0', '0', '2', '']);
});

test('a prefix that starts with a stop word finds no other word', () => {
  const session = indexOf(['A-1', 'to-do', "it's", 'is-a', '1999 doors, some apples']);
  const queries = ['A-1*', 'to-d*', "it's*", 'is-a*'];
  expect(queries.map((query) => session.keys(query))).toEqual(['0', '1', '2', '']);
});

test('a prefix finds a stop word in any text of a JSON array', () => {
  const session = new Session({}, SINCE.completeSearches);
  session.run('FT.CREATE i ON JSON SCHEMA $.t AS t TEXT');
  session.run('JSON.SET a $ {"t":["x","plug-in"]}', 'JSON.SET b $ {"t":["plug","in"]}');
  expect(session.keys('plug-i*')).toBe('a');
});

function marked(text: string, query: string, level?: number): Value | undefined {
  const reply = indexOf([text], level).search(bytes(query), 'HIGHLIGHT TAGS [ ]') as Value[];
  return (reply[2] as Value[])[1];
}

test.each([
  ['อากาศ', 'วันนี้[อากาศ]ดีมาก'],
  ['東京都', '[東京都]から京都へ'],
  ['"東京都"', '[東京都]から京都へ'],
  ['東京都 | 大阪', '京都と[大阪]'],
  ['XR-200', '[XR-200] for 200 euros, not XR-300, but [xr] [200]'],
  ['XR-2*', '[XR-200] for 250 euros'],
  ['XR-200 euros', '[XR-200] for 200 [euros]'],
  ['XR-200 200', '[XR-200] for [200] euros'],
  ['3.14', '3 of [3.14] are 14'],
  ["don't", "[don't] or can't"],
  ['don’t', '[don’t] or can’t'],
  ['AC/DC', '[AC/DC] on AC'],
  ['AC/DC', '[DC] is not like [AC]'],
  ['state-of-the-art', '[state-of-the-art] art'],
  ['plug-i*', 'a plug and a [plug-in]'],
  ['plug-in', 'a [plug-in] and a plug'],
  ['plug-in', 'only a [plug]'],
  ['"on-call"', '[on-call] or a call'],
  ['on-call', '[on-call] or a call'],
  ["it's", "[it's] Ann's"],
  ['A型', '[A型]とB型'],
  ['AT&T', '[AT&T] or T'],
  ['AT&T phone', '[AT&T] [phone] T'],
  ['src/a/b.ts', '[src/a/b.ts] in src'],
  ['XR–200', '[XR–200] for 200'],
  ['running-shoes', '[run-shoe] shoes'],
  ['"king of spain"', 'a king, the [king] of [Spain]'],
  ['la-la', '[la-la-la] and one la'],
  ['red shoes', '[shoes] in [red]'],
])('the query %s marks %s', (query, expected) => {
  expect(marked(expected.replace(/[[\]]/g, ''), query)).toBe(bytes(expected));
});

test('level 8 answers as it did', () => {
  expect(indexOf(['XR-200'], SINCE.packedIndexes).keys('XR-2*')).toBe('');
  expect(marked('XR-200 for 200', 'XR-200', SINCE.packedIndexes)).toBe('[XR]-[200] for [200]');
});
