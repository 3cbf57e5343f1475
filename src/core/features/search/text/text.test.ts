import { expect, test } from 'vitest';
import { decodeUtf8, encodeUtf8 } from '../../../../base/text.ts';
import { snowball } from '../../../../stemmers/snowball.ts';
import { latin1, latin1Bytes } from '../../../commands/arguments.ts';
import { foldCase } from './folding.ts';
import { indexedStemOf, stemOf } from './languages.ts';
import { soundOf } from './sounds.ts';
import { tagsOf } from './tags.ts';
import { Words } from './words.ts';

const bytesOf = (text: string): string => latin1(encodeUtf8(text));
const textOf = (bytes: string): string => decodeUtf8(latin1Bytes(bytes));

function wordsOf(text: string, isPlain: boolean): string[] {
  const found: string[] = [];
  for (const words = new Words(bytesOf(text), isPlain ? 'plain' : 'unicode'); words.next();) {
    found.push(textOf(words.pair === null ? words.word : `${words.word}+${words.pair}`));
  }
  return found;
}

test.each([
  ['Running dogs, not-cats', ['running', 'dogs', 'not', 'cats']],
  ['dog_house\ta.b\nc/d', ['dog_house', 'a', 'b', 'c', 'd']],
  ['a\\.b c\\\\ d\\ e f\\', ['a.b', 'c\\', 'd e', 'f']],
  ['ÉTÉ à 東京', ['été', 'à', '東京']],
  [' ,; ', []],
])('at level 7 the words of %j are %j', (text, words) => {
  expect(wordsOf(text, true)).toEqual(words);
});

test.each([
  ['Press “Refund”—the customer’s…', ['press', 'refund', 'the', 'customer', 's']],
  ['„Größe“\u00a0«ÉTÉ»\u3000¿qué?\u200b5€ Acme®', ['größe', 'été', 'qué', '5', 'acme']],
  ['\ufeffSilben\u00adtrennung ＡＢｃ１２', ['silbentrennung', 'abc12']],
  ['हिन्दी। العربية، x', ['हिन्दी', 'العربية', 'x']],
  ['Linuxの設定、2つ', ['linux', 'の+の設', '設+設定', '定', '2', 'つ']],
  ['한국 葛\u{e0100}𠮷 a🍕', ['한+한국', '국', '葛+葛𠮷', '𠮷', 'a', '🍕']],
  ['a\\.b c\\_d C:\\Users\\山 e\\’f g\\', ['a.b', 'c_d', 'c', 'users', '山', 'e’f', 'g']],
  ['用户\\.张三', ['用户.张三']],
])('the words and pairs of %j are %j', (text, words) => {
  expect(wordsOf(text, false)).toEqual(words);
});

test('a word has the offsets of its bytes, and bytes that are not UTF-8 are letters', () => {
  const words = new Words(`${bytesOf('“Ab” ')}\xe2\x80 \xff`, 'unicode');
  const found: [number, number][] = [];
  while (words.next()) found.push([words.from, words.to]);
  expect(found).toEqual([
    [3, 5],
    [9, 11],
    [12, 13],
  ]);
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
  expect(words.map((word) => `${word}:${stemOf(snowball, 'english', word)}`)).toEqual(pairs);
});

test('an index lists a stem only if it differs from a word of at least four bytes', () => {
  expect(['runs', 'rain', 'ads'].map((it) => indexedStemOf(snowball, 'english', it))).toEqual([
    'run',
    null,
    null,
  ]);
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
