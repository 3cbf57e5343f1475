import { expect, test } from 'vitest';
import { decodeUtf8, encodeUtf8 } from '../../../../base/text.ts';
import { latin1, latin1Bytes } from '../../../commands/arguments.ts';
import { foldCase } from './folding.ts';
import { soundOf } from './sounds.ts';
import { indexedStemOf, stemOf } from './stemmer.ts';
import { tagsOf } from './tags.ts';
import { wordsOf } from './words.ts';

const bytesOf = (text: string): string => latin1(encodeUtf8(text));
const textOf = (bytes: string): string => decodeUtf8(latin1Bytes(bytes));

test.each([
  ['Running dogs, not-cats', ['running', 'dogs', 'not', 'cats']],
  ['dog_house\ta.b\nc/d', ['dog_house', 'a', 'b', 'c', 'd']],
  ['a\\.b c\\\\ d\\ e f\\', ['a.b', 'c\\', 'd e', 'f']],
  ['ÉTÉ à 東京', ['été', 'à', '東京']],
  [' ,; ', []],
])('the words of %j are %j', (text, words) => {
  expect([...wordsOf(bytesOf(text))].map(textOf)).toEqual(words);
});

test('case is folded beyond ASCII, and bytes that are not UTF-8 stay', () => {
  expect(textOf(foldCase(bytesOf('ÀĀāΣςЖİẞß𐐀Kx')))).toBe('àāāσσжißß𐐨kx');
  expect(foldCase('\xc3A\xff\xc0\xe2\x84')).toBe('\xc3a\xff\xc0\xe2\x84');
});

test('tags lose their case and the blanks around them, but no byte of a character', () => {
  const tags = (value: string, separator: string, isCaseSensitive = false) =>
    [...tagsOf(bytesOf(value), separator, isCaseSensitive)].map(textOf);
  expect(tags('Red, big one ,,voilà', ',')).toEqual(['red', 'big one', '', 'voilà']);
  expect(tags(' a,B ', '', true)).toEqual(['a,B']);
  expect(tags('', ',')).toEqual(['']);
});

const STEMS = `
  caresses:caress ties:tie cries:cri gas:gas gaps:gap kiwis:kiwi focus:focus agreed:agre feed:feed
  luxuriated:luxuri hopping:hop hoping:hope sing:sing cry:cri by:by say:say saying:say yes:yes
  conditional:condit hesitancy:hesit digitizer:digit operator:oper feudalism:feudal geology:geolog
  hopefulness:hope sensibility:sensibl warmly:warm formative:format demonstrative:demonstr
  electrical:electr adoption:adopt opinion:opinion replacement:replac controlling:control
  generously:generous communism:communism skies:sky dying:die news:news herrings:herring
  exceeds:exceed bakes:bake running:run knightly:knight consolingly:consol`;

test('words have the stems of Porter2', () => {
  const pairs = STEMS.trim().split(/\s+/);
  const words = pairs.map((pair) => pair.split(':')[0]!);
  expect(words.map((word) => `${word}:${stemOf(word)}`)).toEqual(pairs);
});

test('an index lists a stem only if it differs from a word of at least four bytes', () => {
  expect(['runs', 'rain', 'ads'].map(indexedStemOf)).toEqual(['run', null, null]);
});

// biome-ignore format: a table
const SOUNDS = {
  JN: 'jon john', JF: 'jeff geoff', SM0: 'smith smythe', XMT: 'schmidt', NT: 'knight night gnat',
  K0RN: 'katherine catherine', FLP: 'philip filip', TMS: 'thomas', MKL: 'michael', XRX: 'church',
  SSR: 'caesar', ARKS: 'orchestra', AKST: 'accident', FKX: 'focaccia', AJ: 'edge', LF: 'laugh',
  ALNT: 'island', XKR: 'sugar', SKL: 'school', NXN: 'nation', SF: 'xavier', PR: 'breaux', HS: 'jose josé',
  TM: 'dumb', AKNS: 'agnes', RT: 'write', SXLJ: 'psychology', FST: 'façade', AML: 'emile émile', NN: 'niño',
};

test('words that sound alike have the primary code of Double Metaphone', () => {
  for (const [code, words] of Object.entries(SOUNDS)) {
    for (const word of words.split(' '))
      expect([word, soundOf(bytesOf(word))]).toEqual([word, code]);
  }
  for (const word of ['jo', '2024', '東京', 'b'.repeat(65)])
    expect(soundOf(bytesOf(word))).toBeNull();
});
