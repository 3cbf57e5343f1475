import { expect, test } from 'vitest';
import type { Millis } from '../../../base/units.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { store as machine } from '../../apply/step.ts';
import { bytesOf, type Command, keyed, Replica, rowsOf } from '../../apply/testing/fixture.ts';
import { call, reply, type Words } from '../../apply/testing/fixture-words.ts';
import { FEATURE_LEVEL_MAX } from '../../capabilities.ts';
import { COMMAND_FLAG } from '../../command.ts';
import { OPERATION, PAGES, STATUS } from '../../types.ts';
import { recordsOf } from '../stored-records.ts';
import { Sweep } from './sweep.ts';
import { COMMANDS, ColdReplica, FILL, filled, many, text } from './testing/fixture.ts';
import { encodeValueId, idOfRecord, type ValueId } from './value-id.ts';

/** Applies an entry while every read of a value fails, and repairs each value that the store waits for. */
function applyDamaged({ replica, cold, files }: ColdReplica, commands: Command[], stamp: number) {
  const { readNow } = cold;
  const { state, out } = replica;
  let waits = 0;
  cold.readNow = () => false;
  replica.run(commands, stamp);
  for (; cold.awaited !== null; waits++) {
    const { id, file, offset, valueAt } = cold.awaited;
    const from = offset + valueAt;
    const value = files.get(cold.files.get(file)!.name)!.subarray(from, from + id.valueBytes);
    machine.step(state, { kind: 'repair', id, value }, 0 as Millis, out);
    machine.step(state, { kind: 'resume' }, 0 as Millis, out);
  }
  cold.readNow = readNow;
  return { rows: rowsOf(out.writes), waits };
}

// biome-ignore format: a list
const FURTHER: Words[][] = [
  ['FT.CREATE idx ON HASH SCHEMA a TEXT b TEXT'], ['HSET hash b changed'], ['FT.SEARCH idx changed'],
  ['INCR runs', 'LPUSH list first', 'LPOP list 3'], ['SORT list ALPHA STORE sorted'],
];

test('a command that meets damaged values runs again, and ends as on a replica without damage', () => {
  const hot = Replica.formed({ featureLevel: FEATURE_LEVEL_MAX });
  reply(hot, ...FILL);
  const store = filled();
  const [session] = [hot, store.replica].map((it) => it.one({ operation: OPERATION.OPEN_SESSION }));
  const inSession = (command: Command, sequence: number): Command => ({
    ...command,
    flags: COMMAND_FLAG.SESSION,
    session: session!.revision,
    sequence,
  });
  const append = { ...keyed(OPERATION.APPEND, 'large'), value: bytesOf('x') };
  let allWaits = 0;
  for (const [n, words] of [...FURTHER, ...COMMANDS].entries()) {
    store.spill();
    const commands = [call('LLEN list'), inSession(call(...words), n + 1), append];
    const { rows, waits } = applyDamaged(store, commands, 200 * n);
    expect(rows, `${words}`).toEqual(hot.run(commands, 200 * n));
    expect(store.replica.state.chainLow, `${words}`).toBe(hot.state.chainLow);
    expect(store.replica.state.sessions.useCount).toBe(hot.state.sessions.useCount);
    allWaits += waits;
  }
  checkWholeStore(store.replica.state);
  expect(allWaits).toBeGreaterThan(200);
});

const DOCUMENTS = Array.from({ length: 20 }, (_, n): Words => {
  const words = many(80, (k) => [`word${(k * 7919 + n * 31) % 997}x`]);
  return ['HSET', `d${n}`, 't', words.join(' '), 'g', 'tag'];
});
const INDEXED: Words[] = ['FT.CREATE idx ON HASH SCHEMA t TEXT g TAG', ...DOCUMENTS];
const NAMES = many(60, (n) => [text(300, `name${n}`)]);
const TIMED_NAMES: Words[] = [
  ['HSET', 'h', ...NAMES.flatMap((name) => [name, 'value'])],
  ['HPEXPIRE', 'h', '2500', 'FIELDS', '40', ...NAMES.slice(0, 40)],
];

// biome-ignore format: a table
const UPKEEP: [name: string, fill: Words[], commands: Command[]][] = [
  ['the expiry of documents and their fields', [...INDEXED, 'PEXPIRE d3 100', 'HPEXPIRE d4 100 FIELDS 1 t'], [call('EXISTS d3')]],
  ['a native delete of a document', INDEXED, [keyed(OPERATION.DELETE, 'd3')]],
  ['the builds of indexes', INDEXED, ['FT.ALTER idx SCHEMA ADD u TEXT', 'FT.CREATE two SCHEMA t TEXT', 'EXISTS a'].map((it) => call(it))],
  ['a commit with the deadlines of long names', TIMED_NAMES, ['EXPIRE h 99', 'HSET h a b', 'EXISTS h'].map((it) => call(it))],
];

