import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { encodeUtf8 } from '../../base/text.ts';
import { parseSetting, SETTING_ROWS } from '../setting-table.ts';
import { readSpreadPrefixes } from '../spread-prefixes.ts';
import { HOME_GROUP } from '../types.ts';
import { groupCountFor, keyRing, type Ring } from './ring.ts';

const FILE = new URL('../../../clients/conformance/spread.json', import.meta.url);
const vectors: { rules: string; key: string; of4: number }[] = JSON.parse(
  readFileSync(FILE, 'utf8'),
);

function groupOf(ring: Ring, key: string): number {
  const among = encodeUtf8(`cache:${key}cache:`);
  return ring.ownerOf(among, 6, among.length - 6);
}

test('each key of spread.json lies in its group', () => {
  for (const { rules, key, of4 } of vectors) {
    const [tagPatterns, spreadPrefixes] = rules.split(',');
    const ring = keyRing(groupCountFor(4), { tagPatterns, spreadPrefixes });
    const groups = [groupOf(ring, key), ring.pointOf(encodeUtf8(key)).group];
    expect([key, ...groups]).toEqual([key, of4 + 1, of4 + 1]);
  }
});

test.each([2, 4, 12])('of %i groups, all but the home group share the spread keys', (groups) => {
  const ring = keyRing(groupCountFor(groups), { spreadPrefixes: 'cache:' });
  const groupsOf = (prefix: string) =>
    new Set(Array.from({ length: 500 }, (_, at) => groupOf(ring, `${prefix}${at}`)));
  expect(groupsOf('job:')).toEqual(new Set([HOME_GROUP]));
  expect(groupsOf('cache:')).toEqual(
    new Set(Array.from({ length: groups - 1 }, (_, at) => at + 2)),
  );
});

test('one group has no home group, whatever its prefixes', () => {
  const ring = keyRing(1, { spreadPrefixes: 'cache:' });
  expect([ring.homeGroup, groupOf(ring, 'job'), groupOf(ring, 'cache:1')]).toEqual([null, 0, 0]);
});

test('the group of a prefix has every key that starts with it', () => {
  const ring = keyRing(groupCountFor(4), { tagPatterns: 'a*:', spreadPrefixes: 'aa {:' });
  const counts = new Map<number | null, number>();
  const visit = (key: string, promised: number | null): void => {
    const group = ring.groupOfPrefix(encodeUtf8(key));
    counts.set(group, (counts.get(group) ?? 0) + 1);
    if (promised !== null && (group !== promised || groupOf(ring, key) !== promised))
      expect.fail(`${key} has left group ${promised}`);
    for (const next of key.length < 6 ? 'a:{}' : '') visit(key + next, group);
  };
  visit('', null);
  expect(new Set(counts.keys())).toEqual(new Set([null, 1, 2, 3, 4]));
});

test('prefixes have one stored form, and those that would mislead are refused', () => {
  expect(readSpreadPrefixes(' session:*, cache:page:  cache:,cache:')).toBe('cache: session:');
  expect(readSpreadPrefixes('')).toBe('');
  expect(parseSetting(SETTING_ROWS.spreadPrefixes, '["b:", "a:"]')).toBe('a: b:');
  for (const text of ['*', '*:cache', 'a?:', '[ab]:', 'a\\', 'größe:', 'x'.repeat(256)]) {
    expect([text, readSpreadPrefixes(text)]).toEqual([text, null]);
  }
});
