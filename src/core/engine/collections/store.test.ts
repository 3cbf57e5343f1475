/** Large collections in the rest of the store. reference.long.test.ts compares the commands' replies. */

import { expect, test } from 'vitest';
import { STORE_SCRIPTS as scripts } from '../../../../sim/world/scripts.ts';
import { concatBytes } from '../../../base/bytes.ts';
import type { Millis } from '../../../base/units.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { store } from '../../apply/step.ts';
import {
  bytesOf,
  type Command,
  commandsEntry,
  keyed,
  onKey,
  put,
  Replica,
  rowsOf,
  transaction,
} from '../../apply/testing/fixture.ts';
import { call, reply, type Words } from '../../apply/testing/fixture-words.ts';
import { COMMAND_FLAG } from '../../command.ts';
import { TX } from '../../transaction.ts';
import { OPERATION, STATUS } from '../../types.ts';
import { contentDigest, logicalBytes } from '../totals.ts';
import { FREED_PER_ENTRY, hasGarbage } from './garbage.ts';

const names = (count: number, bytes = 8): string[] =>
  Array.from({ length: count }, (_, n) => `${n}`.padStart(bytes, 'm'));

const pagesOf = ({ state }: Replica): number => state.pages.count;

/** Four elements fill a page. */
function withList(count: number, settings = {}): Replica {
  const replica = Replica.formed(settings, {
    regionBytes: 1024 * 1024,
    preimageBytesMax: 2 ** 24,
    scripts,
  });
  reply(replica, ['RPUSH', 'k', ...names(count, 230)]);
  return replica;
}

const ENDINGS: Readonly<Record<string, readonly Command[]>> = {
  DEL: [call('DEL k')],
  'a native DELETE': [keyed(OPERATION.DELETE, 'k')],
  'a native PUT': [put('k', 'v')],
  'a step': [transaction([onKey(TX.SET, 'k', 'v')])],
  'an expiry': [call('PEXPIRE k 5')],
  'a RENAME onto it': [call('SET other v', 'RENAME other k')],
  FLUSHDB: [call('FLUSHDB')],
  'FLUSHALL after MOVE': [call('MOVE k 1', 'FLUSHALL')],
  LTRIM: [call('LTRIM k 3000 3002')],
};

test.each(Object.keys(ENDINGS))(
  'after %s the quota is free at once, and the pages later',
  (name) => {
    const replica = withList(6_000);
    const pages = pagesOf(replica);
    replica.run(ENDINGS[name]!);
    if (name === 'an expiry') replica.run([], 10);
    expect(logicalBytes(replica.state)).toBeLessThan(1_000);
    expect(pages - pagesOf(replica)).toBeLessThan(FREED_PER_ENTRY + 10);
    checkWholeStore(replica.state);
    const restored = replica.restored();
    for (const each of [replica, restored]) while (hasGarbage(each.state)) each.run([]);
    expect(pagesOf(replica)).toBe(1);
    expect(contentDigest(restored.state)).toEqual(contentDigest(replica.state));
  },
);

test('more deleted trees than the stack holds are all freed, and other databases keep theirs', () => {
  const replica = Replica.formed();
  const keys = names(600);
  reply(replica, ...keys.map((key) => ['SADD', key, 'x'.repeat(5_000)]), `MOVE ${keys[300]} 1`);
  reply(replica, ['DEL', ...keys.slice(100)], 'FLUSHDB');
  checkWholeStore(replica.state);
  while (hasGarbage(replica.state)) replica.run([]);
  expect(pagesOf(replica)).toBe(3);
});

test('a write to an expired collection that is still stored frees its tree', () => {
  const replica = Replica.formed({}, { expiredPerEntryMax: 1 });
  for (const key of 'abcde')
    reply(replica, ['SADD', key, ...names(200)], `PEXPIRE ${key} ${key === 'a' ? 1 : 2}`);
  replica.run([call('SADD b x'), call('SET c x'), put('d', 'x'), keyed(OPERATION.DELETE, 'e')], 10);
  expect(reply(replica, 'SCARD b', 'TTL b')).toBe(':1\r\n:-1\r\n');
  expect(pagesOf(replica)).toBe(1);
});

