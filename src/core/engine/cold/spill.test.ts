import { expect, test } from 'vitest';
import { checkWholeStore } from '../../apply/check.ts';
import { keyed, put, Replica } from '../../apply/testing/fixture.ts';
import { call, reply } from '../../apply/testing/fixture-words.ts';
import { FEATURE_LEVEL_MAX } from '../../capabilities.ts';
import { USUAL_NAMED } from '../../named-settings.ts';
import { OPERATION, STATUS, VALUE_BYTES_MAX } from '../../types.ts';
import { BORROWED_BYTES_MAX } from './borrowed.ts';
import { COMMANDS, ColdReplica, FILL, filled, many, text } from './testing/fixture.ts';

test('each kind of value gives the same replies and state hashes from a file as from memory', () => {
  const hot = Replica.formed({ featureLevel: FEATURE_LEVEL_MAX });
  expect(reply(hot, ...FILL)).not.toContain('-ERR');
  const store = filled();
  const { replica, cold } = store;
  expect(cold.stubs).toBeGreaterThan(140);
  for (const [n, commands] of COMMANDS.entries()) {
    store.spill();
    checkWholeStore(replica.state);
    const [expected, actual] = [hot, replica].map((it) => it.one(call(...commands), 200 * n));
    expect(actual, `${commands}`).toEqual(expected);
    expect(replica.state.chainLow).toBe(hot.state.chainLow);
  }
  expect(cold.reads).toBeGreaterThan(200);
  while (replica.state.retired.length > 0) replica.step({ kind: 'background', budget: 1000 });
  reply(replica, 'FLUSHALL');
  while (replica.state.retired.length > 0) replica.step({ kind: 'background', budget: 1000 });
  expect([cold.stubs, ...new Set(cold.files.values().map((file) => file.liveBytes))]).toEqual([
    0, 0,
  ]);
});

test('a read of a cold value counts the work of a hot one', () => {
  const [hot, { replica }] = [Replica.formed({ featureLevel: FEATURE_LEVEL_MAX }), filled()];
  reply(hot, ...FILL);
  const workOf = (it: Replica): number => {
    it.state.budget.spent = 0;
    reply(it, 'GET string', 'HGETALL hash', 'LRANGE list 0 -1', 'GETRANGE large 0 9');
    return it.state.budget.spent;
  };
  expect(workOf(replica)).toBe(workOf(hot));
});

test('the largest value leaves and comes back whole', () => {
  const store = new ColdReplica();
  for (const bytes of [VALUE_BYTES_MAX, 5 * 2 ** 20]) {
    store.replica.one(put('k', text(bytes)));
    store.spill();
    expect(store.replica.state.table.coldBytes).toBe(bytes);
    expect(store.replica.get('k').value === text(bytes)).toBe(true);
  }
  store.replica.one(keyed(OPERATION.DELETE, 'k'));
  expect(store.cold.stubs).toBe(0);
});

test('an export has values that are longer than its windows, and none of the garbage between them', () => {
  const store = new ColdReplica();
  const sizes = [301, 2 ** 19, 302, 2 ** 19 - 40, 303, 304, 5 * 2 ** 20, 305];
  for (const [n, bytes] of sizes.entries()) store.replica.one(put(`k${n}`, text(bytes)));
  store.spill();
  store.replica.one(keyed(OPERATION.DELETE, 'k4'));
  const copy = new Replica();
  expect(copy.load(store.export(store.replica.snapshot(), 2 ** 20) as Uint8Array).failed).toBe(
    null,
  );
  for (const n of [1, 5, 6]) expect(copy.get(`k${n}`).value === text(sizes[n]!)).toBe(true);
});

test('commands that need only the head of a record read no value', () => {
  const { replica, cold } = filled();
  reply(
    replica,
    'EXISTS string hash large',
    'TYPE hash',
    'TTL timed',
    'STRLEN large',
    'SCAN 0 COUNT 100',
  );
  reply(
    replica,
    'KEYS *',
    'DBSIZE',
    'LLEN list',
    'SET large2 x',
    'DEL string hash large list json',
  );
  replica.one(put('number', '1'), 4500);
  expect([cold.reads, reply(replica, 'EXISTS timed')]).toEqual([0, ':0\r\n']);
});

test('a record that changes while its batch is written keeps its new value', () => {
  const store = new ColdReplica();
  reply(store.replica, ['SET', 'a', text(300)], ['SET', 'b', text(300)]);
  store.spill(() => reply(store.replica, ['SET', 'a', text(300, 'new')]));
  expect([store.cold.stubs, store.replica.get('a').value]).toEqual([1, text(300, 'new')]);
});

test('a value that is read twice returns to memory', () => {
  const { replica, cold } = filled();
  const { stubs } = cold;
  for (const returned of [0, 3, 3]) {
    reply(replica, 'GET large', 'HGETALL hash', 'LINDEX list 7');
    replica.step({ kind: 'restore-wanted' });
    expect(cold.stubs).toBe(stubs - returned);
  }
  expect(cold.reads).toBe(6);
  checkWholeStore(replica.state);
});

test('nothing leaves memory below feature level 8', () => {
  const store = new ColdReplica(7);
  reply(store.replica, ['SET', 'a', text(300)]);
  store.spill();
  expect(store.files.size).toBe(0);
});

