import { expect, test } from 'vitest';
import { checkWholeStore } from '../../apply/check.ts';
import { keyed, Replica } from '../../apply/testing/fixture.ts';
import { call, readCall, reply, type Words } from '../../apply/testing/fixture-words.ts';
import { FEATURE_LEVEL_MAX } from '../../capabilities.ts';
import { latin1Bytes } from '../../commands/arguments.ts';
import { OPERATION, STATUS } from '../../types.ts';
import { recordAt } from '../stored-records.ts';
import { memoryBytesOf } from '../table/footprint.ts';
import { HEAD_ONLY } from '../table/record.ts';
import { noteDamage } from './damage.ts';
import { Batch } from './spill.ts';
import { Sweep } from './sweep.ts';
import { ColdReplica, FILL, filled, many, text } from './testing/fixture.ts';

function promote({ replica }: ColdReplica, ...reads: Words[]): void {
  for (let pass = 0; pass < 2; pass++) reply(replica, ...reads);
  replica.step({ kind: 'restore-wanted' });
}

const READS = ['GET string', 'GET timed', 'GET large', 'HGETALL hash', 'LINDEX list 7'];

test('values that were only read leave memory again without a write', () => {
  const store = filled();
  const { replica, cold } = store;
  reply(replica, 'EXPIRE string 99', 'PERSIST timed');
  const [{ stubs }, replies] = [cold, reply(replica, ...READS)];
  for (let round = 0; round < 3; round++) {
    promote(store, ...READS);
    expect(cold.stubs).toBe(stubs - READS.length);
    store.spill();
    expect([cold.stubs, store.files.size, store.sweep()]).toEqual([stubs, 1, [true]]);
  }
  expect([reply(replica, ...READS), cold.copies.memoryBytes]).toEqual([replies, 0]);
  checkWholeStore(replica.state);
});

test.each([
  ['SETRANGE string 0 x', 'GET string'],
  ['SETRANGE large 0 x', 'GET large'],
  ['EXPIRE timed 99', 'TTL timed'],
  ['RENAME large other', 'GET other'],
  [['HSET', 'hash', 'a', text(200, 'w')], 'HGETALL hash'],
  [['LSET', 'list', '7', text(316, 'w')], 'LINDEX list 7'],
])('a value that has changed in memory is written again: %s', (change, read) => {
  const store = filled();
  promote(store, ...READS);
  reply(store.replica, change);
  const expected = reply(store.replica, read);
  store.spill();
  expect([store.files.size, reply(store.replica, read)]).toEqual([2, expected]);
  expect([store.sweep(), store.cold.copies.memoryBytes]).toEqual([[true, true], 0]);
});

test('places follow the records that compaction moves, and go with those that are deleted or flushed', () => {
  const store = new ColdReplica();
  const { replica, cold } = store;
  const keys = many(3000, (n) => [`k${n}`]);
  reply(replica, ['SET', 'stays', text(999)], ...keys.map((key) => ['SET', key, text(999, key)]));
  store.spill();
  for (let at = 0; at < keys.length; at += 200)
    promote(store, ['MGET', ...keys.slice(at, at + 200)]);
  const kept = keys.filter((_, n) => n % 7 === 0);
  reply(replica, ['DEL', ...keys.filter((_, n) => n % 7 !== 0)]);
  const before = memoryBytesOf(replica.state);
  for (let slice = 0; slice < 20; slice++) replica.step({ kind: 'background', budget: 1000 });
  expect(memoryBytesOf(replica.state)).toBeLessThan(before / 2);
  store.spill();
  expect([store.files.size, cold.stubs]).toEqual([1, kept.length + 1]);
  for (const key of kept) expect(replica.get(key).value).toBe(text(999, key));
  promote(store, 'GET k0');
  reply(replica, 'FLUSHALL');
  while (replica.state.retired.length > 0) replica.step({ kind: 'background', budget: 1000 });
  expect([cold.copies.memoryBytes, cold.files.get(1)!.copiedBytes]).toEqual([0, 0]);
});

test('no value returns to a file that no stub names, because its removal may have begun', () => {
  const store = new ColdReplica();
  reply(store.replica, ['SET', 'string', text(300)]);
  store.spill();
  promote(store, 'GET string');
  store.spill();
  expect(store.files.size).toBe(2);
});

test('no value returns to a file that has had damage', () => {
  const store = filled();
  const { state } = store.replica;
  promote(store, 'GET string');
  noteDamage(state, recordAt(state, 0, latin1Bytes('large'), HEAD_ONLY)!, 0);
  store.spill();
  expect(store.files.size).toBe(2);
});

test('an MGET reads each cold value once', () => {
  const { replica, cold } = filled();
  const request = readCall('MGET string timed large');
  expect(replica.read([request])[0]!.value).toContain(text(70_000));
  expect([cold.reads, cold.wanted.length]).toEqual([3, 0]);
});

const KEYS = ['string', 'timed', 'large', 'hash', 'set', 'zset', 'small', 'tree', 'json', 'list'];
const ofEachKey = (...commands: string[]): string[] =>
  KEYS.flatMap((key) => commands.map((words) => words.replace('KEY', key)));
const CONTENT = KEYS.map((key) => `DUMP ${key}`).concat(ofEachKey('PTTL KEY'));

