import { expect, test } from 'vitest';
import { concatBytes } from '../../../base/bytes.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { keyed, put, Replica } from '../../apply/testing/fixture.ts';
import { call, reply, type Words } from '../../apply/testing/fixture-words.ts';
import { FEATURE_LEVEL_MAX } from '../../capabilities.ts';
import { USUAL_NAMED } from '../../named-settings.ts';
import { OPERATION, STATUS, VALUE_BYTES_MAX } from '../../types.ts';
import { BORROWED_BYTES_MAX } from './borrowed.ts';
import { exportSnapshot } from './export.ts';
import { Batch, gather } from './spill.ts';
import { Sweep } from './sweep.ts';
import { DamagedValue } from './values.ts';

/** A replica whose value files are arrays. */
class ColdReplica {
  readonly replica: Replica;
  readonly files = new Map<string, Uint8Array>();
  readonly cold;

  constructor(featureLevel: number = FEATURE_LEVEL_MAX, named = USUAL_NAMED) {
    this.replica = Replica.formed({ featureLevel, named });
    this.cold = this.replica.state.slab.cold;
    this.cold.readNow = (file, offset, into) => {
      into.set(this.files.get(file)!.subarray(offset, offset + into.length));
      return true;
    };
  }

  /** One lap of the hand. `meanwhile` runs while the batch is being written. */
  spill(meanwhile = () => {}): void {
    let batch = null as Batch | null;
    const batchOf = (): Batch => (batch ??= new Batch(this.cold.addFile(), 0));
    gather(this.replica.state, batchOf, {
      valueBytesMin: 32,
      bytesMax: 2 ** 40,
      visitsMax: 2 ** 30,
    });
    if (batch === null) return;
    this.files.set(batch.file.name, batch.seal());
    meanwhile();
    this.replica.step({ kind: 'adopt', batch, itemsMax: 2 ** 30 });
  }

  /** Whether a sweep in pieces of 104 bytes finds all live values of each file. */
  sweep(): boolean[] {
    return [...this.cold.files.values()].map((file) => {
      const sweep = new Sweep(file);
      while (!sweep.isDone) {
        const { offset, length } = sweep.nextRead(104);
        const bytes = this.files.get(file.name)!.subarray(offset, offset + length);
        sweep.take(this.replica.state, bytes, length, null);
      }
      return sweep.hasFoundAll;
    });
  }

  /** The full snapshot for a snapshot with stubs, or the name of a damaged file. */
  export(snapshot: Uint8Array): Uint8Array | string {
    const { group } = this.cold;
    const steps = exportSnapshot({ group, file: 'snapshot', contentAt: 0, pieceBytes: 1000 });
    const parts: Uint8Array[] = [];
    let step = steps.next();
    while (step.done !== true) {
      const { value } = step;
      if (value.kind === 'content') parts.push(value.bytes);
      const file = value.kind === 'read' ? (this.files.get(value.file) ?? snapshot) : snapshot;
      step = steps.next(
        value.kind === 'read' ? file.subarray(value.offset, value.offset + value.length) : file,
      );
    }
    return step.value ?? concatBytes(parts);
  }
}

const text = (bytes: number, mark = 'v'): string => mark.padEnd(bytes, `${mark}-abcdefg`);
const many = (count: number, make: (n: number) => string[]): string[] =>
  Array.from({ length: count }, (_, n) => make(n)).flat();

// biome-ignore format: a list
const FILL: Words[] = [
  ['SET', 'string', text(300)], ['SET', 'timed', text(300), 'PX', '4000'],
  ['SET', 'large', text(70_000)], ['SET', 'large2', text(20_000)], ['SET', 'number', '1'.repeat(18)],
  ['HSET', 'hash', 'a', text(200), 'b', text(200)], ['HSET', 'fields', 'a', text(200), 'b', 'x'],
  'HPEXPIRE fields 5000 FIELDS 1 a', ['SADD', 'set', ...many(20, (n) => [text(20, `m${n}`)])],
  ['ZADD', 'zset', ...many(20, (n) => [`${n}`, text(20, `m${n}`)])], ['XADD', 'small', '1-1', 'f', text(100)],
  ['RPUSH', 'list', ...many(40, (n) => [text(260 + 8 * n, `j${n}`)]), text(1004), text(30_000)],
  ['HSET', 'tree', ...many(60, (n) => [text(n % 2 === 0 ? 300 : 5, `f${n}`), text(400, `${n}`)])],
  ...many(12, (n) => [`XADD stream ${n + 1}-1 f ${text(500, `${n}`)}`]), 'XGROUP CREATE stream group 0',
  ['JSON.SET', 'json', '$', JSON.stringify({ a: text(300), b: [1, 2] })], 'BF.ADD bloom x',
];

// biome-ignore format: a list
const COMMANDS: Words[][] = [
  ['GET string'], ['MGET string timed large nothing'], ['GETRANGE large 69990 -1'], ['APPEND string x'],
  ['APPEND large tail'], ['SETRANGE large 5 abc'], ['SETBIT large2 9 1'], ['PEXPIRE large 70000'], ['PERSIST timed'],
  ['RENAME large other'], ['COPY other copy'], ['RENAME large2 other'], ['INCR number'], ['MOVE other 3'],
  ['EXISTS string', 'GET string'], ['TYPE hash', 'HGETALL hash'], ['DEL timed', 'GET timed'], ['SET string new GET'],
  [['HSET', 'hash', 'a', text(200, 'w')]], ['HINCRBY hash n 1'], ['HPTTL fields FIELDS 2 a b'], ['SMEMBERS set'],
  ['ZINCRBY zset 1 x'], ['ZRANGE zset 0 -1 WITHSCORES'], ['XRANGE small - +'], ['LPOP list 3'], ['LRANGE list 0 -1'],
  ['LMOVE list list RIGHT LEFT'], ['HGETALL tree'], [['HGET', 'tree', text(300, 'f8')]], ['COPY tree tree2'],
  ['XREADGROUP GROUP group me COUNT 5 STREAMS stream >'], ['XTRIM stream MAXLEN 3'], ['JSON.ARRAPPEND json $.b 3'],
  ['JSON.GET json'], ['BF.EXISTS bloom x'], ['DUMP zset'], ['MEMORY USAGE set'], ['SWAPDB 0 3'], ['GET other'], ['SWAPDB 0 3'],
  ['DEL stream tree list'], ['SET zset plain'], ['FLUSHDB'],
];

function filled(): ColdReplica {
  const store = new ColdReplica();
  reply(store.replica, ...FILL);
  store.spill();
  return store;
}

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
  expect(() => other.replica.get('large')).toThrow(DamagedValue);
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
  expect(() => reply(store.replica, ...commands)).toThrow(DamagedValue);
});
