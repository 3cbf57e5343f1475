import { expect, test } from 'vitest';
import { STORE_COMMANDS } from '../apply/table.ts';
import { Arguments, latin1Bytes } from './arguments.ts';
import { CommandIndex } from './lookup.ts';

const index = new CommandIndex(STORE_COMMANDS);
const found = (word: string) => index.entry(Arguments.of([latin1Bytes(word)]), 0)?.word ?? null;

test('a name is found in any case', () => {
  for (const { word } of index.entries) {
    expect([found(word), found(word.toLowerCase())]).toEqual([word, word]);
  }
});

test('no other byte stands for a letter of a name', () => {
  for (const name of ['HSET', 'ZSCORE', 'EVAL_RO']) {
    for (let byte = 0; byte < 256; byte++) {
      const letter = String.fromCharCode(byte);
      const isSame = letter === name[1] || letter === name[1]!.toLowerCase();
      expect(found(name[0] + letter + name.slice(2)) === name).toBe(isSame);
      expect([found(name + letter), found(letter + name)]).not.toContain(name);
    }
  }
  expect(found('')).toBeNull();
});