test('a change of the expiry reads and writes no cold value, and snapshots, exports and sweeps follow it', () => {
  const [hot, store] = [Replica.formed({ featureLevel: FEATURE_LEVEL_MAX }), filled()];
  const { replica, cold } = store;
  reply(hot, ...FILL);
  for (const words of ['EXPIRE KEY 99', 'PERSIST KEY', 'PEXPIRE KEY 7000 NX']) {
    const { reads, stubs } = cold;
    for (const each of ofEachKey(words)) expect(reply(replica, each)).toBe(reply(hot, each));
    store.spill();
    expect([cold.reads, cold.stubs, store.files.size]).toEqual([reads, stubs, 1]);
    expect([replica.state.chainLow, store.sweep()]).toEqual([hot.state.chainLow, [true]]);
    const [beside, anywhere, snapshot] = [new Replica(), new Replica(), replica.snapshot()];
    const listing = [...store.files].map(([name, { length }]) => ({ name, bytes: length }));
    beside.state.slab.cold.open(listing);
    beside.state.slab.cold.readNow = cold.readNow;
    expect(beside.load(snapshot).failed).toBe(null);
    expect(anywhere.load(store.export(snapshot) as Uint8Array).failed).toBe(null);
    const [expected, ...actual] = [hot, replica, beside, anywhere].map((it) =>
      reply(it, ...CONTENT),
    );
    expect(actual).toEqual([expected, expected, expected]);
  }
  const [old, batch] = [cold.files.get(1)!, new Batch(cold.addFile(), 0)];
  const sweep = new Sweep(old);
  sweep.take(replica.state, store.files.get(old.name)!, old.bytes + 8, () => batch);
  sweep.end();
  store.files.set(batch.file.name, batch.seal());
  replica.step({ kind: 'adopt', batch, itemsMax: 2 ** 30 });
  expect([old.liveBytes, reply(replica, ...CONTENT)]).toEqual([0, reply(hot, ...CONTENT)]);
});

// biome-ignore format: a list
const AFTER_EXPIRE = ['DUMP KEY', 'DEL KEY', 'SET KEY x', 'RENAME KEY other', 'COPY KEY other', 'PERSIST KEY', 'APPEND KEY x',
  'HSET KEY c d', 'SADD KEY x', 'GETRANGE KEY 1 2', 'HEXPIRE KEY 9 FIELDS 1 nothing', 'MEMORY USAGE KEY', 'FLUSHDB'];

test.each(AFTER_EXPIRE)('%s after a new expiry in the same request finds the value', (words) => {
  const hot = Replica.formed({ featureLevel: FEATURE_LEVEL_MAX });
  reply(hot, ...FILL);
  const { replica } = filled();
  for (const key of [...KEYS, 'fields']) {
    const request = call(`EXPIRE ${key} 99`, words.replace('KEY', key));
    const [expected, actual] = [hot, replica].map((it) => [it.one(request), it.state.chainLow]);
    expect(actual, key).toEqual(expected);
  }
  checkWholeStore(replica.state);
});

test('a new expiry does not hide damage from a running scrub', () => {
  const store = filled();
  const [[file], [bytes]] = [store.cold.files.values(), store.files.values()];
  bytes![Buffer.from(bytes!).indexOf(text(70_000)) + 50_000]! ^= 1;
  const sweep = new Sweep(file!);
  sweep.take(store.replica.state, bytes!, file!.bytes + 8, null);
  reply(store.replica, 'EXPIRE large 99', 'EXPIRE string 99');
  const missing: number[] = [];
  Array.from(sweep.findMissing(store.replica.state, (stub) => missing.push(stub.valueBytes) < 0));
  expect(missing).toEqual([70_000]);
});

test('at feature level 8 a change of the expiry brings the value back, because 0.8.0 knows no marks', () => {
  const store = new ColdReplica(8);
  reply(store.replica, ['SET', 'k', text(300)]);
  store.spill();
  expect([reply(store.replica, 'EXPIRE k 99'), store.cold.stubs]).toEqual([':1\r\n', 0]);
});

test('an increment refuses a cold string without reading it', () => {
  const { replica, cold } = filled();
  const native = { ...keyed(OPERATION.INCREMENT, 'string'), value: Uint8Array.of(0x31) };
  expect(replica.one(native).status).toBe(STATUS.NOT_AN_INTEGER);
  expect([reply(replica, 'INCR large'), cold.reads]).toEqual([
    expect.stringContaining('not an integer'),
    0,
  ]);
});

test('a request with a new expiry counts the same work for a cold value as for a hot one', () => {
  const hot = Replica.formed({ featureLevel: FEATURE_LEVEL_MAX });
  reply(hot, ...FILL);
  const { replica } = filled();
  for (const key of KEYS) {
    // Only the work before the commit is a script's fuel, so the last command makes both commits alike.
    const request = call(`EXPIRE ${key} 99`, `DUMP ${key}`, `PERSIST ${key}`, `DEL ${key}`);
    const [expected, actual] = [hot, replica].map((it) => {
      it.state.budget.spent = 0;
      it.one(request);
      return it.state.budget.spent;
    });
    expect([actual, actual! > 0], key).toEqual([expected, true]);
  }
});
