import { expect, test, vi } from 'vitest';
import { SimulatedKeyLookup } from '../../../../sim/world/key-lookup.ts';
import { STORE_SCRIPTS } from '../../../../sim/world/scripts.ts';
import { newPrng, nextBelow, type Prng } from '../../../base/prng.ts';
import { COMMAND_FLAG } from '../../command.ts';
import { encodeCommandList } from '../../commands/payload.ts';
import { ONE_KEY } from '../../commands/row.ts';
import { STORE_COMMANDS } from '../../commands/table.ts';
import { OPERATION, type Settings, STATUS } from '../../types.ts';
import { ChangeLane } from '../change-lane.ts';
import { checkWholeStore } from '../check.ts';
import { History } from '../history.ts';
import { store } from '../step.ts';
import { LARGE_VALUE_BYTES } from '../table/record.ts';
import {
  commandsEntry,
  dump,
  keyed,
  put,
  Replica,
  readBatch,
  rowsOf,
  textOf,
} from '../testing/fixture.ts';
import { call, reply, runInSlices } from '../testing/fixture-words.ts';

/** The second replica takes the general way for everything, and has no native key lookup. */
function bothWays(settings: Partial<Settings>): Replica[] {
  const keyLookup = new SimulatedKeyLookup();
  const replicas = [Replica.formed(settings, { keyLookup }), Replica.formed(settings)];
  replicas[1]!.state.scratch.transaction.list.readLone = () => null;
  return replicas;
}

const ONE_KEY_ROWS = STORE_COMMANDS.filter(({ run, keys }) => run !== null && keys === ONE_KEY);
const GROUPS = [...new Set(ONE_KEY_ROWS.map(({ group }) => group))];

/** Mostly on a key of the command's type. Some add so much that collections become trees. */
function drawWords(prng: Prng, level: number): string[] {
  const pick = <Item>(...items: Item[]): Item => items[nextBelow(prng, items.length)]!;
  const number = () => `${nextBelow(prng, pick(4, 4, 300))}`;
  const word = () => pick(number(), number(), number(), pick('-1', '*', '+', 'x'.repeat(300)));
  const keyOf = (group: string) => `${nextBelow(prng, 12) === 0 ? pick(...GROUPS) : group}`;
  const many = Array.from({ length: pick(2, 2, 200) }, number);
  const row = pick(...ONE_KEY_ROWS.filter((each) => each.level <= level + 1));
  const words = Math.abs(row.arity) - 2 + (row.arity < 0 ? pick(0, 0, 1, 2) : 0);
  if (nextBelow(prng, 3) > 0) {
    return [...row.name.split('|'), keyOf(row.group), ...Array.from({ length: words }, word)];
  }
  return pick(
    ['HSET', keyOf('hash'), ...many],
    ['RPUSH', keyOf('list'), ...many],
    ['SADD', keyOf('set'), ...many],
    ['ZADD', keyOf('sorted-set'), ...many],
    ['XADD', keyOf('stream'), '*', ...many],
    ['PEXPIRE', pick(...GROUPS), pick('1', '400')],
  );
}

