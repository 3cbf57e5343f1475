import { expect, test } from 'vitest';
import { matchesGlob } from './glob.ts';

const bytesOf = (text: string): Uint8Array => Uint8Array.from(text, (it) => it.charCodeAt(0));
const matches = (pattern: string, text: string): boolean =>
  matchesGlob(bytesOf(pattern), bytesOf(`<${text}>`), 1, text.length + 1);

test.each([
  ['h?llo', ['hello', 'h?llo'], ['hllo', 'heello']],
  ['h*llo', ['hllo', 'hellollo'], ['hell', 'hellos']],
  ['*a*b', ['ab', 'xaxab'], ['ba', 'abx']],
  ['h[ae]llo', ['hallo', 'hello'], ['hillo']],
  ['h[e-a]llo', ['hallo', 'hcllo'], ['hzllo']],
  ['h[^a]llo', ['hzllo', 'h^llo'], ['hallo']],
  ['[!a]', ['!', 'a'], ['b']],
  ['a[b', ['ab'], ['a[b']],
  ['a\\[b', ['a[b'], ['ab']],
  ['[\\]]', [']'], ['\\']],
  ['[]', [], [']', 'a']],
  ['[a-]', [']', '_', 'a'], ['-']],
  ['[\xff-\x01]', ['\0', '\xff'], ['a']],
  ['a\\', ['a\\'], ['a']],
  ['*', ['', 'a'], []],
  ['**', ['a'], ['']],
  ['', [''], ['a']],
])('%j matches as in Redis', (pattern, accepted, refused) => {
  expect([...accepted, ...refused].filter((text) => matches(pattern, text))).toEqual(accepted);
});

test('many stars do not make the time exponential', () => {
  expect(matches(`${'a*'.repeat(500)}b`, 'a'.repeat(5_000))).toBe(false);
});
