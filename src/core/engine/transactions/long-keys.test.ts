import { describe, expect, test } from 'vitest';
import { STORE_SCRIPTS } from '../../../../sim/world/scripts.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { Replica } from '../../apply/testing/fixture.ts';
import { encodeCommandList } from '../../commands/payload.ts';
import { encodeChanges } from '../../settings.ts';
import { OPERATION, STATUS, STORED_KEY_BYTES_MAX } from '../../types.ts';
import { contentDigest } from '../totals.ts';

const CONFIG = { regionBytes: 16 * 1024 * 1024, scripts: STORE_SCRIPTS };
const LONG = 'k'.repeat(STORED_KEY_BYTES_MAX);
const REFUSED = /^-ERR KEY_TOO_LARGE /;

/** The replies, or the status of a request that was refused as a whole. */
function run(replica: Replica, ...commands: string[][]): string | number {
  const list = encodeCommandList(commands.map((words) => ({ words, protocol: 2 })));
  const { status, value } = replica.one({ operation: OPERATION.COMMANDS, value: list });
  return status === STATUS.VALUE ? value.slice(12).replaceAll('\r\n', ' ').trimEnd() : status;
}

const script = (source: string, key: string): string[] => ['EVAL', source, '0', key];
const atLevel4 = (): Replica => Replica.formed({ featureLevel: 4 }, CONFIG);

function withLongKey(level: number, replica = atLevel4()): Replica {
  expect(run(replica, script("return redis.call('set', ARGV[1], 'v')", LONG))).toBe('+OK');
  const value = encodeChanges([{ name: 'featureLevel', value: level }]);
  expect(replica.one({ operation: OPERATION.SETTINGS, value }).status).toBe(STATUS.OK);
  return replica;
}

function expectWhole(replica: Replica): void {
  checkWholeStore(replica.state);
  expect(contentDigest(replica.restored(CONFIG).state)).toEqual(contentDigest(replica.state));
}

describe('a key that no record can hold', () => {
  test.each([
    "'set', ARGV[1], 'v'",
    "'hset', ARGV[1], 'f', 'v'",
    "'copy', 'a', ARGV[1], 'replace'",
  ])('refuses its whole request at level 4: %s', (words) => {
    const replica = atLevel4();
    const source = `redis.call('set', 'a', 1) return redis.call(${words})`;
    expect(run(replica, script(source, `${LONG}k`))).toBe(STATUS.TRANSACTION_TOO_LARGE);
    expect(run(replica, ['DBSIZE'])).toBe(':0');
    expectWhole(replica);
  });

  test('is allowed if the script removes it again, because a released replica survives that', () => {
    const source = "redis.call('set', ARGV[1], 'v') return redis.call('del', ARGV[1], 'v')";
    expect(run(atLevel4(), script(source, `${LONG}k`))).toBe(':1');
  });
});

describe('a stored key above the limit', () => {
  test('fits an index', () => {
    const replica = atLevel4();
    run(replica, ['INDEX', 'ADD', 'k']);
    expectWhole(withLongKey(6, replica));
    expect(run(replica, ['DEL', LONG])).toBe(':1');
    expectWhole(replica);
  });

  test('cannot be named at level 5, as in the release', () => {
    const replica = withLongKey(5);
    expect(run(replica, ['DEL', LONG])).toBe(STATUS.MALFORMED);
    expect(run(replica, script("return redis.pcall('del', ARGV[1])", LONG))).toMatch(REFUSED);
  });

  test('can be read and renamed at level 6, and no new one appears', () => {
    const replica = withLongKey(6);
    expect(run(replica, ['GET', LONG])).toBe('$1 v');
    expect(run(replica, ['RENAME', LONG, LONG.slice(1)])).toMatch(REFUSED);
    expect(run(replica, ['MOVE', LONG, '1'])).toBe(STATUS.MALFORMED);
    expect(run(replica, ['RENAME', LONG, 'short'])).toBe('+OK');
    expect(run(replica, ['GET', LONG])).toMatch(REFUSED);
    expect(run(replica, script("return redis.pcall('rename', 'short', ARGV[1])", LONG))).toMatch(
      REFUSED,
    );
    expect(run(replica, ['GET', 'short'], ['DBSIZE'])).toBe('$1 v :1');
    expectWhole(replica);
  });

  test('is deleted at level 6 by a script that clears a prefix', () => {
    const replica = withLongKey(6);
    const source = "return redis.call('del', unpack(redis.call('keys', ARGV[1])))";
    expect(run(replica, script(source, 'k*'), ['DBSIZE'])).toBe(':1 :0');
  });
});
