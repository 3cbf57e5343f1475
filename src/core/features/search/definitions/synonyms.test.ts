import { expect, test } from 'vitest';
import { shop, type Value } from '../../../apply/testing/fixture-queries.ts';
import { SINCE } from '../../../capabilities.ts';
import { commandsBetween } from '../declarations.ts';
import { searchOf } from '../index/search-indexes.ts';
import { readSearchCatalog, writeSearchCatalog } from './catalog.ts';
import { SYNONYMS_MAX } from './synonyms.ts';

const newShop = () => shop({}, SINCE.fullerSearch);

test('a word finds the terms of its groups, in older documents too', () => {
  const session = newShop();
  session.run('FT.SYNUPDATE i g Cap HAT', [
    'FT.SYNUPDATE',
    'i',
    'h',
    'SKIPINITIALSCAN',
    'cap',
    'rain coat',
    'wi-fi',
  ]);
  const keys = (query: string, options = '') => [...session.keys(query, options)].sort().join('');
  expect([keys('cap'), keys('hat'), keys('wi-fi'), keys('red -cap')]).toEqual([
    'cde',
    'ce',
    'd',
    'a',
  ]);
  expect([keys('"cap"'), keys('cap', 'VERBATIM'), keys('@text:cap')]).toEqual(['', '', '']);
  expect(keys('cap | shoe', 'EXPANDER SYNONYM')).toBe('cde');
  expect(session.search('cap green', 'HIGHLIGHT RETURN 1 title')).toEqual([
    ...[1, 'e'],
    ['title', '<b>green</b> <b>hat</b>'],
  ]);
  const dump = ['cap', ['g', 'h'], 'hat', ['g'], 'rain coat', ['h'], 'wi-fi', ['h']];
  expect(session.run('FT.SYNDUMP i')).toEqual(dump);
});

test('synonyms are stored and declared, outlast FT.ALTER, and go with their index', () => {
  const session = newShop();
  session.run('FT.SYNUPDATE i g hat', 'FT.SYNUPDATE i g cap', 'FT.ALTER i SCHEMA ADD more TAG');
  const { catalog } = searchOf(session.replica.state);
  expect(readSearchCatalog(writeSearchCatalog(catalog)).synonyms).toEqual(catalog.synonyms);
  expect((session.run('FT._DEFINITIONS') as Value[])[1]).toEqual(
    'FT.SYNUPDATE i g cap hat'.split(' '),
  );
  expect(session.run('FT.DROPINDEX i', 'FT.CREATE i SCHEMA t TEXT', 'FT.SYNDUMP i')).toEqual([]);
});

test('an update needs the rights to all keys of the index, and has a limit', () => {
  const session = newShop();
  const terms = Array.from({ length: SYNONYMS_MAX / 2 }, (_, n) => `w${n}`);
  for (const group of 'gh') expect(session.run(['FT.SYNUPDATE', 'i', group, ...terms])).toBe('+OK');
  expect(session.run('FT.SYNUPDATE i g more')).toContain('at most 20000 synonyms');
  session.rights = '+@all ~a';
  expect(session.run('FT.SYNUPDATE i g w1')).toMatch(/^-NOPERM/);
});

test('a copy declares an index again only if it has lost a synonym', () => {
  const between = (...lists: string[][]) => {
    const [before, after] = lists.map((it) =>
      ['FT.CREATE i', ...it].map((line) => line.split(' ')),
    );
    return commandsBetween(before!, after!).map((it) => it.join(' '));
  };
  const [ab, abc, other] = ['FT.SYNUPDATE i g a b', 'FT.SYNUPDATE i g a b c', 'FT.SYNUPDATE i h x'];
  expect(between([ab], [abc, other])).toEqual([abc, other]);
  expect(between([abc, other], [ab, other])).toEqual(['FT.DROPINDEX i', 'FT.CREATE i', ab, other]);
});