test.each([
  [4, 2 ** 30],
  [5, 2 ** 30],
  [5, 40_000],
])('level %i, quota %i: both ways do and count the same on one key', (featureLevel, quotaBytes) => {
  const prng = newPrng([featureLevel, quotaBytes, 3, 4]);
  const pick = <Item>(...items: Item[]): Item => items[nextBelow(prng, items.length)]!;
  const replicas = bothWays({ featureLevel, quotaBytes });
  for (const { out } of replicas) out.history = new History(2 ** 30);
  const drawCommand = (operation: number) => {
    const words = drawWords(prng, featureLevel);
    const value = encodeCommandList([{ words, protocol: pick(2, 3), database: pick(0, 0, 0, 7) }]);
    const isTight = operation === OPERATION.COMMANDS && nextBelow(prng, 30) === 0;
    return { operation, value, flags: isTight ? COMMAND_FLAG.NO_GROWTH : 0 };
  };
  for (let round = 1; round <= 200; round++) {
    const writes = Array.from({ length: pick(1, 12) }, () => drawCommand(OPERATION.COMMANDS));
    const reads = Array.from({ length: 4 }, () => drawCommand(OPERATION.READ_COMMANDS));
    const limit = pick(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, 3000);
    const [short, general] = replicas.map((replica) => {
      const { state, out } = replica;
      if (round % 20 === 1) replica.step({ kind: 'snapshot-begin', meta: replica.meta() });
      replica.run([], 10 * round);
      runInSlices(replica, writes, limit);
      const rows = [...rowsOf(out.writes), ...replica.read(reads, 10 * round + 5)];
      const work = limit === Number.POSITIVE_INFINITY ? state.budget.spent : 0;
      const snapshot = round % 20 === 0 ? textOf(replica.restOfSnapshot()) : '';
      const changes = textOf(out.history!.take());
      return { rows, work, snapshot, changes, hash: [state.chainHigh, state.chainLow] };
    });
    expect(short).toEqual(general);
  }
  checkWholeStore(replicas[0]!.state);
  expect(replicas[0]!.state.pages.isUnused).toBe(false);
});

/** Mostly on `key`. Its collection grows to a tree and shrinks again, and values often keep their size. */
function drawOnKey(prng: Prng, key: string): string[] {
  const pick = <Item>(...items: Item[]): Item => items[nextBelow(prng, items.length)]!;
  const word = () => `${100 + nextBelow(prng, pick(5, 900))}`;
  const many = () => Array.from({ length: pick(2, 2, 2, 2, 2, 2, 600) }, word);
  if (nextBelow(prng, 40) === 0) {
    return pick(drawWords(prng, 5), ['DEL', key], ['PEXPIRE', key, '25'], ['LLEN', key]);
  }
  const [name, ...words] = pick(
    ...{
      hash: [
        ['HSET', ...many()],
        ['HINCRBY', word(), '1'],
        ['HDEL', ...many()],
        ['HGET', word()],
      ],
      list: [['LPUSH', ...many()], ['RPOP', pick('1', '300')], ['LSET', '0', word()], ['LLEN']],
      set: [['SADD', ...many()], ['SREM', ...many()], ['SPOP'], ['SISMEMBER', word()]],
      'sorted-set': [
        ['ZADD', ...many()],
        ['ZADD', 'x', 'y'],
        ['ZREM', ...many()],
        ['ZSCORE', word()],
      ],
      stream: [['XADD', '*', 'a', word()], ['XADD', '*', ...many()], ['XLEN']],
    }[key]!,
  );
  return [name!, key, ...words];
}

