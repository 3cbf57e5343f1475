import { expect, test } from 'vitest';
import { indentedTokens, jsonTree, jsonWords } from './json-outline.ts';

const WORDS = jsonWords(String.raw`{"b":2.0,"1":[9007199254740993,{"\":":"{"}],"e":[ ]}`);

test('indenting keeps the order of members and the spelling of numbers', () => {
  const lines = indentedTokens(WORDS).map(({ text }) => text);
  expect(lines.join('')).toBe(String.raw`{
  "b": 2.0,
  "1": [
    9007199254740993,
    {
      "\":": "{"
    }
  ],
  "e": []
}`);
});

test('a tree names members by their names, and elements by their indexes', () => {
  const leaf = (name: string, text: string) => ({ name, text, children: null });
  const inner = { name: '1', text: '{', children: [leaf(String.raw`"\":"`, '"{"')] };
  const array = { name: '"1"', text: '[', children: [leaf('0', '9007199254740993'), inner] };
  expect(jsonTree(WORDS).children).toEqual([leaf('"b"', '2.0'), array, leaf('"e"', '[ ]')]);
  expect(jsonTree(jsonWords('null'))).toEqual(leaf('$', 'null'));
});

test('a string of 8 MiB is one word', () => {
  expect(jsonWords(`["${'x'.repeat(8 << 20)}"]`)).toHaveLength(3);
});
