import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { logIndex, nodeId, type StoreId, term } from '../../base/units.ts';
import {
  type Announcement,
  decodeAnnouncement,
  decodePresence,
  encodeAnnouncement,
  encodePresence,
  type Presence,
} from './codec.ts';
import { readPlacement, writePlacement } from './record.ts';

const page = readFileSync(
  new URL('../../../docs/internals/formats/catalog.md', import.meta.url),
  'utf8',
);
const SHOWN = /```placement\n([^`]+)\n```/.exec(page)![1]!;

describe('the record', () => {
  test('the documented one is read and written', () => {
    const record = readPlacement(SHOWN)!;
    expect(record.homes[1]).toEqual([2, 3, 4]);
    expect(record.move).toEqual({ group: 1, from: 1, to: 4, reason: 'balance' });
    expect(writePlacement(record)).toBe(SHOWN);
  });

  test.each([
    ['replicas 3', 'replicas 0'],
    ['healing on', 'healing off'],
    ['zone 4 a', 'zone 1 b'],
    ['zone 4 a', 'zone 4 -a'],
    ['2,3,4', '3,2,4'],
    ['group 2', 'group 3'],
    ['move 1', 'move 3'],
    ['balance', 'balance\nfounding 00 1:00'],
  ])('"%s" cannot be "%s"', (good, bad) => {
    expect(readPlacement(SHOWN.replace(good, bad))).toBeNull();
  });
});

describe('messages', () => {
  const voters = [1, 2, 3].map((id) => ({ id: nodeId(id), store: `${id}`.repeat(32) as StoreId }));
  const announcement: Announcement = {
    term: term(2 ** 40),
    commitIndex: logIndex(7),
    isSettled: true,
    groupCount: 13,
    tagPatterns: '',
    spreadPrefixes: '',
    keys: 1,
    bytes: 2,
    databases: Array.from({ length: 32 }, (_, at) => at),
    reads: 3,
    writes: 4,
    bytesSent: 5,
    bytesTotal: 6,
    configuration: { voters, outgoing: [], learners: [] },
    able: [nodeId(1), nodeId(3)],
  };
  const presence: Presence = {
    zone: 'eu-west-1a',
    capacityBytes: 2 ** 35,
    isConnected: true,
    mayLead: false,
    replicas: 3,
    healAfterMs: 600_000,
    applied: [9, 0, 4],
  };

  test('they are decoded as they were encoded', () => {
    expect(decodeAnnouncement(encodeAnnouncement(announcement))).toEqual(announcement);
    const tagged = { ...announcement, tagPatterns: 'bull:*: rq:' };
    expect(decodeAnnouncement(encodeAnnouncement(tagged))).toEqual(tagged);
    const spread = { ...tagged, spreadPrefixes: 'cache: session:' };
    expect(decodeAnnouncement(encodeAnnouncement(spread))).toEqual(spread);
    expect(decodePresence(encodePresence(presence))).toEqual(presence);
  });

  test('one that is cut short is refused', () => {
    for (const [bytes, decode] of [
      [encodeAnnouncement(announcement), decodeAnnouncement],
      [encodePresence(presence), decodePresence],
    ] as const) {
      for (let end = 0; end < bytes.length; end += 8)
        expect(decode(bytes.subarray(0, end))).toBeNull();
    }
  });
});
