import { expect, test } from 'vitest';
import type { RoomLimit } from '../../core/capacity.ts';
import { QUOTA_BYTES_MAX } from '../../core/settings.ts';
import { lackOfRoom, roomIn, smallerHomeText, withAdded } from './room.ts';

const MIB = 1024 * 1024;
const WEST = { name: 'west' };

function limit(name: RoomLimit['name'], used: number, most: number, rest = {}): RoomLimit {
  const sizes = { usedBytes: used * MIB, limitBytes: most * MIB, totalBytes: most * MIB };
  return { name, groups: [0], isHome: false, evicts: true, ...sizes, ...rest };
}

test.each([
  ['quota', 'config set quota 125MiB'],
  ['maxmemory', 'config set maxmemory 125MiB'],
  ['cache', 'config set cache-size 125MiB'],
  ['memory', 'more memory'],
  ['disk', 'more disk'],
] as const)('keys beyond the %s are a lack of room, with advice', (name, advice) => {
  expect(lackOfRoom(WEST, withAdded([limit(name, 10, 90)], [80 * MIB]))).toBeNull();
  expect(lackOfRoom(WEST, withAdded([limit(name, 10, 90)], [90 * MIB]))).toContain(advice);
});

test('the advised quota is one that a cluster accepts', () => {
  const most = QUOTA_BYTES_MAX / MIB;
  expect(lackOfRoom(WEST, [limit('quota', most - 1, most - 2)])).toContain(`quota ${most}MiB`);
  expect(lackOfRoom(WEST, [limit('quota', most + 1, most)])).toContain('more groups');
});

test('a full source excuses only a standby that has as much room, and is hardly fuller', () => {
  const isExcused = (here: RoomLimit, there: RoomLimit) => !lackOfRoom(WEST, [here], [there]);
  expect(isExcused(limit('cache', 101, 100), limit('cache', 100, 100))).toBe(true);
  expect(isExcused(limit('quota', 151, 100), limit('maxmemory', 150, 100))).toBe(true);
  expect(isExcused(limit('cache', 250, 100), limit('cache', 90, 100))).toBe(false);
  expect(isExcused(limit('cache', 100, 99), limit('cache', 100, 100))).toBe(false);
  expect(isExcused(limit('cache', 101, 100), limit('quota', 100, 100))).toBe(false);
  expect(isExcused(limit('quota', 101, 100), limit('quota', 100, 100, { evicts: false }))).toBe(
    false,
  );
});

test('a cluster that does not tell its room passes only if it evicts nothing', () => {
  const lackWith = (policy: string) =>
    lackOfRoom(WEST, roomIn(new Map([['maxmemory_policy', policy]])));
  expect(lackWith('noeviction')).toBeNull();
  expect(lackWith('allkeys-lru')).toContain('does not tell');
});

test('a note tells of a home group with less room than the source has', () => {
  const home = (most: number, group: number) => [
    limit('quota', 1, most, { isHome: true, groups: [group], evicts: false }),
  ];
  expect(smallerHomeText(WEST, home(25, 1), home(100, 0))).toContain('quota 100MiB');
  expect(smallerHomeText(WEST, home(100, 1), home(100, 0))).toBeNull();
});
