/** What libraries send and expect beyond Redis' documentation. Level 7 answers as it was released. */
import { expect, test } from 'vitest';
import { shop } from '../../../apply/testing/fixture-queries.ts';
import { SINCE } from '../../../capabilities.ts';

const [old, session] = [shop(), shop({}, SINCE.fullerSearch)];

test('the error for a missing index has the words that each library looks for', () => {
  for (const words of ['no such index', 'not found', 'Unknown index name'])
    expect(session.run('FT.INFO none')).toContain(words);
  expect(session.run('FT.DROPINDEX none')).toBe('-Unknown index name');
  expect(old.run('FT.INFO none')).toBe('-none: no such index');
  expect(old.run('FT.DROPINDEX none')).toBe('-none: no such index');
});

test.each(["'shoe'", "'shoes red'", "'runn*'"])('in dialect 1, %s is no phrase', (words) => {
  const search = ['FT.SEARCH', 'i', `(@title:${words})`, 'NOCONTENT'];
  expect(session.run(search)).toContain('a');
  expect(session.run([...search, 'DIALECT', '2'])).toEqual([0]);
  expect(old.run(search)).toEqual([0]);
});

test('a tag in a parameter is found with and without escapes', () => {
  session.run('HSET f tags c:\\.git');
  expect(session.keys('@tags:{$t}', 'PARAMS 2 t new\\-in')).toBe('d');
  expect(session.keys('@tags:{$t*}', 'PARAMS 2 t new\\-i')).toBe('d');
  expect(session.keys('@tags:{$t}', 'PARAMS 2 t c:\\.git')).toBe('f');
  expect(session.keys('@tags:{$t}', 'PARAMS 2 t c\\:\\\\\\.git')).toBe('f');
  expect(old.keys('@tags:{$t}', 'PARAMS 2 t new\\-in')).toBe('');
});

test.each(['AVG 1 @price', 'MIN 1 @price', 'MAX 1 @price', 'QUANTILE 2 @price 0.5'])(
  '%s of no number is nan, and what APPLY makes of it is left out',
  (reducer) => {
    const command = `FT.AGGREGATE i green GROUPBY 1 @tags REDUCE ${reducer} AS x APPLY @x*2 AS y`;
    expect(session.run(command)).toEqual([1, ['tags', null, 'x', 'nan']]);
    expect(old.run(command)).toEqual([1, ['tags', null, 'x', null, 'y', null]]);
  },
);

test('dialect 3 returns all matches of a path, and is dialect 2 for hashes', () => {
  session.run('FT.CREATE j ON JSON SCHEMA $.l[*] AS l TAG', 'JSON.SET k $ {"l":["x","y"]}');
  const search = (options: string) => session.run(`FT.SEARCH j @l:{y} ${options}DIALECT 3`);
  expect(search('RETURN 2 l $.none ')).toEqual([1, 'k', ['l', '["x","y"]']]);
  expect(search('')).toEqual([1, 'k', ['$', '[{"l":["x","y"]}]']]);
  expect(session.run('FT.AGGREGATE j * DIALECT 3')).toContain('Use DIALECT 2');
  expect(session.search('red hat | blue', 'DIALECT 4')).toEqual(session.search('red hat | blue'));
});
