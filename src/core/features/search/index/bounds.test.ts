/** Indexing has limits, and pauses wherever it is long. */

import { expect, test } from 'vitest';
import type { Millis } from '../../../../base/units.ts';
import { checkWholeStore } from '../../../apply/check.ts';
import { store } from '../../../apply/step.ts';
import {
  type Command,
  commandsEntry,
  keyed,
  put,
  Replica,
} from '../../../apply/testing/fixture.ts';
import { Session } from '../../../apply/testing/fixture-queries.ts';
import { call, readCall } from '../../../apply/testing/fixture-words.ts';
import { SINCE } from '../../../capabilities.ts';
import { contentDigest } from '../../../engine/totals.ts';
import { OPERATION, STATUS } from '../../../types.ts';

const CONFIG = { regionBytes: 2 ** 22, preimageBytesMax: 2 ** 24, expiredPerEntryMax: 256 };
const SLICE_WORK = 64 * 1024;

const list = (count: number, item: (n: number) => string): string[] =>
  Array.from({ length: count }, (_, n) => item(n));

const WORDS = list(1500, (n) => `w${n}`).join(' ');

/** Applies an entry with a small budget, and returns the most work that it did without a pause. */
function longestSlice(replica: Replica, commands: Command[], afterMs: number): number {
  const { state, out } = replica;
  const { budget } = state;
  const entry = commandsEntry(state.appliedIndex + 1, state.logTime + afterMs, commands);
  let longest = 0;
  do {
    budget.spent = 0;
    budget.limit = SLICE_WORK;
    if (state.paused === null) replica.step({ kind: 'apply', entry, reads: null });
    else store.step(state, { kind: 'resume' }, 0 as Millis, out);
    longest = Math.max(longest, budget.spent);
  } while (state.paused !== null);
  budget.limit = Number.POSITIVE_INFINITY;
  return longest;
}

test.each([
  ['the expiry of another field', 'HPEXPIRE k 5 FIELDS 1 x', [], 'k'],
  ['the expiry of the indexed field', 'HPEXPIRE k 5 FIELDS 1 t', [], ''],
  ['the expiry of all fields', 'HPEXPIRE k 5 FIELDS 2 t x', [], ''],
  ['the expiry of the key', 'PEXPIRE k 5', [], ''],
  ['a native DELETE', 'EXISTS k', [keyed(OPERATION.DELETE, 'k')], ''],
  ['a native PUT', 'EXISTS k', [put('k', 'v')], ''],
  [
    'a native DELETE and a new HSET',
    'EXISTS k',
    [keyed(OPERATION.DELETE, 'k'), call('HSET k t w7')],
    'k',
  ],
])('%s pauses while the indexes follow it', (_, before, commands, found) => {
  const [session, twin] = [new Session(CONFIG), new Session(CONFIG)];
  for (const each of [session, twin]) {
    each.run('FT.CREATE i SCHEMA t TEXT', 'FT.CREATE j SCHEMA t TEXT');
    each.run(['HSET', 'k', 't', WORDS, 'x', '1'], before);
  }
  expect(longestSlice(session.replica, commands, 10)).toBeLessThan(4 * SLICE_WORK);
  twin.replica.run(commands, session.replica.state.logTime);
  expect(contentDigest(session.replica.state)).toEqual(contentDigest(twin.replica.state));
  checkWholeStore(session.replica.state);
  expect(session.keys('w7')).toBe(found);
});

test('the end of a lease pauses while the indexes lose its keys', () => {
  const session = new Session(CONFIG);
  const token = session.run('FT.CREATE i SCHEMA t TEXT', 'LEASE GRANT lease 5');
  session.run(
    `LEASE ATTACH lease ${token} 2 a b`,
    ['HSET', 'a', 't', WORDS],
    ['HSET', 'b', 't', WORDS],
  );
  expect(session.keys('w7')).toBe('ab');
  expect(longestSlice(session.replica, [call('DEL lease')], 0)).toBeLessThan(4 * SLICE_WORK);
  checkWholeStore(session.replica.state);
  expect(session.keys('w7')).toBe('');
});

test('an entry leaves expired documents to the next one after much work, and a search hides them', () => {
  const session = new Session(CONFIG);
  const { replica } = session;
  session.run('FT.CREATE i SCHEMA t TEXT');
  session.run(...list(8, String).flatMap((key) => [['HSET', key, 't', WORDS], `PEXPIRE ${key} 5`]));
  const [row] = replica.run([call('FT.SEARCH i w7 LIMIT 0 0')], replica.state.logTime + 10);
  expect([replica.state.tables[0]!.keys, row!.value.includes(':0\r\n')]).toEqual([2, true]);
  replica.run([]);
  expect(replica.state.tables[0]!.keys).toBe(0);
});

/** Each attribute compares its long name with all members, which counts much work in little time. */
const costlyIndex = (name: string): string =>
  `FT.CREATE ${name} ON JSON SCHEMA ${list(256, (n) => `$.${'x'.repeat(200)} AS t${n} TAG`).join(' ')}`;
const COSTLY = `{${list(12_000, (n) => `"${`${n}`.padEnd(200, '-')}":0`).join(',')}}`;

test('a document that takes too much work is a failure of its index, with that cause', () => {
  const session = new Session(CONFIG);
  session.run(costlyIndex('i'));
  session.run('JSON.SET small $ {}', ['JSON.SET', 'large', '$', COSTLY]);
  expect(session.keys('*')).toBe('small');
  expect(session.raw(2, 'FT.INFO i')).toContain('takes too much work');
});

test('a request whose keys take too much work in all their indexes is refused, and changes nothing', () => {
  const session = new Session(CONFIG);
  const { replica } = session;
  for (const name of list(10, String)) session.run(costlyIndex(name));
  expect(replica.one(call(['JSON.SET', 'k', '$', COSTLY])).status).toBe(
    STATUS.TRANSACTION_TOO_LARGE,
  );
  expect(replica.read([readCall('DBSIZE')])[0]!.value).toContain(':0\r\n');
  checkWholeStore(replica.state);
});

test.each([
  [SINCE.search, STATUS.TRANSACTION_TOO_LARGE],
  [SINCE.wholeCopies, STATUS.VALUE],
])(
  'a group that follows at level %d gives one such key the status %d, and refuses two',
  (featureLevel, status) => {
    const replica = Replica.formed({ featureLevel, groupCount: 1 }, { ...CONFIG, group: 0 });
    for (const name of list(10, String)) replica.one(call(costlyIndex(name)));
    expect(replica.one(call('FOLLOW BEGIN 0 importer')).value).toContain('+OK');
    const statusOf = (...keys: string[]) =>
      replica.one(
        call('FOLLOW APPLY 0 importer 0 1 p', ...keys.map((key) => ['JSON.SET', key, '$', COSTLY])),
      ).status;
    expect([statusOf('a', 'b'), statusOf('a')]).toEqual([STATUS.TRANSACTION_TOO_LARGE, status]);
  },
);

test('the searches of a request cannot analyze its own writes without end', () => {
  const session = new Session(CONFIG);
  session.run(costlyIndex('i'));
  const request = call(['JSON.SET', 'k', '$', COSTLY], ...list(100, () => 'FT.INFO i'));
  expect(session.replica.one(request).status).toBe(STATUS.TRANSACTION_TOO_LARGE);
});
