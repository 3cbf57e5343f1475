import { expect, test } from 'vitest';
import { Glob } from './glob.ts';

const bytesOf = (text: string): Uint8Array => Uint8Array.from(text, (it) => it.charCodeAt(0));
const matches = (pattern: string, text: string): boolean =>
  new Glob(bytesOf(pattern)).matches(bytesOf(`<${text}>`), 1, text.length + 1);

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

test.each([
  ['a long tail', `*${'a'.repeat(1000)}b`, 0.1],
  ['many stars', `${'a*'.repeat(500)}b*`, 1.1],
  ['a long class', `*[${'b-z'.repeat(300)}]*`, 1.1],
  ['a long segment', `*${'a?'.repeat(510)}b*`, 32.1],
])('%s costs few steps for each byte', (_, pattern, stepsPerByte) => {
  const glob = new Glob(bytesOf(pattern));
  glob.takeSteps();
  const text = bytesOf('a'.repeat(65_536));
  expect(glob.matches(text, 0, text.length)).toBe(false);
  const steps = glob.takeSteps();
  expect(steps).toBeGreaterThan(0);
  expect(steps).toBeLessThan(stepsPerByte * text.length);
});

test('a segment is found at every place, and costs the steps up to its end', () => {
  const segment = 'ab'.repeat(20);
  const glob = new Glob(bytesOf(`*${segment}*`));
  glob.takeSteps();
  for (let at = 0; at < 600; at++) {
    const text = bytesOf(`${'a'.repeat(at)}${segment}`.padEnd(700, 'c'));
    const end = at + segment.length;
    expect(glob.matches(text, 0, text.length)).toBe(true);
    expect(glob.takeSteps()).toBe(2 + 2 * (end + 1));
    if (at === 0) continue;
    expect(glob.matches(text, 0, end - 1)).toBe(false);
    expect(glob.takeSteps()).toBe(2 + 2 * end);
  }
});
