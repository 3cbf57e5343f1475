/** Results are the same with and without native key lookup, even if the table changes after it. */

import { expect, test } from 'vitest';
import { findInMap } from '../../../sim/world/key-lookup.ts';
import { crc32c } from '../../base/crc32c.ts';
import { Wyhash } from '../../base/hash.ts';
import type { KeyLookup } from '../../base/key-lookup.ts';
import { encodeCommandList } from '../commands/payload.ts';
import { OPERATION } from '../types.ts';
import { keyed, put, Replica } from './testing/fixture.ts';

const KEYS = Array.from({ length: 700 }, (_, at) => `key ${at}`);

/** A key lookup in TypeScript that counts its requests. */
class TestKeyLookup implements KeyLookup {
  found = 0;

  find: KeyLookup['find'] = (bytes, count, from, to, seed, table, found) => {
    const hash = new Wyhash(seed.seedHigh, seed.seedLow, seed.hasOwnSecrets);
    this.found += count;
    for (let row = 0; row < count; row++) {
      hash.hash(bytes, from[row]!, to[row]!);
      found.high[row] = hash.high;
      found.low[row] = hash.low;
      findInMap(table, bytes.subarray(from[row], to[row]), found, row);
    }
  };

  checksum: KeyLookup['checksum'] = (bytes, count, from, to, crcs) => {
    for (let row = 0; row < count; row++) crcs[row] = crc32c(bytes, from[row]!, to[row]!);
  };

  placeOf: KeyLookup['placeOf'] = () => 1;
}

const gets = (keys: readonly string[]) => keys.map((key) => keyed(OPERATION.GET, key));

test('native key lookup changes no result while tables and regions grow', () => {
  const [plain, withLookup] = [
    Replica.formed(),
    Replica.formed({}, { keyLookup: new TestKeyLookup() }),
  ];
  for (const [round, value] of ['first', 'x'.repeat(900), ''].entries()) {
    for (const replica of [plain, withLookup]) {
      replica.run(KEYS.map((key, at) => put(key, `${value}${at}`)));
      replica.run(
        KEYS.filter((_, at) => at % 7 === round).map((key) => keyed(OPERATION.DELETE, key)),
      );
    }
    expect(withLookup.read(gets(KEYS))).toEqual(plain.read(gets(KEYS)));
    expect(withLookup.get('key 3')).toEqual(plain.get('key 3'));
  }
  expect(withLookup.snapshot()).toEqual(plain.snapshot());
  expect(withLookup.restored({ keyLookup: new TestKeyLookup() }).read(gets(KEYS))).toEqual(
    plain.read(gets(KEYS)),
  );
});

test('reads use the results of native key lookup', () => {
  const keyLookup = new TestKeyLookup();
  const replica = Replica.formed({}, { keyLookup });
  replica.run(KEYS.map((key) => put(key, key)));
  keyLookup.found = 0;
  expect(replica.read(gets([...KEYS, 'none'])).map(({ value }) => value)).toEqual([...KEYS, '']);
  expect(keyLookup.found).toBe(KEYS.length + 1);
  expect(replica.ttl('key 3')).toBe('-1');
});

const words = (...line: string[]) => ({
  operation: OPERATION.COMMANDS,
  value: encodeCommandList([{ words: line }]),
});

test('a write of many keys looks them up in batches, which changes no result', () => {
  const keyLookup = new TestKeyLookup();
  const [plain, withLookup] = [Replica.formed(), Replica.formed({}, { keyLookup })];
  const pairs = (keys: readonly string[]) => keys.flatMap((key, at) => [key, `value ${at}`]);
  const writes = [
    put('key 1', 'before'),
    words('MSET', ...pairs([...KEYS, 'key 5'])),
    put('key 2', 'after'),
    words('DEL', ...KEYS.slice(10, 90)),
    words('MSETNX', ...pairs(KEYS.slice(20, 30))),
    words('SET', 'key 3', 'last', 'XX', 'GET'),
  ];
  expect(withLookup.run(writes)).toEqual(plain.run(writes));
  expect(keyLookup.found).toBeGreaterThan(KEYS.length + 80);
  expect(withLookup.get('key 5').value).toBe(`value ${KEYS.length}`);
  expect(withLookup.snapshot()).toEqual(plain.snapshot());
});

test('a key that changes within a batch is found at its new address', () => {
  const [plain, withLookup] = [
    Replica.formed(),
    Replica.formed({}, { keyLookup: new TestKeyLookup() }),
  ];
  const remove = (key: string) => keyed(OPERATION.DELETE, key);
  for (const replica of [plain, withLookup]) {
    replica.run(KEYS.map((key) => put(key, key)));
    // In one lookup batch: keys are removed and reinserted, inserted twice, and moved twice.
    replica.run([
      ...[remove('key 1'), put('key 1', 'again'), remove('key 1'), put('key 1', 'at last')],
      ...[put('new', 'one'), put('new', 'x'.repeat(900)), remove('new'), put('new', 'two')],
      ...[put('key 2', 'y'.repeat(900)), put('key 2', 'short'), put('key 2', 'z'.repeat(5_000))],
      ...KEYS.slice(3, 40).flatMap((key) => [remove(key), put(`${key}'`, key)]),
    ]);
  }
  const asked = gets([...KEYS, 'new', ...KEYS.map((key) => `${key}'`)]);
  expect(withLookup.read(asked)).toEqual(plain.read(asked));
  expect(withLookup.get('key 1').value).toBe('at last');
  expect(withLookup.get('new').value).toBe('two');
  expect(withLookup.get('key 2').value).toBe('z'.repeat(5_000));
  expect(withLookup.snapshot()).toEqual(plain.snapshot());
});
