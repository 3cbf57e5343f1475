import { expect, test } from 'vitest';
import { Replica } from '../../apply/testing/fixture.ts';
import { call } from '../../apply/testing/fixture-words.ts';
import { SINCE } from '../../capabilities.ts';

/** Whether the command changes a time to live of 10 s that was set `ms` earlier. */
function changes(command: string, ms: number, featureLevel = SINCE.exactExpire): boolean {
  const replica = Replica.formed({ featureLevel }, { regionBytes: 32 * 1024 * 1024 });
  replica.one(call('SET k v EX 10', 'HSETEX h EX 10 FIELDS 1 f v'), 1000);
  return replica.one(call(command), 1000 + ms).value.endsWith(':1\r\n');
}

test.each([
  ['EXPIRE k 10 GT', 0, false],
  ['EXPIRE k 10 GT', 1, true],
  ['EXPIRE k 10 LT', 1, false],
  ['EXPIRE k 9 LT', 999, true],
  ['EXPIRE k 9 LT', 1000, false],
  ['PEXPIRE k 10000 GT', 1, true],
  ['HEXPIRE h 10 GT FIELDS 1 f', 0, false],
  ['HEXPIRE h 10 GT FIELDS 1 f', 1, true],
  ['HEXPIRE h 9 LT FIELDS 1 f', 999, true],
  ['HPEXPIRE h 10000 GT FIELDS 1 f', 1, true],
])('%s compares milliseconds, %i ms later', (command, ms, expected) => {
  expect(changes(command, ms)).toBe(expected);
});

test('at the feature level before, EXPIRE compares whole seconds', () => {
  const level = SINCE.exactExpire - 1;
  expect([400, 600].map((ms) => changes('EXPIRE k 10 GT', ms, level))).toEqual([false, true]);
});