test.each([
  [4, 2 ** 30],
  [5, 2 ** 30],
  [5, 60_000],
])('level %i, quota %i: both ways agree on a pipeline for one key', (featureLevel, quotaBytes) => {
  const prng = newPrng([featureLevel, quotaBytes, 5, 6]);
  const pick = <Item>(...items: Item[]): Item => items[nextBelow(prng, items.length)]!;
  const replicas = bothWays({ featureLevel, quotaBytes });
  for (const { out } of replicas) {
    out.history = new History(2 ** 30);
    out.changes = new ChangeLane();
  }
  for (let round = 1; round <= 120; round++) {
    const key = pick('hash', 'list', 'set', 'sorted-set', 'stream');
    const drawCommand = (operation: number) => {
      const database = nextBelow(prng, 30) === 0 ? 7 : 0;
      const words = nextBelow(prng, 50) === 0 ? ['MGET', 'other', key] : drawOnKey(prng, key);
      return { operation, value: encodeCommandList([{ words, database }]) };
    };
    const drawWrite = () =>
      nextBelow(prng, 25) > 0
        ? drawCommand(OPERATION.COMMANDS)
        : pick(put('other', 'x'), call('DBSIZE', `TYPE ${key}`));
    const drawRead = () =>
      nextBelow(prng, 4) > 0
        ? drawCommand(OPERATION.READ_COMMANDS)
        : keyed(OPERATION.GET, pick(key, 'other'));
    const [sliced, writes] = [0, 1].map(() => Array.from({ length: 16 }, drawWrite));
    // It skips its steps, and their work.
    sliced![nextBelow(prng, 16)] = call('SET other y EX 9');
    const reads = Array.from({ length: 8 }, drawRead);
    const between = readBatch(reads, [0, 3, 3, 4, 9, 15, 16, 16]);
    const times = { stampNow: 0, logTime: 0, sentAt: 10 * round + pick(0, 30), term: 0 };
    const [short, general] = replicas.map((replica) => {
      const { state, out } = replica;
      if (round % 4 === 1) replica.step({ kind: 'snapshot-begin', meta: replica.meta() });
      runInSlices(replica, sliced!, 20_000);
      const rows = rowsOf(out.writes);
      state.budget.spent = 0;
      const entry = commandsEntry(state.appliedIndex + 1, 10 * round, writes!);
      rows.push(...replica.apply(entry, between), ...rowsOf(out.reads));
      const work = state.budget.spent;
      const revisions = out.changes!.revision.slice(0, out.changes!.count);
      rows.push(...rowsOf(replica.step({ kind: 'read', batch: between, times }).reads));
      const snapshot = round % 4 === 0 ? textOf(replica.restOfSnapshot()) : '';
      const changes = textOf(out.history!.take());
      return { rows, work, revisions, snapshot, changes, hash: [state.chainHigh, state.chainLow] };
    });
    expect(short).toEqual(general);
    if (round % 10 === 0) checkWholeStore(replicas[0]!.state);
  }
});

test('a pipeline on one collection finds its key once, and seals its record once', () => {
  const replica = Replica.formed();
  reply(replica, 'HSET h a 10');
  const locate = vi.spyOn(replica.state.table, 'locate');
  const closeRecord = vi.spyOn(replica.state.table, 'closeRecord');
  replica.run(['HINCRBY h a 1', 'HGET h a', 'HSET h a 20', 'HINCRBY h a 1'].map((it) => call(it)));
  expect([locate.mock.calls.length, closeRecord.mock.calls.length]).toEqual([1, 1]);
  expect(reply(replica, 'HGET h a')).toBe('$2\r\n21\r\n');
});

test('compaction may move the record of a key between its commands', () => {
  const replica = Replica.formed();
  const keys = Array.from({ length: 20_000 }, (_, n) => `${100_000 + n}`);
  replica.run(keys.map((key) => call(`HSET ${key} a 1000`)));
  const kept = keys.filter((_, n) => n % 100 === 0);
  replica.one(call(['DEL', ...keys.filter((_, n) => n % 100 !== 0)]));
  const moved = vi.spyOn(replica.state.table, 'moved');
  for (const key of kept.reverse()) replica.run(Array(4).fill(call(`HINCRBY ${key} a 1`)));
  expect(moved).toHaveBeenCalled();
  for (const key of kept) expect(reply(replica, `HGET ${key} a`)).toBe('$4\r\n1004\r\n');
  checkWholeStore(replica.state);
});

test('a change of a collection finds its key once', () => {
  const replica = Replica.formed();
  replica.state.table.locateHashed = () => expect.unreachable();
  expect(reply(replica, 'HSET h a 1')).toBe(':1\r\n');
  expect(reply(replica, 'HSET h b 2 c 3')).toBe(':2\r\n');
  expect(reply(replica, 'HDEL h a')).toBe(':1\r\n');
});

const SCRIPT = `for n = 1, ARGV[1] do
  redis.call('hset', 'hash', n % 600, n) redis.call('hget', 'hash', n % 77)
  redis.call('lpush', 'list', n) redis.call('zadd', 'zset', n * 7 % 101, n % 300)
  redis.call('set', 'key', n, 'EX', 60)
end`;

