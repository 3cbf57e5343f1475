/** What collections count from feature level 6 on, and the trimmed pages that make it true. */

import { expect, test, vi } from 'vitest';
import { concatBytes } from '../../../base/bytes.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { commandsEntry, Replica } from '../../apply/testing/fixture.ts';
import {
  COLLECTION_KINDS,
  fillCollections,
  removeQuarter,
} from '../../apply/testing/fixture-collections.ts';
import { call, reply } from '../../apply/testing/fixture-words.ts';
import { encodeChanges } from '../../settings.ts';
import { OPERATION, STATUS } from '../../types.ts';
import { storeFootprint } from '../table/footprint.ts';
import { contentDigest, liveKeys, logicalBytes, storedBytes } from '../totals.ts';
import { hasOldPages, VISITED_PER_ENTRY } from './old-pages.ts';
import { PAGE_BYTES } from './page.ts';

const CONFIG = { regionBytes: 1024 * 1024, preimageBytesMax: 2 ** 24 };
const SLOT_BYTES = 12;
/** The slab compacts itself when more than a sixteenth is free. */
const RATIO_MAX = 1.25 / (17 / 16);

const setting = (name: 'featureLevel' | 'quotaBytes', value: number) => ({
  operation: OPERATION.SETTINGS,
  value: encodeChanges([{ name, value }]),
});
const RAISE = setting('featureLevel', 6);

const names = (count: number, bytes: number, letter = 'm'): string[] =>
  Array.from({ length: count }, (_, n) => `${n}`.padStart(bytes, letter));

/** The memory of the records without the meta page, divided by their count. */
function ratioOf({ state }: Replica): number {
  const bytes = storeFootprint(state).recordBytes + SLOT_BYTES * liveKeys(state);
  return (bytes - (state.pages.isUnused ? 0 : 1024 + SLOT_BYTES)) / logicalBytes(state);
}

const summaryOf = ({ state }: Replica) => [
  state.chainLow,
  contentDigest(state),
  logicalBytes(state),
  storedBytes(state),
];

test.each(COLLECTION_KINDS)('each %s takes about what it counts, also after removals', (kind) => {
  for (const elements of [8, 100, 160, 1200]) {
    for (const elementBytes of [4, 10, 35, 60, 200, 300]) {
      const shape = { kind, keys: 1, elements, elementBytes };
      // Its flat bytes limit its count, and they leave out a stream's metadata.
      const isCapped = kind === 'stream' && elements === 8 && elementBytes === 300;
      const replica = Replica.formed({}, CONFIG);
      fillCollections(replica, shape);
      for (const quarter of [0, 2, 1, 3]) {
        const [before, what] = [logicalBytes(replica.state), JSON.stringify([shape, quarter])];
        expect.soft(ratioOf(replica), what).toBeLessThan(isCapped ? 1.25 : RATIO_MAX);
        expect.soft(ratioOf(replica), what).toBeGreaterThan(0.7);
        removeQuarter(replica, shape, quarter);
        expect(logicalBytes(replica.state)).toBeLessThan(before);
      }
      checkWholeStore(replica.state);
    }
  }
});

test.each([
  ['SADD', 100, 10, 3400, 1462],
  ['SADD', 200, 10, 6800, 4125],
  ['RPUSH', 100, 10, 3400, 1662],
  ['RPUSH', 10, 1000, 10_240, 10_240],
])('%s of %i elements of %i bytes counts %i, and %i at level 6', (name, count, bytes, old, now) => {
  const replica = Replica.formed({ featureLevel: 5 }, CONFIG);
  // These commands leave the key's record open when the level rises.
  const adding = names(count, bytes).map((element) => call([name, 'k', element]));
  const rows = replica.run([...adding, call('MEMORY USAGE k'), RAISE, call('MEMORY USAGE k')]);
  expect(rows.at(-3)!.value).toContain(`:${65 + old}\r\n`);
  expect(rows.at(-1)!.value).toContain(`:${65 + now}\r\n`);
  expect(replica.state.table.logicalBytes).toBe(65 + now);
  checkWholeStore(replica.state);
});

