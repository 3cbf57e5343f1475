import { expect, test, vi } from 'vitest';
import { SimulatedKeyLookup } from '../../../../sim/world/key-lookup.ts';
import { STORE_SCRIPTS } from '../../../../sim/world/scripts.ts';
import { newPrng, nextBelow } from '../../../base/prng.ts';
import { COMMAND_FLAG } from '../../command.ts';
import { encodeCommandList } from '../../commands/payload.ts';
import { ONE_KEY } from '../../commands/row.ts';
import { ChangeLane } from '../../engine/change-lane.ts';
import { History } from '../../engine/history.ts';
import { LARGE_VALUE_BYTES } from '../../engine/table/record.ts';
import { OPERATION, STATUS } from '../../types.ts';
import { checkWholeStore } from '../check.ts';
import { STORE_COMMANDS } from '../table.ts';
import {
  type Command,
  commandsEntry,
  dump,
  keyed,
  put,
  Replica,
  readBatch,
  rowsOf,
  SETTINGS,
  textOf,
} from '../testing/fixture.ts';
import { call, reply, runInSlices } from '../testing/fixture-words.ts';

const { COMMANDS, READ_COMMANDS } = OPERATION;
const ONE_KEY_ROWS = STORE_COMMANDS.filter(({ run, keys }) => run !== null && keys === ONE_KEY);
const GROUPS = [...new Set(ONE_KEY_ROWS.map(({ group }) => group))];

/** Each case of the property seeds it again. */
let prng = newPrng([1, 2, 3, 4]);
const pick = <Item>(...items: Item[]): Item => items[nextBelow(prng, items.length)]!;
const oneIn = (count: number): boolean => nextBelow(prng, count) === 0;
const several = <Item>(count: number, draw: () => Item) => Array.from({ length: count }, draw);

/** A shortcut that skips the draft counts less work than the general way. */
type Drawn = Command & { readonly maySkipDraft?: true };

function lone(operation: number, words: string[], maySkipDraft = false): Drawn {
  const database = oneIn(20) ? 7 : 0;
  const value = encodeCommandList([{ words, protocol: pick(2, 3), database }]);
  const flags = operation === COMMANDS && oneIn(30) ? COMMAND_FLAG.NO_GROWTH : 0;
  return { operation, value, flags, ...(maySkipDraft && { maySkipDraft }) };
}

/** Mostly on a key of the command's type. Some add so much that collections become trees. */
function anyOnOneKey(operation: number, level: number): Drawn {
  const number = () => `${nextBelow(prng, pick(4, 4, 300))}`;
  const word = () => pick(number(), number(), number(), pick('-1', '*', '+', 'x'.repeat(300)));
  const keyOf = (group: string) => `${oneIn(12) ? pick(...GROUPS) : group}`;
  const many = several(pick(2, 2, 200), number);
  const row = pick(...ONE_KEY_ROWS.filter((each) => each.level <= level + 1));
  const count = Math.abs(row.arity) - 2 + (row.arity < 0 ? pick(0, 0, 1, 2) : 0);
  const any = [...row.name.split('|'), keyOf(row.group), ...several(count, word)];
  const filling = pick(
    ['HSET', keyOf('hash'), ...many],
    ['RPUSH', keyOf('list'), ...many],
    ['SADD', keyOf('set'), ...many],
    ['ZADD', keyOf('sorted-set'), ...many],
    ['XADD', keyOf('stream'), '*', ...many],
    ['PEXPIRE', pick(...GROUPS), pick('1', '400')],
  );
  return lone(operation, oneIn(3) ? filling : any);
}

/** Mostly on the round's key. Its collection grows to a tree and shrinks, and values often keep their size. */
function onSameKey(operation: number, level: number, key: string): Drawn {
  if (oneIn(100)) return anyOnOneKey(operation, level);
  if (oneIn(100))
    return lone(operation, pick(['MGET', 'other', key], ['SETEX', 'other', '9', 'y']), true);
  if (oneIn(50)) return lone(operation, pick(['DEL', key], ['PEXPIRE', key, '25'], ['LLEN', key]));
  if (operation === READ_COMMANDS && oneIn(4)) return keyed(OPERATION.GET, pick(key, 'other'));
  if (operation === COMMANDS && oneIn(25))
    return pick(put('other', 'x'), call('DBSIZE', `TYPE ${key}`));
  const word = () => `${100 + nextBelow(prng, pick(5, 900))}`;
  const many = several(pick(2, 2, 2, 2, 2, 2, 600), word);
  // biome-ignore format: a table
  const [name, ...words] = pick(...{
    hash: [['HSET', ...many], ['HINCRBY', word(), '1'], ['HDEL', ...many], ['HGET', word()]],
    list: [['LPUSH', ...many], ['RPOP', pick('1', '300')], ['LSET', '0', word()], ['LLEN']],
    set: [['SADD', ...many], ['SREM', ...many], ['SPOP'], ['SISMEMBER', word()]],
    'sorted-set': [['ZADD', ...many], ['ZADD', 'x', 'y'], ['ZREM', ...many], ['ZSCORE', word()]],
    stream: [['XADD', '*', 'a', word()], ['XADD', '*', ...many], ['XLEN']],
  }[key]!);
  return lone(operation, [name!, key, ...words]);
}

