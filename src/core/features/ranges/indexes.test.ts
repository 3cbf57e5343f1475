/** Indexes with trees of several levels, beside the reference store. */

import { expect, test } from 'vitest';
import { ReferenceStore } from '../../../../sim/check/reference/store.ts';
import { Streams } from '../../../../sim/world/streams.ts';
import { concatBytes } from '../../../base/bytes.ts';
import { checkWholeStore } from '../../apply/check.ts';
import {
  type Command,
  GROUP,
  keyed,
  put,
  Replica,
  readBatch,
  SETTINGS,
  textOf,
} from '../../apply/testing/fixture.ts';
import {
  call,
  readCall,
  reply,
  runInSlices,
  type Words,
} from '../../apply/testing/fixture-words.ts';
import { RESULT_HEAD_BYTES } from '../../commands/result-reader.ts';
import { hasGarbage } from '../../engine/collections/garbage.ts';
import { contentDigest } from '../../engine/totals.ts';
import { OPERATION, STATUS } from '../../types.ts';
import { INDEXES_MAX } from './declared.ts';
import { indexesOf } from './key-indexes.ts';

const PLAIN = { flags: 0, database: 0, session: 0, sequence: 0, lowestUnacknowledged: 0 };
const NONE = new Uint8Array(0);
const CONFIG = { regionBytes: 1024 * 1024, preimageBytesMax: 2 ** 24, expiredPerEntryMax: 8 };

const names = (count: number, prefix = 'k/'): string[] =>
  Array.from({ length: count }, (_, n) => `${prefix}${`${n}`.padStart(5, '0')}`);

function indexed(keys: readonly string[], prefix = 'k/'): Replica {
  const replica = Replica.formed({}, { ...CONFIG, expiredPerEntryMax: 256 });
  reply(replica, ['MSET', ...keys.flatMap((key) => [key, 'v'])], ['INDEX', 'ADD', prefix]);
  while (indexesOf(replica.state).isBuilding) replica.run([]);
  return replica;
}

test('ranges and scans agree with the reference while keys and indexes come and go', () => {
  const stream = new Streams('1').stream('ranges');
  const replica = Replica.formed({}, CONFIG);
  const reference = new ReferenceStore(SETTINGS, GROUP, CONFIG.expiredPerEntryMax);
  // Long names need blobs, and equal starts defeat the separators.
  const starts = [
    'a',
    'a/',
    'a\xff',
    'a\xff\xff',
    'b',
    `a/${'x'.repeat(200)}`,
    `a${'y'.repeat(300)}`,
  ];
  const key = (): string =>
    stream.pick(starts) + stream.pick(['', '\0', `${stream.below(300)}`, `${stream.below(300)}`]);
  const some = (count: number): string[] => Array.from({ length: count }, key);
  const prefix = (): string => stream.pick(['', 'a', 'a/', 'a\xff', 'a/1']);
  const option = (): string[] =>
    stream.pick([
      ['REV'],
      ['LIMIT', `${stream.below(9)}`],
      [stream.pick(['FROM', 'AFTER', 'TO', 'BEFORE']), key()],
    ]);
  const query = (): Words =>
    stream.permille(800)
      ? ['RANGE', prefix(), 'WITHCOUNT', 'LIMIT', '30', ...option(), ...option()]
      : [
          'SCAN',
          stream.pick(['0', `${2 ** 52}`]),
          'MATCH',
          `${stream.pick(['a/1', 'a\xff'])}*`,
          'COUNT',
          '20',
        ];
  const writes: readonly (() => Command)[] = [
    () => call(['MSET', ...some(40).flatMap((name) => [name, 'v'])], query()),
    () => call(['DEL', ...some(30)], query()),
    () => call(...some(20).map((name) => ['SET', name, 'e', 'PX', '3'])),
    () =>
      call(['SET', 'a/big', 'x'.repeat(20_000)], ['RENAME', 'a/big', key()], ['SADD', key(), 'm']),
    () => put(key(), 'native'),
    () => keyed(OPERATION.DELETE, key()),
    () => call(['INDEX', stream.permille(700) ? 'ADD' : 'REMOVE', prefix()], 'INDEX LIST'),
  ];
  let pages = 0;
  let mostPages = 0;
  for (let n = 0; n < 320; n++) {
    const flush = call('FLUSHDB', 'SET a/new v', 'RANGE a/ WITHCOUNT');
    const command = n === 260 ? flush : stream.pick(writes)();
    const stamp = reference.time + stream.pick([0, 1, 5]);
    reference.beginEntry({ term: 1, stamp });
    const text = { key: textOf(command.key ?? NONE), value: textOf(command.value ?? NONE) };
    const expected = reference.apply({ ...PLAIN, operation: command.operation, ...text });
    reference.endEntry();
    expect(replica.one(command, stamp), `step ${n}`).toEqual(expected);
    const asked = readCall(query());
    const page = replica.read([asked])[0]!.value.slice(RESULT_HEAD_BYTES);
    expect(page).toBe(reference.readCommands(textOf(asked.value!)).value!.slice(RESULT_HEAD_BYTES));
    pages += Number(page.includes('more\r\n:1'));
    mostPages = Math.max(mostPages, replica.state.pages.count);
    if (n % 50 === 0) checkWholeStore(replica.state);
  }
  checkWholeStore(replica.state);
  expect(pages).toBeGreaterThan(50);
  expect(mostPages).toBeGreaterThan(100);
});

