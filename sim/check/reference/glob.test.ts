import { expect, test } from 'vitest';
import { Glob } from '../../../src/base/glob.ts';
import { Streams } from '../../world/streams.ts';
import { bytesOf } from './commands.ts';
import { matchesGlob } from './glob.ts';

const stream = new Streams('1').stream('patterns');
const draw = (parts: readonly string[], length: number): string[] =>
  Array.from({ length }, () => stream.pick(parts));

/** Compares both matchers, and returns how many of the texts match. */
function compare(pattern: string, texts: readonly string[]): number {
  const glob = new Glob(bytesOf(pattern));
  let matched = 0;
  for (const text of texts) {
    const bytes = bytesOf(`a${text}a`);
    const expected = matchesGlob(bytesOf(pattern), bytes, 1, text.length + 1);
    if (glob.matches(bytes, 1, text.length + 1) !== expected) {
      expect.fail(JSON.stringify({ pattern, text, expected }));
    }
    matched += Number(expected);
  }
  return matched;
}

test('a compiled pattern agrees with the reference on any syntax', () => {
  const letters = [...'aab-^[]\\*\0\x7f\x80\xff'];
  let matched = 0;
  for (let n = 0; n < 20_000; n++) {
    const pattern = draw([...letters, ...'***??[[-'], stream.below(9)).join('');
    const texts = Array.from({ length: 8 }, () => draw(letters, stream.below(5)).join(''));
    matched += compare(pattern, texts);
  }
  expect(matched).toBeGreaterThan(5_000);
});

test('and on segments that span several words of the table', () => {
  let matched = 0;
  for (let n = 0; n < 1_500; n++) {
    const starsPermille = stream.pick([5, 20, 200]);
    const elements = draw([...'aaaab?', '[^b]', '[a-b]'], stream.below(200)).map((element) =>
      stream.permille(starsPermille) ? '*' : element,
    );
    const instance = (element: string): string => {
      if (element === '*') return draw([...'aaab'], stream.below(40)).join('');
      return (element === 'b') !== stream.permille(5) ? 'b' : 'a';
    };
    const texts = Array.from({ length: 4 }, () => elements.map(instance).join(''));
    matched += compare(elements.join(''), texts);
  }
  expect(matched).toBeGreaterThan(2_000);
  expect(matched).toBeLessThan(5_500);
});