/** SET with a time to live and MGET, commands that resemble them, and keys that they must leave alone. */
function onStrings(operation: number): Drawn {
  const key = () => `k${nextBelow(prng, 24)}`;
  const value = 'v'.repeat(oneIn(60) ? LARGE_VALUE_BYTES : pick(0, 3, 3, 900));
  const time = pick('1', '2', '40', '90', '900', '0', '-1', '07', 'x', `${2 ** 52}`);
  const mget = [pick('MGET', 'mget'), ...several(pick(0, 1, 9, 64, 65), key)];
  const write = pick(
    [pick('SET', 'set'), key(), value, pick('EX', 'px', 'PX', 'PXAT', 'NX'), time],
    [pick('SETEX', 'psetex', 'PSETEX', 'SETRANGE', 'SETE'), key(), time, value],
    pick(['HSET', key(), 'a', 'b'], ['DEL', key()], ['SET', key(), value], ['PSET', key()]),
  );
  return lone(operation, operation === COMMANDS ? write : pick(mget, mget, ['GET', key()]), true);
}

/** The requests that reach each shortcut, and a quota that they fill at level 5. Later levels count less. */
const LOADS = [
  { shortcut: 'lone.ts', draw: anyOnOneKey, tight: 40_000 },
  { shortcut: 'held-key.ts', draw: onSameKey, tight: 60_000 },
  { shortcut: 'timed-set.ts and mget.ts', draw: onStrings, tight: 20_000 },
];
const CASES = LOADS.flatMap(({ tight, ...load }) => [
  { ...load, featureLevel: 4, quotaBytes: 2 ** 30 },
  { ...load, featureLevel: 5, quotaBytes: tight },
  { ...load, featureLevel: SETTINGS.featureLevel, quotaBytes: 2 ** 30 },
  { ...load, featureLevel: SETTINGS.featureLevel, quotaBytes: tight / 2 },
]);

test.each(CASES)(
  "$shortcut: the replies and the state are the general way's (level $featureLevel, quota $quotaBytes)",
  ({ draw, featureLevel, quotaBytes }) => {
    prng = newPrng([featureLevel, quotaBytes, 3, 4]);
    const settings = { featureLevel, quotaBytes };
    const short = Replica.formed(settings, { keyLookup: new SimulatedKeyLookup() });
    const general = Replica.formed(settings);
    // Every shortcut begins by reading a lone command.
    general.state.scratch.transaction.list.readLone = () => null;
    for (const { out } of [short, general]) {
      out.history = new History(2 ** 30);
      out.changes = new ChangeLane();
    }
    const statuses = new Set<number>();
    for (let round = 1; round <= 100; round++) {
      const key = pick('hash', 'list', 'set', 'sorted-set', 'stream');
      const drawWrite = () => draw(COMMANDS, featureLevel, key);
      const [sliced, writes] = [several(pick(1, 16), drawWrite), several(16, drawWrite)];
      const sliceWork = pick(3000, 20_000);
      const reads = several(8, () => draw(READ_COMMANDS, featureLevel, key));
      const batch = readBatch(reads, [0, 3, 3, 4, 9, 15, 16, 16]);
      const isSameWork = ![...writes, ...reads].some((it) => it.maySkipDraft);
      const stamp = 10 * round;
      const times = {
        stampNow: stamp + pick(0, 30),
        logTime: 0,
        sentAt: stamp + pick(0, 30),
        term: 0,
      };
      // An entry that pauses, one with reads between its writes, and reads alone, all beside a snapshot.
      const outcomeAt = (replica: Replica) => {
        const { state, out } = replica;
        // A replica's own count of reads seeds HRANDFIELD, and MGET's shortcut does not count.
        state.scratch.transaction.call.reads = 100 * round;
        if (round % 4 === 1) replica.step({ kind: 'snapshot-begin', meta: replica.meta() });
        runInSlices(replica, sliced, sliceWork);
        const rows = rowsOf(out.writes);
        state.budget.spent = 0;
        const entry = commandsEntry(state.appliedIndex + 1, stamp, writes);
        rows.push(...replica.apply(entry, batch), ...rowsOf(out.reads));
        const revisions = out.changes!.revision.slice(0, out.changes!.count);
        rows.push(...rowsOf(replica.step({ kind: 'read', batch, times }).reads));
        for (const { status } of rows) statuses.add(status);
        const work = isSameWork ? state.budget.spent : 0;
        const snapshot = round % 4 === 0 ? textOf(replica.restOfSnapshot()) : '';
        const history = textOf(out.history!.take());
        return { rows, work, revisions, snapshot, history, state: dump(state) };
      };
      expect(outcomeAt(short)).toEqual(outcomeAt(general));
      if (draw === onStrings || round % 10 === 0) checkWholeStore(short.state);
    }
    expect(statuses.has(STATUS.QUOTA_EXCEEDED)).toBe(quotaBytes < 2 ** 30);
    if (draw === onStrings) expect(statuses).toContain(STATUS.EXPIRY_PENDING);
    else expect(short.state.pages.isUnused).toBe(false);
  },
);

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

test('the plain forms need no draft', () => {
  const replica = Replica.formed();
  replica.state.scratch.transaction.draft.begin = () => expect.unreachable();
  for (const words of ['SET a 1 EX 9', 'set a 2 px 9', 'SETEX b 9 3', 'PSETEX c 9 4']) {
    expect(reply(replica, words)).toBe('+OK\r\n');
  }
  const [row] = replica.read([{ ...call('MGET a x c'), operation: OPERATION.READ_COMMANDS }]);
  expect(row!.value).toMatch(/\*3\r\n\$1\r\n2\r\n_\r\n\$1\r\n4\r\n$/);
});

const SCRIPT = `for n = 1, ARGV[1] do
  redis.call('hset', 'hash', n % 600, n) redis.call('hget', 'hash', n % 77)
  redis.call('lpush', 'list', n) redis.call('zadd', 'zset', n * 7 % 101, n % 300)
  redis.call('set', 'key', n, 'EX', 60)
end`;

// The numbers come from the release that had no shortcuts.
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