test('a snapshot with stubs loads only beside its files, and its export loads anywhere', () => {
  const store = filled();
  const snapshot = store.replica.snapshot();
  expect(snapshot.length).toBeLessThan(20_000);
  expect(new Replica().load(snapshot).failed).toBe('LACKS_VALUES');
  const beside = new Replica();
  beside.state.slab.cold.open(
    [...store.files].map(([name, { length }]) => ({ name, bytes: length })),
  );
  beside.state.slab.cold.readNow = store.cold.readNow;
  const anywhere = new Replica();
  expect([
    beside.load(snapshot).failed,
    anywhere.load(store.export(snapshot) as Uint8Array).failed,
  ]).toEqual([null, null]);
  const read = (it: Replica): string =>
    reply(it, 'GET large', 'LRANGE list 0 -1', 'HGETALL fields');
  expect([read(beside), read(anywhere)]).toEqual([read(store.replica), read(store.replica)]);
});

test('a damaged value is refused by a read, a sweep and an export, until it is garbage', () => {
  const store = filled();
  const [[name, bytes]] = [...store.files] as [[string, Uint8Array]];
  expect(store.sweep()).toEqual([true]);
  bytes[Buffer.from(bytes).indexOf(text(70_000)) + 50_000]! ^= 1;
  expect([store.sweep(), store.export(store.replica.snapshot())]).toEqual([[false], name]);
  const other = filled();
  other.files.set(name, bytes);
  expect([other.replica.get('large'), other.cold.awaited?.id.valueBytes]).toEqual([
    undefined,
    70_000,
  ]);
  reply(store.replica, 'DEL large');
  expect(store.sweep()).toEqual([true]);
});

test('a command reads no cold value that it refuses or does not need', () => {
  const store = new ColdReplica();
  const names = many(20, (n) => [`bitmap${n}`]);
  reply(store.replica, ['SETRANGE', 'bitmap0', `${VALUE_BYTES_MAX - 1}`, 'x']);
  for (const name of names.slice(1)) reply(store.replica, ['SET', name, text(1000)]);
  store.spill();
  const { status } = store.replica.one(call(['BITOP', 'OR', 'all', ...names]));
  expect(status).toBe(STATUS.TRANSACTION_TOO_LARGE);
  expect(reply(store.replica, ['JSON.MGET', ...names, '$'])).toContain('*20');
  expect(reply(store.replica, 'HGET bitmap0 field')).toContain('WRONGTYPE');
  expect(store.cold.reads).toBe(0);
  expect(reply(store.replica, 'BITOP AND both bitmap1 bitmap2', 'GET both')).toContain(text(1000));
});

test('open collections drop their copies of cold elements once those are many', () => {
  const store = new ColdReplica();
  const element = text(BORROWED_BYTES_MAX / 8);
  for (let n = 0; n < 8; n++) reply(store.replica, ['HSET', `hash${n}`, 'field', element]);
  store.spill();
  const lengths = Array.from({ length: 8 }, (_, n) => `HSTRLEN hash${n} field`);
  const replies = reply(store.replica, 'HSTRLEN hash0 field', ...lengths, 'HSTRLEN hash0 field');
  expect(replies.split(`:${element.length}`)).toHaveLength(11);
  // The second command has used the first one's copy, and the last has not.
  expect(store.cold.reads).toBe(9);
});

/** Five cold bitmaps of 8 MiB, each with its number in every 9,999th byte. */
function withBitmaps(requestMib: number) {
  const named = { ...USUAL_NAMED, requestMemoryBytes: requestMib * 2 ** 20 };
  const store = new ColdReplica(FEATURE_LEVEL_MAX, named);
  for (let n = 0; n < 5; n++) {
    const value = `${n}`.padEnd(9_999, '-').repeat(840).slice(0, VALUE_BYTES_MAX);
    reply(store.replica, ['SET', `day${n}`, value]);
  }
  const passOf = (words: string) => many(5, (n) => [words.replace('KEY', `day${n}`)]);
  return { store, passOf };
}

test.each([64, 128])('with %d MiB of request-memory, a request reads each bitmap once', (mib) => {
  const { store, passOf } = withBitmaps(mib);
  const commands = [
    'GETBIT KEY 7',
    'GETRANGE KEY 16380 20000',
    'GETRANGE KEY -3 -1',
    'BITCOUNT KEY 9999 9999',
    'BITPOS KEY 0 8388607',
    'BITFIELD KEY GET u8 79992 GET u8 99999999',
    'SETBIT KEY 0 0',
  ].flatMap(passOf);
  const hot = reply(store.replica, ...commands);
  store.spill();
  let readBytes = 0;
  store.cold.onRead = (bytes) => {
    readBytes += bytes;
  };
  expect(reply(store.replica, ...commands)).toBe(hot);
  expect(Math.round(readBytes / VALUE_BYTES_MAX)).toBe(5);
});

test('a bitmap whose copy was dropped can still be changed', () => {
  const { store, passOf } = withBitmaps(64);
  store.spill();
  reply(store.replica, ...passOf('GETBIT KEY 7'), 'SETBIT day0 7 1');
  expect(reply(store.replica, 'GETRANGE day0 0 1')).toContain('1-');
  expect(reply(store.replica, 'GETRANGE day0 9999 10000')).toContain('0-');
});

test('a block that is damaged after the first reading of its value is not served', () => {
  const { store, passOf } = withBitmaps(64);
  store.spill();
  store.cold.onRead = () => {
    if (store.cold.blockingReads < 5) return;
    for (const file of store.files.values()) file.fill(0);
  };
  const commands = [...passOf('GETBIT KEY 7'), 'GETBIT day0 7'];
  expect([store.replica.run([call(...commands)]), store.cold.damaged.size]).toEqual([[], 1]);
});
