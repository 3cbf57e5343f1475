/** Leases and the rest of the store. collections/reference.long.test.ts compares the commands' replies. */

import { expect, test } from 'vitest';
import { STORE_SCRIPTS } from '../../../../sim/world/scripts.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { type Command, keyed, put, Replica, textOf } from '../../apply/testing/fixture.ts';
import { call, reply, runInSlices } from '../../apply/testing/fixture-words.ts';
import { CHANGE, ChangeLane } from '../../engine/change-lane.ts';
import type { Published } from '../../engine/messages.ts';
import { contentDigest, logicalBytes } from '../../engine/totals.ts';
import { classOfLetter } from '../../event-classes.ts';
import { OPERATION, STATUS } from '../../types.ts';
import { LEASE_KEYS_MAX } from './leases.ts';

const OK = '+OK\r\n';
const names = (count: number, from = 0): string[] =>
  Array.from({ length: count }, (_, n) => `key${from + n}`);

const grant = (replica: Replica, words: string): number =>
  Number(reply(replica, `LEASE GRANT ${words}`).slice(1));

const register = (replica: Replica, lease: string, keys: string[]): string =>
  reply(replica, `LEASE ATTACH ${lease} ${keys.length} ${keys.join(' ')}`, [
    'MSET',
    ...keys.flatMap((key) => [key, 'v']),
  ]);

test('a lock keeps its token while it is renewed, and the next holder gets a higher one', () => {
  const replica = Replica.formed();
  const token = grant(replica, 'lock 100 OWNER a');
  for (let time = 90; time < 1_000; time += 90) {
    replica.run([put('other', 'v')], time);
    expect(reply(replica, `LEASE RENEW lock ${token} 100`, 'LEASE GRANT lock 100 OWNER b')).toBe(
      `${OK}_\r\n`,
    );
  }
  expect(grant(replica, 'lock 100 OWNER a')).toBe(token);
  expect(reply(replica, `LEASE GUARD lock ${token}`, 'SET data a')).toBe(OK + OK);
  const restored = replica.restored();
  restored.run([], 2_000);
  expect(grant(restored, 'lock 100 OWNER a')).toBeGreaterThan(token);
  const late = restored.one(call(`LEASE GUARD lock ${token}`, 'SET data late', 'PUBLISH c m'));
  expect(late.value.match(/-NOLEASE /g)).toHaveLength(3);
  expect([late.revision, restored.get('data').value]).toEqual([0, 'a']);
});

test('a guard that fails ends a script, but not its request', () => {
  const replica = Replica.formed({}, { scripts: STORE_SCRIPTS });
  const source = "redis.call('lease', 'guard', 'lock', 7) return redis.call('set', 'k', 'v')";
  expect(reply(replica, ['EVAL', source, '0'], 'EXISTS k')).toMatch(/^-NOLEASE .*\r\n:0\r\n$/);
});

/** Each takes the token. `first` keeps the entry from expiring the lease by itself. */
const ENDINGS: Readonly<Record<string, (token: number) => [Command[], number]>> = {
  REVOKE: (token) => [[call(`LEASE REVOKE lease ${token}`)], 0],
  DEL: () => [[call('DEL lease')], 0],
  RENAME: () => [[call('RENAME lease other')], 0],
  'a native DELETE': () => [[keyed(OPERATION.DELETE, 'lease')], 0],
  'a native PUT': () => [[put('lease', 'v')], 0],
  'its expiry': () => [[call('DEL first')], -1],
  'a PUT after its time': () => [[put('lease', 'v')], 200],
  'a GRANT after its time': () => [[call('LEASE GRANT lease 100')], 200],
};