test('native operations on strings refuse a collection', () => {
  const replica = withList(1);
  const rows = replica.run([
    keyed(OPERATION.APPEND, 'k', { value: bytesOf('x') }),
    keyed(OPERATION.INCREMENT, 'k', { value: bytesOf('1') }),
    keyed(OPERATION.COMPARE_AND_SWAP, 'k', { value: new Uint8Array(4) }),
  ]);
  expect([...rows, replica.get('k')].map(({ status }) => status)).toEqual(
    Array(4).fill(STATUS.WRONG_TYPE),
  );
  expect(reply(replica, 'LLEN k')).toBe(':1\r\n');
});

test('a snapshot has the pages as they were at its start', () => {
  const replica = withList(2_000, { quotaBytes: 600_000 });
  const digest = contentDigest(replica.state);
  const parts: Uint8Array[] = [];
  replica.step({ kind: 'snapshot-begin', meta: replica.meta() });
  for (let n = 0; !replica.out.snapshotDone; n++) {
    reply(replica, `LSET k ${(n * 331) % 1_000} x`, 'RPOP k 9', `LPUSH k ${'y'.repeat(300)}`);
    const refused = replica.one(call(`LSET k ${(n * 97) % 1_000} ${'z'.repeat(300_000)}`));
    if (n < 10) expect(refused.status).toBe(STATUS.QUOTA_EXCEEDED);
    if (n === 10) reply(replica, 'DEL k');
    parts.push(replica.step({ kind: 'snapshot-slice', bytesMax: 30_000 }).snapshot!);
  }
  const restored = new Replica();
  expect(restored.load(concatBytes(parts)).failed).toBe(null);
  expect(contentDigest(restored.state)).toEqual(digest);
  checkWholeStore(restored.state);
});

test.each([
  'LPOS k none',
  'LREM k 0 none',
  'LINSERT k BEFORE none x',
  'LRANGE k 0 -1',
  'RPOP k 3000',
  'COPY k copy',
  'SUNIONSTORE copy s t',
  'SUNION s t',
  'SINTER s t',
  'SDIFF s t',
  'SPOP s 2000',
  'SRANDMEMBER s -4000',
  'SSCAN s 0 COUNT 4000',
])('%s pauses at the budget, with the same result', (words) => {
  const limit = 20_000;
  const [whole, sliced] = [0, 1].map(() => {
    const replica = Replica.formed({}, { regionBytes: 1024 * 1024 });
    const elements = names(4_000);
    reply(replica, ['RPUSH', 'k', ...elements], ['SADD', 's', ...elements], 'COPY s t');
    return replica;
  }) as [Replica, Replica];
  const { state, out } = sliced;
  const entry = commandsEntry(state.appliedIndex + 1, 0, [call(words)]);
  const spent: number[] = [];
  state.budget.limit = limit;
  do {
    state.budget.spent = 0;
    if (state.paused === null) sliced.step({ kind: 'apply', entry, reads: null });
    else store.step(state, { kind: 'resume' }, 0 as Millis, out);
    spent.push(state.budget.spent);
  } while (state.paused !== null);
  expect(rowsOf(out.writes)).toEqual(whole.apply(entry));
  expect([state.chainLow, state.chainHigh]).toEqual([whole.state.chainLow, whole.state.chainHigh]);
  expect(spent.length).toBeGreaterThan(10);
  // One slice also copies the whole reply, and one moves a small set into a tree.
  expect(spent.filter((work) => work > 2 * limit).length).toBeLessThanOrEqual(2);
});

