import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  exactDurationText,
  exactSizeText,
  parseDuration,
  parseLargeSize,
  parseSize,
} from './quantities.ts';

test.each([
  [0, '0,0B,0mb'],
  [4096, '4096,4096b,4kb,4Kb,4KiB,4kib,4Ki,4 KiB'],
  [512 * 2 ** 20, '512mb,512MiB,512Mi,0.5gb'],
  [1.5e9, '1500m,1500M,1.5g'],
  [2 ** 40, '1tb,1TiB'],
  [1127, '1.1006KiB'],
  [null, ',MiB,-1,1e3,1.5,2.0,1.5B,1ib,1bb,1.gb,9999999TiB'],
])('both dialects read %s bytes from %s', (bytes, texts) => {
  for (const text of texts.split(',')) {
    expect([parseSize(text), parseSize(text, 'redis')], text).toEqual([bytes, bytes]);
  }
});

test("SI's units are decimal, except where Redis' rules hold", () => {
  const texts = ['1kB', '1KB', '1MB', '1 GB'];
  expect(texts.map((text) => parseSize(text))).toEqual([1e3, 1e3, 1e6, 1e9]);
  expect(texts.map((text) => parseSize(text, 'redis'))).toEqual([1024, 1024, 2 ** 20, 2 ** 30]);
  expect(parseLargeSize('9223372036854775807')).toBe(2n ** 63n - 1n);
});

test.each([
  [0, '0,0s'],
  [150, '150ms,0.15s,150 milliseconds'],
  [5_400_000, '1h30m,1.5h,90 min,1 Hour 30 minutes,1h30m0s'],
  [604_800_000, '1w,7d,7 days'],
  [null, ',5,s,-1s,1h30,1x,1..5s,99999w'],
])('%s milliseconds are read from %s', (ms, texts) => {
  for (const text of texts.split(',')) expect(parseDuration(text), text).toBe(ms);
});

test('a number alone has the unit that the caller names', () => {
  expect(parseDuration('1.5', 's')).toBe(1500);
  expect(parseDuration('15', 'ms')).toBe(15);
  expect(parseDuration('1m', 's')).toBe(60_000);
});

test('exact texts are read back as they were written', async () => {
  const units = fc.constantFrom(1, 1000, 1024, 60_000, 2 ** 30, 86_400_000);
  await fc.assert(
    fc.property(fc.nat(2048), units, (count, unit) => {
      expect(parseSize(exactSizeText(count * unit))).toBe(count * unit);
      expect(parseDuration(exactDurationText(count * unit))).toBe(count * unit);
    }),
  );
});
