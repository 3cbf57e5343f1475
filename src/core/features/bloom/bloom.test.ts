/** What the reference store cannot judge: rates, limits, costs, and damaged chunks. */

import { expect, test } from 'vitest';
import { crc32c } from '../../../base/crc32c.ts';
import { newPrng, nextBelow } from '../../../base/prng.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { Replica } from '../../apply/testing/fixture.ts';
import { reply } from '../../apply/testing/fixture-words.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import { logicalBytes } from '../../engine/totals.ts';
import { Layers } from './layers.ts';

const newStore = (): Replica => Replica.formed({ quotaBytes: 2 ** 30 });
const items = (length: number, name = 'item') => Array.from({ length }, (_, n) => `${name}:${n}`);
/** The content of the bulk string with which a reply ends. */
const bulkIn = (text: string): string => text.replace(/^[^$]*\$\d+\r\n/, '').slice(0, -2);
const found = (store: Replica, key: string, names: readonly string[]): number =>
  reply(store, ['BF.MEXISTS', key, ...names]).split('#t').length - 1;

function scan(store: Replica, key: string, between = (): void => {}): [string, string][] {
  const chunks: [string, string][] = [];
  for (let iterator = '0'; ; between()) {
    const text = reply(store, ['BF.SCANDUMP', key, iterator]);
    iterator = /:(\d+)/.exec(text)![1]!;
    if (iterator === '0') return chunks;
    chunks.push([iterator, bulkIn(text)]);
  }
}

test.each([
  { rate: 0.5, capacity: 10_000, growth: 'NONSCALING', times: 1 },
  { rate: 0.01, capacity: 10_000, growth: 'NONSCALING', times: 1 },
  { rate: 0.001, capacity: 10_000, growth: 'NONSCALING', times: 1 },
  { rate: 0.01, capacity: 1000, growth: 'EXPANSION 2', times: 20 },
  { rate: 0.01, capacity: 300, growth: 'EXPANSION 1', times: 20 },
])(
  'a filter with %j has all its items, and keeps its rate',
  ({ rate, capacity, growth, times }) => {
    const store = newStore();
    const [added, others] = [items(capacity * times), items(Math.ceil(100 / rate), 'other')];
    reply(store, `BF.RESERVE b ${rate} ${capacity} ${growth}`, ['BF.MADD', 'b', ...added]);
    expect(found(store, 'b', added)).toBe(added.length);
    // At most 100 are expected, with a standard deviation of 10. Small layers round up to whole blocks.
    expect(found(store, 'b', others)).toBeGreaterThan(20);
    expect(found(store, 'b', others)).toBeLessThan(115);
  },
);

test('a filter far above the size of a value costs only the blocks that its items have set', () => {
  const store = newStore();
  reply(store, 'BF.RESERVE b 0.01 1000000000', ['BF.MADD', 'b', ...items(5000)]);
  expect(Number(reply(store, 'BF.INFO b SIZE').split(':')[1])).toBeGreaterThan(1.3e9);
  expect(logicalBytes(store.state)).toBeLessThan(5000 * 262);
  store.state.budget.spent = 0;
  expect(reply(store, 'BF.ADD b new')).toBe('#t\r\n');
  expect(store.state.budget.spent).toBeLessThan(32 * 1024);
  expect(reply(store.restored(), 'BF.EXISTS b new')).toBe('#t\r\n');
  checkWholeStore(store.state);
});

test('a layer has its sizes whether or not the earlier ones were computed', () => {
  const shape = { rate: 0.01, capacity: 3, expansion: 32_768 };
  const last = new Layers(shape).at(1023);
  expect(last.capacity).toBe(2 ** 32);
  expect(last.totalCapacity).toBe(3 + 3 * 2 ** 15 + 3 * 2 ** 30 + 1021 * 2 ** 32);
  const layers = new Layers(shape);
  expect(Array.from({ length: 1024 }, (_, index) => layers.at(index)).at(-1)).toEqual(last);
  expect([0, 1].map((more) => layers.countFor(last.totalCapacity + more))).toEqual([1024, 0]);
});