test.each(Object.keys(ENDINGS).flatMap((name) => [3, 300].map((count) => [name, count] as const)))(
  'with %s, %d keys go in the revision of their lease',
  (name, count) => {
    const replica = Replica.formed({}, { expiredPerEntryMax: 1 });
    const token = grant(replica, 'lease 100');
    register(replica, `lease ${token}`, [...names(count), 'rewritten', 'moved']);
    register(replica, `second ${grant(replica, 'second 900')}`, ['moved']);
    reply(replica, 'SET rewritten w', 'SET first v PX 1');
    reply(replica, ['SADD', 'set', ...names(200)], `LEASE ATTACH lease ${token} 1 set`);
    const [commands, time] = ENDINGS[name]!(token);
    if (time < 0) replica.run(commands);
    const changes = new ChangeLane();
    replica.out.changes = changes;
    replica.run(time < 0 ? [] : commands, time < 0 ? 200 : time);
    const gone = Array.from({ length: changes.count }, (_, row) => row).filter((row) =>
      /^(key|set)/.test(textOf(changes.key(row))),
    );
    const own = changes.revision.find((_, row) => textOf(changes.key(row)) === 'lease');
    const kind = time === 0 ? CHANGE.DELETE : CHANGE.EXPIRE;
    expect(gone.map((row) => [changes.kind[row], changes.revision[row]])).toEqual(
      Array(count + 1).fill([kind, own]),
    );
    expect(reply(replica, 'EXISTS key0 set', 'EXISTS rewritten moved')).toBe(':0\r\n:2\r\n');
    checkWholeStore(replica.state);
  },
);

test('watchers and subscribers hear once of each key that goes with a lease', () => {
  const replica = Replica.formed();
  const lease = `lease ${grant(replica, 'lease 100')}`;
  register(replica, lease, ['old']);
  const [changes, messages] = [new ChangeLane(), [] as Published[]];
  const notifications = classOfLetter('K') | classOfLetter('g');
  Object.assign(replica.out, { changes, messages, notifications });
  reply(replica, `LEASE ATTACH ${lease} 1 new`, 'SET new v', 'DEL lease');
  const changed = Array.from({ length: changes.count }, (_, row) => textOf(changes.key(row)));
  expect(changed).toEqual(['lease', 'old']);
  expect(messages.map((it) => `${textOf(it.channel).slice(15)} ${textOf(it.payload)}`)).toEqual([
    'old del',
    'lease del',
    'new del',
  ]);
});

test('a full lease takes new keys only in place of those that have left', () => {
  const replica = Replica.formed();
  const lease = `lease ${grant(replica, 'lease 100')}`;
  expect(register(replica, lease, names(LEASE_KEYS_MAX))).toBe(OK + OK);
  expect(register(replica, lease, ['key1', 'key1'])).toBe(OK + OK);
  expect(register(replica, lease, ['new'])).toMatch(/^-ERR A lease has at most .*\r\n-NOLEASE /);
  reply(replica, 'DEL key0');
  expect(register(replica, lease, ['new'])).toBe(OK + OK);
  expect(reply(replica, `LEASE REVOKE ${lease}`)).toBe(`:${LEASE_KEYS_MAX}\r\n`);
  expect(logicalBytes(replica.state)).toBe(0);
});

test('a refused request keeps the keys, and a full quota allows a renewal', () => {
  const replica = Replica.formed({ quotaBytes: 1_000 });
  const lease = `lease ${grant(replica, 'lease 100')}`;
  register(replica, lease, ['key']);
  expect(replica.one(call('DEL lease', `SET big ${'x'.repeat(2_000)}`)).status).toBe(
    STATUS.QUOTA_EXCEEDED,
  );
  replica.run([put('fill', 'x'.repeat(1_000 - logicalBytes(replica.state) - 68))]);
  expect(logicalBytes(replica.state)).toBe(1_000);
  expect(replica.one(call('LEASE GRANT other 100')).status).toBe(STATUS.QUOTA_EXCEEDED);
  expect(reply(replica, `LEASE RENEW ${lease} 500`, 'EXISTS key')).toBe(`${OK}:1\r\n`);
});

test('ending many leases pauses at the budget, with the same result', () => {
  const replica = Replica.formed();
  const leases = names(10).map((name, n) => {
    register(replica, `l${name} ${grant(replica, `l${name} 100`)}`, names(50, 50 * n));
    return `l${name}`;
  });
  const sliced = replica.restored();
  const commands = [call(['DEL', ...leases])];
  replica.run(commands);
  expect(runInSlices(sliced, commands, 20_000)).toBeGreaterThan(20);
  expect(logicalBytes(sliced.state)).toBe(0);
  expect(contentDigest(sliced.state)).toEqual(contentDigest(replica.state));
});