test('a snapshot in the middle of a build leads to the same index', () => {
  const replica = Replica.formed({}, CONFIG);
  reply(replica, ['MSET', ...names(1_000).flatMap((key) => [key, 'v'])], 'INDEX ADD k/');
  for (let n = 0; n < 40; n++) replica.run([]);
  expect(reply(replica, 'RANGE k/', 'INDEX LIST')).toMatch(/^-BUILDING .*percent\r\n:[23]\d\r/s);
  const parts: Uint8Array[] = [];
  const later: Command[] = [];
  replica.step({ kind: 'snapshot-begin', meta: replica.meta() });
  while (!replica.out.snapshotDone) {
    later.push(call(`DEL ${names(1_000)[7 * later.length]}`, `SET k/new${later.length} v`));
    replica.one(later.at(-1)!);
    parts.push(replica.step({ kind: 'snapshot-slice', bytesMax: 4_096 }).snapshot!);
  }
  const restored = new Replica(CONFIG);
  expect(restored.load(concatBytes(parts)).failed).toBe(null);
  for (const command of later) runInSlices(restored, [command], 2_000);
  for (const each of [replica, restored]) while (indexesOf(each.state).isBuilding) each.run([]);
  expect(contentDigest(restored.state)).toEqual(contentDigest(replica.state));
  expect(reply(restored, 'RANGE k/ LIMIT 0 WITHCOUNT')).toContain('count\r\n:1000\r\n');
  checkWholeStore(restored.state);
});

function workOf(replica: Replica, command: Words): number {
  replica.state.budget.spent = 0;
  replica.read([readCall(command)]);
  return replica.state.budget.spent;
}

test('the work of a range, KEYS and SCAN hardly depends on the other keys', () => {
  const [few, many] = [indexed(names(200)), indexed(names(8_000))];
  for (const command of [
    'RANGE k/ FROM k/00100 LIMIT 10 WITHCOUNT',
    'KEYS k/0010*',
    'SCAN 0 MATCH k/0010*',
  ]) {
    expect(reply(many, command).match(/k\/0010\d/g), command).toHaveLength(10);
    expect(workOf(many, command), command).toBeLessThan(1.5 * workOf(few, command));
  }
});

test('other keys and overwrites touch no page, and a removed index frees its pages', () => {
  const replica = indexed(names(3_000));
  const pages = (): unknown => ({ ...replica.state.tables.at(-1)!.digest() });
  const before = pages();
  replica.run([put('other', 'v'), keyed(OPERATION.DELETE, 'other'), put('k/00001', 'longer')]);
  expect(pages()).toEqual(before);
  expect(reply(replica, 'INDEX REMOVE k/', 'RANGE k/')).toMatch(/^:1\r\n-NOINDEX /);
  while (hasGarbage(replica.state)) replica.run([]);
  expect(replica.state.pages.count).toBe(2);
  checkWholeStore(replica.state);
});

test('a page ends at 1 MiB, and pauses at the budget', () => {
  const replica = indexed(names(500));
  expect(runInSlices(replica, [call('RANGE k/ LIMIT 500')], 20_000)).toBeGreaterThan(10);
  replica.run(names(3).map((key) => put(key, 'x'.repeat(600_000))));
  expect(reply(replica, 'RANGE k/').slice(0, 20)).toContain('keys\r\n*2\r\n');
});

test('a read waits only for a due key that it would show or count', () => {
  const replica = indexed(names(10));
  reply(replica, 'PEXPIRE k/00009 5', 'SET other v PX 5');
  const ranges = ['LIMIT 3', 'TO k/00008 WITHCOUNT', 'REV LIMIT 1', 'LIMIT 3 WITHCOUNT'];
  const batch = readBatch(ranges.map((words) => readCall(`RANGE k/ ${words}`)));
  const { reads } = replica.step({
    kind: 'read',
    batch,
    times: { stampNow: 9, logTime: 0, sentAt: 9, term: 0 },
  });
  const { VALUE, EXPIRY_PENDING } = STATUS;
  expect([...reads.status.subarray(0, 4)]).toEqual([VALUE, VALUE, EXPIRY_PENDING, EXPIRY_PENDING]);
});

test('the number of indexes and the length of a prefix are limited', () => {
  const replica = Replica.formed();
  reply(replica, ...names(INDEXES_MAX).map((prefix) => `INDEX ADD ${prefix}`));
  expect(reply(replica, 'INDEX ADD k/00000', 'INDEX ADD more')).toMatch(/^\+OK\r\n-ERR There are/);
  expect(reply(replica, `INDEX ADD ${'x'.repeat(257)}`)).toMatch(/^-ERR The prefix/);
  expect(reply(replica, `RANGE k/00000 TO ${'x'.repeat(65_537)}`)).toMatch(/^-ERR A prefix or/);
});
