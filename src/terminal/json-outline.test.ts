import { expect, test } from 'vitest';
import {
  hasChildren,
  indentedTokens,
  type JsonNode,
  jsonChildren,
  jsonRoot,
  jsonWords,
} from './json-outline.ts';

const JSON_TEXT = String.raw`{"b":2.0,"1":[9007199254740993,{"\":":"{"}],"e":[ ]}`;

test('indenting keeps the order of members and the spelling of numbers', () => {
  const lines = indentedTokens(jsonWords(JSON_TEXT)).map(({ text }) => text);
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
  const shown = (json: string, node: JsonNode): unknown =>
    hasChildren(node)
      ? [node.name, jsonChildren(json, node, 9).children.map((it) => shown(json, it))]
      : `${node.name}=${node.text}`;
  const treeOf = (json: string) => shown(json, jsonRoot(json));
  const array = ['"1"', ['0=9007199254740993', ['1', [String.raw`"\":"="{"`]]]];
  expect(treeOf(JSON_TEXT)).toEqual(['$', ['"b"=2.0', array, '"e"=[ ]']]);
  expect(treeOf(' { "a" : [ 1 , "]," ] } ')).toEqual(['$', [['"a"', ['0=1', '1="],"']]]]);
  expect(treeOf('null')).toBe('$=null');
});

test('a branch of 8 MiB has only the children that are shown, and counts the others', () => {
  const json = `[${'[0],'.repeat(2_000_000)}1]`;
  const { children, count } = jsonChildren(json, jsonRoot(json), 100);
  expect([children.length, count]).toEqual([100, 2_000_001]);
});

test.each(['xx', '\\n'])('a string of four million times %s is one word', (piece) => {
  expect(jsonWords(`["${piece.repeat(4 << 20)}"]`)).toHaveLength(3);
});

test.each(['[', '{"a', '{"a"', '[1,', '["\\', '[}{'])('the faulty text %s has an end', (json) => {
  expect(jsonChildren(json, jsonRoot(json), 9).count).toBeLessThan(3);
});