test.each(UPKEEP)('a store waits for the damaged values of %s', (_, fill, commands) => {
  const [hot, store] = [Replica.formed({ featureLevel: FEATURE_LEVEL_MAX }), new ColdReplica()];
  for (const each of [hot, store.replica]) reply(each, ...fill);
  for (const [n, command] of commands.entries()) {
    store.spill();
    const { rows, waits } = applyDamaged(store, [command], 1000 * (n + 1));
    expect(rows).toEqual(hot.run([command], 1000 * (n + 1)));
    expect([store.replica.state.chainLow, waits + n > 0]).toEqual([hot.state.chainLow, true]);
  }
  checkWholeStore(store.replica.state);
});

test('LOSE without an id makes later entries build the indexes again', () => {
  const [hot, store] = [Replica.formed({ featureLevel: FEATURE_LEVEL_MAX }), new ColdReplica()];
  const vectors: Words[] = [
    'FT.CREATE near SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2',
    'HSET d1 v abcd',
  ];
  const searches: Words[] = [
    'FT.SEARCH idx @g:{tag} NOCONTENT WITHSCORES LIMIT 0 0',
    [
      'FT.SEARCH',
      'near',
      '*=>[KNN 1 @v $q]',
      'PARAMS',
      '2',
      'q',
      'abcd',
      'NOCONTENT',
      'DIALECT',
      '2',
    ],
  ];
  for (const each of [hot, store.replica]) reply(each, ...INDEXED, ...vectors);
  const [found] = [hot, store.replica].map((it) => reply(it, ...searches));
  store.spill();
  const { replica } = store;
  const discard = { operation: OPERATION.LOSE, value: new Uint8Array(0) };
  expect(applyDamaged(store, [discard], 1).rows).toEqual(hot.run([discard], 1));
  for (let n = 0; n < 20; n++) for (const each of [hot, replica]) reply(each, 'EXISTS a');
  expect(replica.state.chainLow).toBe(hot.state.chainLow);
  expect(reply(replica, ...searches)).toEqual(found);
  checkWholeStore(replica.state);
});

/** The id of the only value that starts with this text. */
function idOf({ state }: Replica, start: string): ValueId {
  const ids = state.tables.flatMap((table) =>
    Array.from(recordsOf(table), (record) => {
      const value = record.bytes.subarray(record.valueAt, record.valueAt + record.valueBytes);
      return Buffer.from(value).includes(start) ? [idOfRecord(record, table.database)] : [];
    }).flat(),
  );
  expect(ids).toHaveLength(1);
  return ids[0]!;
}

const lose = (id: ValueId): Command => ({ operation: OPERATION.LOSE, value: encodeValueId(id) });
const LOST = text(400, 'lost');
const OTHERS = many(150, (n) => [text(300, `other${n}`)]);
const FIELDS = OTHERS.flatMap((value, n) => [`f${n}`, value]);

// biome-ignore format: a table
const LOSSES: [name: string, fill: Words[], part: string, needs: Words[], works: Words[], ends: Words][] = [
  ['string', [['SET', 'k', LOST]], 'the value', ['GET k', 'MGET a k', 'GETEX k EX 9', 'APPEND k x'], ['EXISTS k', 'EXPIRE k 9', 'STRLEN k', 'KEYS *'], 'SET k new'],
  ['small hash', [['HSET', 'k', 'f', LOST], 'HEXPIRE k 99 FIELDS 1 f'], 'the value', ['HGET k f', 'HSET k g 1', 'EXPIRE k 9'], ['TYPE k', 'FT.CREATE idx ON HASH SCHEMA f TEXT'], 'DEL k'],
  ['list', [['RPUSH', 'k', LOST, ...OTHERS]], 'an element', ['LPOP k', 'LRANGE k 0 -1', 'LMOVE k l LEFT LEFT'], ['RPOP k', 'LINDEX k 1', 'LPUSH k a', 'LPOP k'], 'LTRIM k 1 -1'],
  ['list, replaced', [['RPUSH', 'k', LOST, ...OTHERS]], 'an element', ['LINDEX k 0'], ['RENAME k l', 'RENAME l k'], 'LSET k 0 new'],
  ['hash', [['HSET', 'k', 'f', LOST, ...FIELDS]], 'an element', ['HGET k f', 'HGETALL k'], ['HGET k f7', 'HKEYS k', 'HSET k g 1'], 'HDEL k f'],
  ['hash, replaced', [['HSET', 'k', 'f', LOST, ...FIELDS]], 'an element', ['COPY k l'], ['HLEN k'], 'HSET k f new'],
  ['stream', [LOST, ...OTHERS].map((value, n) => ['XADD', 'k', `${n + 1}-0`, 'f', value]), 'an element', ['XRANGE k - +'], ['XRANGE k 2 +', 'XADD k * f 1'], 'XDEL k 1-0'],
];