test('a full quota and a full disk let a queue drain, also into another list and by a script', () => {
  const replica = withList(400, { quotaBytes: 65 + 400 * ((230 * 17) / 16 + 6) });
  const script = "local job = redis.call('rpop', 'k') redis.call('hset', 'taken', job, job)";
  const full = (words: Words) =>
    replica.one({ ...call(words), flags: COMMAND_FLAG.NO_GROWTH }).status;
  expect(replica.one(call('LPUSH k x')).status).toBe(STATUS.QUOTA_EXCEEDED);
  expect(full('LMOVE k working LEFT LEFT')).toBe(STATUS.VALUE);
  expect(full(['EVAL', script, '0'])).toBe(STATUS.VALUE);
  expect(full(['EVAL', "redis.call('lpush', 'k', 'x')", '0'])).toBe(STATUS.DISK_FULL);
  expect(reply(replica, 'LLEN k', 'LLEN working', 'HLEN taken')).toBe(':398\r\n:1\r\n:1\r\n');
});

test('a script that runs out of fuel inside a command leaves the collection as it was', () => {
  const replica = withList(2_000, { scriptBudget: 100_000 });
  const script = "redis.call('ltrim', 'k', 100, -1) redis.call('rpop', 'k', 1800)";
  const before = reply(replica, 'LRANGE k 0 -1');
  expect(replica.one(call(['EVAL', script, '0'])).status).toBe(STATUS.SCRIPT_WORK_LIMIT);
  expect(reply(replica, 'LRANGE k 0 -1') === before).toBe(true);
  checkWholeStore(replica.state);
});

test('a list keeps its elements when compaction moves its pages', () => {
  const replica = withList(0);
  const elements = names(4000, 230);
  for (let from = 0; from < elements.length; from += 4) {
    const four = elements.slice(from, from + 4);
    reply(replica, ['RPUSH', 'k', ...four], ['RPUSH', 'gone', ...four, ...four]);
  }
  const { pages } = replica.state;
  const addresses = () => Array.from({ length: 3000 }, (_, id) => pages.addressOf(id + 1));
  const before = addresses();
  reply(replica, 'DEL gone');
  while (hasGarbage(replica.state)) reply(replica, 'DEL gone');
  replica.step({ kind: 'background', budget: 10_000 });
  expect(addresses().some((address, n) => address !== 0 && address !== before[n])).toBe(true);
  checkWholeStore(replica.state);
  expect(reply(replica, 'LRANGE k 0 -1').match(/m+\d+/g)).toEqual(elements);
});

test('random members are evenly spread, and distinct for a positive count', () => {
  const replica = Replica.formed();
  reply(replica, ['SADD', 's', ...names(200)]);
  const membersOf = (words: string): string[] => reply(replica, words).match(/m+\d+/g)!;
  expect(new Set(membersOf('SRANDMEMBER s 199')).size).toBe(199);
  const counts = Object.values(Object.groupBy(membersOf('SRANDMEMBER s -40000'), (it) => it));
  expect(counts).toHaveLength(200);
  expect(counts.every((same) => Math.abs(same!.length - 200) < 70)).toBe(true);
});

test.each([
  [4, 128],
  [5, 512],
])('at level %i a hash keeps the order of insertion up to %i fields', (featureLevel, most) => {
  const replica = Replica.formed({ featureLevel });
  const fields = Array.from({ length: most }, (_, n) => `field:${n}`);
  const listed = (own: Replica) => reply(own, 'HKEYS h').match(/field:\d+/g);
  reply(replica, ['HSET', 'h', ...fields.flatMap((field) => [field, 'some value'])]);
  expect(listed(replica.restored())).toEqual(fields);
  expect(reply(replica, 'COPY h other', 'OBJECT ENCODING other')).toContain('listpack');
  expect(reply(replica, 'HSET h more v', 'OBJECT ENCODING h')).toContain('hashtable');
  expect(listed(replica)!.toSorted()).toEqual(fields.toSorted());
  checkWholeStore(replica.state);
});