test('raising the level makes room in a full store at once, and trims its pages in steps', () => {
  const replica = Replica.formed({ featureLevel: 5 }, CONFIG);
  for (const kind of COLLECTION_KINDS) {
    const shape = { kind, keys: 1, elements: 1200, elementBytes: 150 };
    fillCollections(replica, shape);
    removeQuarter(replica, shape, 0);
  }
  replica.run([setting('quotaBytes', logicalBytes(replica.state))]);
  expect(replica.one(call('SADD set:0 more')).status).toBe(STATUS.QUOTA_EXCEEDED);
  expect(ratioOf(replica)).toBeGreaterThan(1.4);
  const early = replica.restored(CONFIG);
  const atStart = summaryOf(replica);
  replica.step({ kind: 'snapshot-begin', meta: replica.meta() });
  const head = replica.step({ kind: 'snapshot-slice', bytesMax: 100_000 }).snapshot!;
  for (const each of [replica, early]) {
    expect(each.run([RAISE, call('SADD set:0 more')])[1]!.status).toBe(STATUS.VALUE);
  }
  const late = early.restored(CONFIG);
  let entries = 1;
  for (; hasOldPages(replica.state); entries++) {
    const commands = [call(`SADD set:0 ${entries}`), call('LPOP list:0 9')];
    const entry = commandsEntry(replica.state.appliedIndex + 1, 0, commands);
    for (const each of [replica, early]) each.apply(entry);
    late.applyInSlices(entry);
  }
  expect(entries).toBeGreaterThanOrEqual(replica.state.pages.count / VISITED_PER_ENTRY);
  expect(ratioOf(replica)).toBeLessThan(RATIO_MAX);
  const old = new Replica(CONFIG);
  old.load(concatBytes([head, replica.restOfSnapshot()]));
  expect(summaryOf(old)).toEqual(atStart);
  for (const each of [early, late, replica.restored(CONFIG)]) {
    expect(summaryOf(each)).toEqual(summaryOf(replica));
    checkWholeStore(each.state);
  }
  expect(replica.snapshot().length).toBeLessThan(1.15 * logicalBytes(replica.state));
});

test('few inserts of short elements move their page', () => {
  const replica = Replica.formed({}, CONFIG);
  reply(replica, ['SADD', 's', ...names(2000, 20)]);
  const moves = vi.spyOn(replica.state.slab, 'free');
  for (const name of names(1000, 20, 'n')) replica.one(call(['SADD', 's', name]));
  expect(moves.mock.calls.length).toBeLessThan(400);
});

test('elements that look like pages keep their bytes when old pages are trimmed', () => {
  const replica = Replica.formed({ featureLevel: 5 }, CONFIG);
  const starts = [
    '',
    'a',
    'abcd\x20\0ef',
    '\xff',
    'text'.repeat(9),
    'z'.padStart(PAGE_BYTES, '\0'),
  ];
  const elements = starts.map((start) => start.padEnd(PAGE_BYTES, '\0'));
  reply(replica, ['RPUSH', 'l', ...elements], ['SADD', 's', ...elements]);
  const read = (each: Replica) => reply(each, 'LRANGE l 0 -1', ['SMISMEMBER', 's', ...elements]);
  const before = read(replica);
  replica.run([RAISE, call(['RPUSH', 'new', ...elements])]);
  expect([read(replica), read(replica.restored())]).toEqual([before, before]);
  reply(replica, 'DEL l s new');
  checkWholeStore(replica.state);
  expect(replica.state.pages.count).toBe(1);
});

test.each([3, 30, 3000])(
  'a refused request of %i members restores the pages that moved',
  (count) => {
    const replica = Replica.formed({}, CONFIG);
    reply(replica, ['SADD', 's', ...names(600, 40)]);
    const before = reply(replica, 'SMEMBERS s');
    replica.run([setting('quotaBytes', 1)]);
    const refused = call(
      ['SREM', 's', ...names(count, 40)],
      ['SADD', 's', ...names(4 * count, 50, 'n')],
    );
    expect(replica.one(refused).status).toBe(STATUS.QUOTA_EXCEEDED);
    expect(reply(replica, 'SMEMBERS s')).toBe(before);
    checkWholeStore(replica.state);
  },
);
