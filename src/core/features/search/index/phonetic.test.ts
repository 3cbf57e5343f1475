import { expect, test } from 'vitest';
import { checkWholeStore } from '../../../apply/check.ts';
import { Session } from '../../../apply/testing/fixture-queries.ts';

function people(): Session {
  const session = new Session();
  session.run('FT.CREATE i SCHEMA name TEXT PHONETIC dm:en NOSTEM SORTABLE note TEXT');
  session.run(['HSET', 'a', 'name', 'John Smith'], ['HSET', 'b', 'name', 'Jon Smythe']);
  session.run('HSET c note John', 'HSET d name Mary');
  return session;
}

test.each([
  ['jon', '', 'ba'],
  ['john', 'SORTBY name', 'abc'],
  ['@name:joan', '', 'ab'],
  ['@note:jon', '', ''],
  ['(jon smith)=>{$slop: 0; $inorder: true}', 'SORTBY name', 'ab'],
  ['(smith jon)=>{$slop: 0; $inorder: true}', '', ''],
  ['"jon"', '', 'b'],
  ['jon', 'VERBATIM', 'b'],
  ['jon=>{$phonetic: false}', '', 'b'],
  ['(@name:jon=>{$phonetic: true})=>{$phonetic: false}', '', 'ba'],
  ['@note:jon=>{$phonetic: true}', '', expect.stringContaining('does not support phonetics')],
])(
  '%s %s matches by sound only where the schema and the query allow it',
  (query, options, keys) => {
    expect(people().keys(query, options)).toEqual(keys);
  },
);

test('sounds follow their keys, and a snapshot and the reports have PHONETIC', () => {
  const session = people();
  expect(session.run('HSET d name Jane', 'DEL a', 'FT.SEARCH i jon NOCONTENT')).toEqual([
    2,
    'b',
    'd',
  ]);
  checkWholeStore(session.replica.restored().state);
  expect(session.raw(2, 'FT.INFO i')).toContain('PHONETIC\r\n$5\r\ndm:en');
  expect(session.run('FT._DEFINITIONS')).toEqual([expect.arrayContaining(['PHONETIC', 'dm:en'])]);
});
