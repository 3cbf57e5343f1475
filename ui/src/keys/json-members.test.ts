import { expect, test } from 'vitest';
import { findNodes, textOfNode, withValue } from './json-members.ts';

const JSON_TEXT =
  '{ "a": [[], {"Hat": [1, {"x": "a \\"hat\\""}] } , 9007199254740993], "red hat": {}, "z": 2 }';

const pathsOf = (wanted: string, limit = 10): string[] =>
  findNodes(JSON_TEXT, wanted, limit).map(({ name }) => name);

test('a value is found by its name, its text or its index', () => {
  expect(pathsOf('hat')).toEqual(['$.a[1].Hat', '$.a[1].Hat[1].x', '$["red hat"]']);
  expect(pathsOf('hat', 1)).toEqual(['$.a[1].Hat']);
  expect(pathsOf('"hat"')).toEqual(['$.a[1].Hat[1].x']);
  expect(pathsOf('2')).toEqual(['$.a[2]', '$.z']);
  expect(pathsOf('{"')).toEqual([]);
});

test('replacing a value changes no other text', () => {
  const [hat] = findNodes(JSON_TEXT, 'hat', 1);
  expect(JSON.parse(textOfNode(JSON_TEXT, hat!))).toEqual([1, { x: 'a "hat"' }]);
  expect(withValue(JSON_TEXT, hat!, '[ "a b" ]\n')).toBe(
    '{ "a": [[], {"Hat": ["a b"]} , 9007199254740993], "red hat": {}, "z": 2 }',
  );
});

test('the search ends in a text that is cut off anywhere', () => {
  for (let length = 0; length < JSON_TEXT.length; length++)
    expect(findNodes(JSON_TEXT.slice(0, length), 'none', 1)).toEqual([]);
});