test.each(LOSSES)(
  'a lost value fails only what uses it, alike on all replicas: %s',
  (_, fill, part, needs, works, ends) => {
    const [hot, store] = [Replica.formed({ featureLevel: FEATURE_LEVEL_MAX }), new ColdReplica()];
    const onBoth = (command: Command) => {
      const [row, other] = [hot, store.replica].map((it) => it.one(command));
      expect([other, store.replica.state.chainLow]).toEqual([row, hot.state.chainLow]);
      return row!;
    };
    onBoth(call(...fill));
    store.spill();
    expect(onBoth(lose(idOf(hot, 'lost'))).status).toBe(STATUS.OK);
    const failure = { status: STATUS.VALUE_DAMAGED, value: `${part} of the key "k" in database 0` };
    for (const words of needs)
      expect(onBoth(call('SET a 1', words)), `${words}`).toMatchObject(failure);
    expect(onBoth(call('EXISTS a')).value).toContain(':0');
    const copy = new Replica();
    expect(copy.load(store.export(store.replica.snapshot()) as Uint8Array).failed).toBe(null);
    expect(copy.one(call(needs[0]!))).toMatchObject(failure);
    for (const words of [...works, ends]) {
      const { status, value } = onBoth(call(words));
      expect([status, /^\0*-/.test(value)], `${words}`).toEqual([STATUS.VALUE, false]);
    }
    expect([hot.state.slab.cold.lost, store.cold.lost]).toEqual([0, 0]);
    checkWholeStore(store.replica.state);
  },
);

test('a lost name with a deadline fails writes to its hash, and stops no replica', () => {
  const replica = Replica.formed({ featureLevel: FEATURE_LEVEL_MAX });
  reply(replica, ...TIMED_NAMES);
  const blobs = replica.state.tables.find(({ database }) => database === PAGES)!;
  const ids = Array.from(recordsOf(blobs), (it) => idOfRecord(it, PAGES));
  replica.run(ids.filter(({ valueBytes }) => valueBytes === 308).map(lose));
  expect(replica.one(call('HSET h a b')).status).toBe(STATUS.VALUE_DAMAGED);
  expect(replica.one(call('EXISTS h'), 100_000).value).toContain(':0');
});

test('a hash whose fields are lost goes when its first field expires', () => {
  const replica = Replica.formed({ featureLevel: FEATURE_LEVEL_MAX });
  reply(replica, ['HSET', 'k', 'f', LOST, 'g', '1'], 'HPEXPIRE k 99 FIELDS 1 g');
  replica.one(lose(idOf(replica, 'lost')));
  expect(replica.one(call('EXISTS k'), 100_000).value).toContain(':0');
});

test('LOSE spares a newer value, is unknown below its level, and changes no running snapshot', () => {
  const [replica, old] = [FEATURE_LEVEL_MAX, 8].map((featureLevel) =>
    Replica.formed({ featureLevel }),
  );
  for (const each of [replica!, old!]) reply(each, ['SET', 'k', LOST]);
  const id = idOf(replica!, 'lost');
  expect(old!.one(lose(id)).status).toBe(STATUS.MALFORMED);
  reply(replica!, ['SET', 'k', LOST]);
  replica!.one(lose(id));
  expect(replica!.get('k').value).toBe(LOST);
  const { appliedIndex: index, appliedTerm: term, configuration, config } = replica!.state;
  const meta = { group: config.group as never, index, term, configuration: configuration! };
  replica!.step({ kind: 'snapshot-begin', meta });
  replica!.one(lose(idOf(replica!, 'lost')));
  const copy = new Replica();
  const { snapshot } = replica!.step({ kind: 'snapshot-slice', bytesMax: 2 ** 20 });
  expect([copy.load(snapshot!).failed, copy.get('k').value]).toEqual([null, LOST]);
});

test('a read waits for a damaged value until that is overdue, and the reads around it are answered', () => {
  const { replica, cold } = filled();
  cold.readNow = () => false;
  const gets = ['number', 'string', 'number'].map((key) => keyed(OPERATION.GET, key));
  expect(replica.read(gets)).toHaveLength(1);
  cold.awaited!.isOverdue = true;
  cold.awaited = null;
  machine.step(replica.state, { kind: 'resume' }, 0 as Millis, replica.out);
  const { VALUE, VALUE_DAMAGED } = STATUS;
  expect(rowsOf(replica.out.reads).map(({ status }) => status)).toEqual([
    VALUE,
    VALUE_DAMAGED,
    VALUE,
  ]);
});

test('a sweep finds each damaged value, although others are deleted behind it', () => {
  const store = new ColdReplica();
  const { replica, cold, files } = store;
  reply(replica, ...OTHERS.map((value, n) => ['SET', `k${n}`, value]));
  store.spill();
  const [[file], [bytes]] = [[...cold.files.values()], [...files.values()]];
  for (const n of [17, 23]) bytes![Buffer.from(bytes!).indexOf(OTHERS[n]!) + 50]! ^= 1;
  const sweep = new Sweep(file!);
  sweep.take(replica.state, bytes!, bytes!.length, null);
  reply(replica, 'DEL k1 k2 k3');
  const missing: string[] = [];
  const note = ({ bytes, keyAt, keyBytes }: Parameters<typeof idOfRecord>[0]) =>
    missing.push(Buffer.from(bytes.subarray(keyAt, keyAt + keyBytes)).toString()) === 0;
  Array.from(sweep.findMissing(replica.state, note));
  expect(missing.sort()).toEqual(['k17', 'k23']);
});