// The numbers come from the release that had no short way.
test('at level 4, a script runs out of fuel at the same command', () => {
  const statusOf = (count: number) => {
    const config = { regionBytes: 2 ** 24, scripts: STORE_SCRIPTS };
    const replica = Replica.formed({ featureLevel: 4, scriptBudget: 8_000_000 }, config);
    return replica.one(call(['EVAL', SCRIPT, '0', `${count}`])).status;
  };
  expect(statusOf(1257)).toBe(STATUS.SCRIPT_WORK_LIMIT);
  expect(statusOf(1256)).toBe(STATUS.VALUE);
  expect(STORE_SCRIPTS.engine.fuelUsed).toBe(7_999_460);
});

test.each([1, 2])(
  'seed %i: SET with a time to live and MGET agree with the general way',
  (seed) => {
    const prng = newPrng([seed, 2, 3, 4]);
    const pick = <Item>(...items: Item[]): Item => items[nextBelow(prng, items.length)]!;
    const key = () => `k${nextBelow(prng, 24)}`;
    const value = () =>
      'v'.repeat(nextBelow(prng, 60) === 0 ? LARGE_VALUE_BYTES : pick(0, 3, 3, 900));
    const time = () => pick('1', '2', '40', '90', '900', '0', '-1', '07', 'x', `${2 ** 52}`);
    const write = (): string[] =>
      pick(
        [pick('SET', 'set'), key(), value(), pick('EX', 'px', 'PX', 'PXAT', 'NX'), time()],
        [pick('SETEX', 'psetex', 'PSETEX', 'SETRANGE', 'SETE'), key(), time(), value()],
        pick(['HSET', key(), 'a', 'b'], ['DEL', key()], ['SET', key(), value()], ['PSET', key()]),
      );
    const mget = () => [
      pick('MGET', 'mget'),
      ...Array.from({ length: pick(0, 1, 9, 64, 65) }, key),
    ];
    const replicas = bothWays({ quotaBytes: 20_000 });
    const seen = new Set<number>();
    for (let round = 1; round <= 150; round++) {
      const protocol = pick<2 | 3>(2, 3);
      const writes = Array.from({ length: pick(1, 8) }, write);
      const reads = Array.from({ length: pick(1, 8) }, () => pick(mget(), mget(), ['GET', key()]));
      const stamp = 20 * round;
      const times = { stampNow: stamp + 30, logTime: 0, sentAt: stamp + pick(0, 30), term: 0 };
      const [direct, drafted] = replicas.map((replica) => {
        const commandOf = (operation: number) => (words: string[]) => ({
          operation,
          value: encodeCommandList([{ words, protocol }]),
        });
        const written = replica.run(writes.map(commandOf(OPERATION.COMMANDS)), stamp);
        const batch = readBatch(reads.map(commandOf(OPERATION.READ_COMMANDS)));
        const rows = [...written, ...rowsOf(replica.step({ kind: 'read', batch, times }).reads)];
        store.check(replica.state);
        for (const { status } of rows) seen.add(status);
        return { rows, state: dump(replica.state) };
      });
      expect(direct).toEqual(drafted);
    }
    const { VALUE, MALFORMED, QUOTA_EXCEEDED, EXPIRY_PENDING } = STATUS;
    expect(seen).toEqual(new Set([VALUE, MALFORMED, QUOTA_EXCEEDED, EXPIRY_PENDING]));
  },
);

test('the plain forms need no draft', () => {
  const replica = Replica.formed();
  replica.state.scratch.transaction.draft.begin = () => expect.unreachable();
  for (const words of ['SET a 1 EX 9', 'set a 2 px 9', 'SETEX b 9 3', 'PSETEX c 9 4']) {
    expect(reply(replica, words)).toBe('+OK\r\n');
  }
  const [row] = replica.read([{ ...call('MGET a x c'), operation: OPERATION.READ_COMMANDS }]);
  expect(row!.value).toMatch(/\*3\r\n\$1\r\n2\r\n_\r\n\$1\r\n4\r\n$/);
});