test('a filter stops growing at 1,024 layers', () => {
  const store = newStore();
  const replies = reply(store, 'BF.RESERVE b 1e-9 1 EXPANSION 1', ['BF.MADD', 'b', ...items(1025)]);
  expect(replies).toMatch(
    /#t\r\n-ERR the filter is full, because it has 1024 sub-filters[^\n]*\n$/,
  );
  expect(reply(store, 'BF.CARD b')).toBe(':1024\r\n');
});

test('chunks copy a filter that grows meanwhile, and DUMP copies it exactly', () => {
  const store = newStore();
  const [early, late] = [items(1500), items(900, 'late')];
  reply(store, 'BF.RESERVE b 1e-30 1600 EXPANSION 1000', ['BF.MADD', 'b', ...early]);
  const chunks = scan(
    store,
    'b',
    () => void reply(store, ['BF.MADD', 'b', '', ...late.splice(-300)]),
  );
  expect(chunks.length).toBeGreaterThan(3);
  reply(
    store,
    'BF.ADD copy replaced',
    ...chunks.map((chunk) => ['BF.LOADCHUNK', 'copy', ...chunk]),
  );
  expect([found(store, 'copy', early), found(store, 'copy', ['replaced'])]).toEqual([1500, 0]);
  const payload = bulkIn(reply(store, 'DUMP b'));
  expect(reply(store, ['RESTORE', 'restored', '0', payload])).toBe('+OK\r\n');
  expect(scan(store, 'restored')).toEqual(scan(store, 'b'));
  const older = Replica.formed({ featureLevel: 6 });
  expect(reply(older, ['RESTORE', 'b', '0', payload])).toBe('-ERR Bad data format\r\n');
});

test('whatever chunks a filter has taken, its own chunks can be loaded again', () => {
  const store = newStore();
  const prng = newPrng([1]);
  reply(store, 'BF.RESERVE b 0.01 2', ['BF.MADD', 'b', ...items(10)]);
  const chunks = scan(store, 'b');
  const outcomes = new Set<string>();
  for (let round = 0; round < 1000; round++) {
    const bytes = latin1Bytes(chunks[nextBelow(prng, 2)]![1]);
    bytes[nextBelow(prng, 38)] = [0, 1, 0x40, 0x7f, 0xff][nextBelow(prng, 5)]!;
    const load = ['BF.LOADCHUNK', 'c', `${1 + nextBelow(prng, 2)}`, latin1(bytes)];
    outcomes.add(reply(store, load, `BF.ADD c ${round}`, 'BF.DEBUG c').slice(0, 12));
    const again = scan(store, 'c').map((chunk) => ['BF.LOADCHUNK', 'd', ...chunk]);
    expect(reply(store, ...again)).toBe('+OK\r\n'.repeat(again.length));
  }
  expect([...outcomes]).toEqual(expect.arrayContaining(['-ERR receive', '-ERR the chu']));
});

test('the bits of a filter never change, because replicas and backups store them', () => {
  const store = newStore();
  reply(store, 'BF.RESERVE b 0.0001 100', ['BF.MADD', 'b', ...items(1000)]);
  const bytes = latin1Bytes(`${scan(store, 'b')}`);
  expect(crc32c(bytes, 0, bytes.length)).toMatchInlineSnapshot(`3604606498`);
});

test.each([1024, 2000])('a chunk that claims %d layers is charged for counting them', (layers) => {
  const store = newStore();
  reply(store, 'BF.RESERVE b 0.01 1 EXPANSION 1');
  const head = Buffer.from(scan(store, 'b')[0]![1], 'latin1');
  head.writeDoubleLE(layers, 20);
  store.state.budget.spent = 0;
  reply(store, ['BF.LOADCHUNK', 'c', '1', latin1(head)]);
  expect(store.state.budget.spent).toBeGreaterThan(16 * 1024);
});
