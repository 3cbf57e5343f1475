import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { encodeUtf8 } from '../../base/text.ts';
import { readTagPatterns } from '../tag-patterns.ts';
import { keyRing } from './ring.ts';

const FILE = new URL('../../../clients/conformance/tags.json', import.meta.url);
const vectors: Record<'patterns' | 'key' | 'tag', string>[] = JSON.parse(
  readFileSync(FILE, 'utf8'),
);

test('each key of tags.json lies where its tag does', () => {
  const plain = keyRing(13);
  for (const { patterns, key, tag } of vectors) {
    const ring = keyRing(13, { tagPatterns: patterns });
    const point = plain.pointOf(encodeUtf8(tag));
    expect([key, ring.pointOf(encodeUtf8(key))]).toEqual([key, point]);
    const among = encodeUtf8(`bull:${key}:}`);
    expect(ring.ownerOf(among, 5, among.length - 2)).toBe(point.group);
  }
});

test('a key that has a tag keeps its place when it grows', () => {
  const ring = keyRing(3, { tagPatterns: '*:*a a*:' });
  const hasTag = (bytes: Uint8Array): boolean => ring.groupOfPrefix(bytes) !== null;
  let tagged = 0;
  const visit = (key: string): void => {
    const bytes = encodeUtf8(key);
    for (const next of key.length < 6 ? 'a:{}' : '') {
      const longer = encodeUtf8(key + next);
      const stays = ring.pointOf(longer).low === ring.pointOf(bytes).low && hasTag(longer);
      if (hasTag(bytes) && !stays) expect.fail(`${key} moves with ${next}`);
      visit(key + next);
    }
    if (hasTag(bytes)) tagged++;
  };
  visit('');
  expect(tagged).toBeGreaterThan(1000);
});

test('patterns have one stored form, and those that would mislead are refused', () => {
  expect(readTagPatterns(' b:*:, a:  b:*:')).toBe('a: b:*:');
  expect(readTagPatterns('')).toBe('');
  for (const text of ['bull:*', '{a}', 'a?:', '[ab]:', 'a\\*:', 'größe:', 'x'.repeat(256)]) {
    expect([text, readTagPatterns(text)]).toEqual([text, null]);
  }
});
