import { expect, test } from 'vitest';
import { toHex } from '../../base/bytes.ts';
import {
  NAMED_BEFORE,
  NAMED_KEYS,
  NAMED_SETTINGS,
  type NamedChange,
  namedChangeOf,
  readNamed,
  USUAL_NAMED,
} from '../named-settings.ts';
import { plainText } from '../setting-kinds.ts';
import {
  checkChanges,
  decodeChanges,
  decodeFormation,
  encodeChanges,
  encodeFormation,
  encodeTail,
  withTail,
} from '../settings.ts';
import { OPERATION, STATUS } from '../types.ts';
import { CONFIGURATION, put, Replica, SETTINGS } from './testing/fixture.ts';

const PREFIXES: NamedChange = { name: 'maxmemoryPrefixes', value: ['größe:', 'a b'] };
const NAMED = { ...USUAL_NAMED, maxmemory: 7, maxmemoryPrefixes: ['größe:', 'a b'] };

const change = (replica: Replica, ...changes: Parameters<typeof encodeChanges>[0]): number =>
  replica.one({ operation: OPERATION.SETTINGS, value: encodeChanges(changes) }).status;

test('every row has a field and a name of its own, and accepts its usual value', () => {
  const rows = Object.values(NAMED_SETTINGS);
  expect(new Set(rows.flatMap(({ field, name }) => [field, name])).size).toBe(2 * rows.length);
  for (const key of NAMED_KEYS) expect(namedChangeOf(key, USUAL_NAMED[key])).not.toBeNull();
});

test('a change is its field, its length and its JSON, after the numbers', () => {
  const bytes = encodeChanges([
    { name: 'clusterMode', value: 'on' },
    { name: 'readLeases', value: 1 },
  ]);
  expect(toHex(bytes)).toBe(
    '08000000000000000100000000000000' + '0401000004000000226f6e2200000000',
  );
});

test('an altered or truncated change is rejected, or is the encoding of another', () => {
  const bytes = encodeChanges([{ name: 'maxmemory', value: 70 }, PREFIXES]);
  for (let at = 0; at < bytes.length; at++) {
    if (at !== 16) expect(decodeChanges(bytes, 0, at)).toBeNull();
    for (const byte of [0, 1, 2, 0x20, 0x22, 0x30, 0x80, 0xff]) {
      const altered = bytes.with(at, byte);
      const found = decodeChanges(altered, 0, altered.length);
      if (found !== null) expect(toHex(encodeChanges(found))).toBe(toHex(altered));
    }
  }
});

test.each([[[]], [['a', 'b,c']], [['a b']], [['[1]']]])(
  'the list %j is read from its text',
  (value) => {
    expect(readNamed('maxmemoryPrefixes', plainText(value))?.value).toEqual(value);
  },
);

test.each([
  ['maxmemory', '-1'],
  ['maxmemoryDatabases', '1 16'],
  ['maxmemoryPrefixes', '[""]'],
  ['maxmemoryPrefixes', 'x'.repeat(2045)],
  ['maxmemoryPrefixes', 'x '.repeat(65)],
] as const)('%s is bounded (%#)', (name, text) => {
  expect(readNamed(name, text)).toBeNull();
});

test('a formation has the values that are not usual, from level 5 on', () => {
  const formation = { settings: { ...SETTINGS, named: NAMED }, configuration: CONFIGURATION };
  const bytes = encodeFormation(formation);
  expect(decodeFormation(bytes, 0, bytes.length)).toEqual(formation);
  const at4 = (settings: typeof SETTINGS) =>
    encodeFormation({ ...formation, settings: { ...settings, featureLevel: 4 } });
  expect(at4(formation.settings)).toEqual(at4(SETTINGS));
  expect(decodeFormation(bytes.with(44, 4), 0, bytes.length)).toBeNull();
});

test('a change needs level 5, and an upgraded store keeps its behaviour through a snapshot', () => {
  const replica = Replica.formed({ featureLevel: 4 });
  expect(change(replica, PREFIXES)).toBe(STATUS.MALFORMED);
  expect(change(replica, { name: 'featureLevel', value: 5 })).toBe(STATUS.OK);
  expect(change(replica, PREFIXES, { name: 'maxmemory', value: 7 })).toBe(STATUS.OK);
  const copy = new Replica();
  copy.load(replica.snapshot());
  expect(copy.state.settings!.named).toEqual({ ...NAMED, clientList: NAMED_BEFORE.clientList });
  expect(Replica.formed().state.settings!.named.clientList).toBe('cluster');
});

test('a replica with another value has another state hash after the next entry', () => {
  const chains = [USUAL_NAMED, { ...USUAL_NAMED }, NAMED].map((named) => {
    const replica = Replica.formed();
    replica.state.settings = { ...SETTINGS, named };
    replica.one(put('a', '1'));
    return replica.state.chainLow;
  });
  expect(chains[1]).toBe(chains[0]);
  expect(chains[2]).not.toBe(chains[0]);
});

test('level 5 neither writes, reads nor applies a setting of level 6', () => {
  const [newer, older] = [6, 5].map((featureLevel) => ({
    ...SETTINGS,
    featureLevel,
    named: { ...USUAL_NAMED, timeout: 9 },
  }));
  const tail = encodeTail(newer!);
  expect(withTail(newer!, tail, 0, tail.length)).toEqual(newer);
  expect(withTail(older!, tail, 0, tail.length)).toBeNull();
  expect(encodeTail(older!)).toHaveLength(0);
  expect(checkChanges(older!, [{ name: 'timeout', value: 9 }])?.detail).toMatch(/level to 6/);
});
