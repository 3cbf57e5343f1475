import { expect, test } from 'vitest';
import { shop, type Value } from '../../../apply/testing/fixture-queries.ts';
import { SINCE } from '../../../capabilities.ts';

const session = shop({}, SINCE.fullerSearch);
const bytes = (text: string): string =>
  [...new TextEncoder().encode(text)].map((it) => String.fromCharCode(it)).join('');

/** What a search shows of this text. */
function shown(text: string, query: string, options = 'HIGHLIGHT TAGS [ ]'): Value | undefined {
  session.run(['HSET', 'x', 'text', bytes(text)]);
  const reply = session.search(bytes(query), `INKEYS 1 x ${options}`);
  return Array.isArray(reply) ? (reply[2] as Value[])[1] : reply;
}

test.each([
  ['Running, he runs the run.', 'run', '[Running], he [runs] the [run].'],
  ['Running, he runs', '"runs"', 'Running, he [runs]'],
  ['shoe shop ship', 'sho* -hat', '[shoe] [shop] ship'],
  ['red wool', 'red ~%wooll% -(wool hat)', '[red] [wool]'],
  ['red wool', 'red -(wool hat)', '[red] wool'],
  ['red wool', '@title:wool | red', '[red] wool'],
  ['„Größe“ XR-200', 'größe XR-200', '„[Größe]“ [XR]-[200]'],
  ['cafe\u0301 ｶﾞｲﾄﾞﾌﾞｯｸ', 'café ガイド', '[cafe\u0301] [ｶﾞｲﾄﾞ]ﾌﾞｯｸ'],
  ['東京都と京の都', '東京都', '[東京都]と京の都'],
])('in %s, the query %s marks %s', (text, query, marked) => {
  expect(shown(text, query)).toBe(bytes(marked));
});

test('FIELDS chooses the attributes, also among those of RETURN', () => {
  const fields = (options: string) =>
    (session.search('red', `INKEYS 2 a d ${options}`) as Value[]).flat();
  expect(fields('HIGHLIGHT FIELDS 1 text RETURN 4 title text AS t')).toEqual([
    ...[2, 'a', 'title', 'Red running shoes', 't', 'light and fast'],
    ...['d', 'title', 'Rain coat', 't', 'goes with <b>red</b> shoes'],
  ]);
  expect(fields('HIGHLIGHT')).toContain('<b>Red</b> running shoes');
  expect(session.search('red', 'HIGHLIGHT FIELDS 1 none')).toContain('not loaded nor in schema');
});

test('a summary has the fragments with the most different matches, in the order of the text', () => {
  const text = 'one red two three four five six red hat seven eight nine ten hat eleven';
  expect(shown(text, 'red hat', 'SUMMARIZE LEN 4 FRAGS 1')).toBe('six red hat seven... ');
  expect(shown(text, 'red hat', 'SUMMARIZE FRAGS 2 LEN 4 SEPARATOR | HIGHLIGHT TAGS [ ]')).toBe(
    'one [red] two|six [red] [hat] seven|',
  );
  expect(shown(text, '*', 'SUMMARIZE LEN 2')).toBe('one red... ');
  expect(shown(' \n(one) red', 'red', 'SUMMARIZE')).toBe('(one) red... ');
  expect(shown('', '*', 'SUMMARIZE')).toBe('');
});

test('an index of JSON marks the attributes of RETURN', () => {
  session.run('FT.CREATE j ON JSON SCHEMA $.t AS t TEXT', 'JSON.SET y $ {"t":"red\\nhats"}');
  const search = 'FT.SEARCH j hat HIGHLIGHT';
  expect(session.run(`${search} RETURN 1 t`)).toEqual([1, 'y', ['t', 'red\n<b>hats</b>']]);
  expect(session.run(search)).toContain('need RETURN');
});

test.each(['HIGHLIGHT', 'SUMMARIZE'])('level 7 refuses %s as it did', (option) => {
  expect(shop().search('red', option)).toBe(`-ERR ${option} of FT.SEARCH is not supported`);
});
