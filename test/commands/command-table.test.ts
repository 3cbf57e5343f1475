/** What every row of the table must keep to. */
import { describe, expect, test } from 'vitest';
import { BLOOM_CALLS } from '../../sim/workloads/draws/calls/bloom.ts';
import { SAMPLES } from '../../sim/workloads/draws/calls/samples.ts';
import { STORE_COMMANDS } from '../../src/core/apply/table.ts';
import { Replica } from '../../src/core/apply/testing/fixture.ts';
import { latin1 } from '../../src/core/commands/arguments.ts';
import { encodeCommandList } from '../../src/core/commands/payload.ts';
import { ALL_KEYS, COMMAND, type Command, hasFlag, hasKeys } from '../../src/core/commands/row.ts';
import { OPERATION, STATUS } from '../../src/core/types.ts';

const namesOf = (fits: (row: Command) => boolean): string[] =>
  STORE_COMMANDS.filter(fits)
    .map(({ name }) => name)
    .sort();

test('a command either reads or writes, so each needs a right', () => {
  const isUnclear = (row: Command) => hasFlag(row, COMMAND.READS) === hasFlag(row, COMMAND.WRITES);
  expect(namesOf(isUnclear)).toEqual([]);
});

test('exactly the commands that change keys without steps have keyspace events', () => {
  const changesKeys = (row: Command): boolean =>
    row.run !== null &&
    hasKeys(row) &&
    hasFlag(row, COMMAND.WRITES) &&
    !hasFlag(row, COMMAND.SCRIPT);
  expect(namesOf(({ events }) => events !== null)).toEqual(namesOf(changesKeys));
});

test('a command on all keys says how it splits, and one that splits by key starts with its keys', () => {
  expect(namesOf((row) => hasFlag(row, COMMAND.SPANS_KEYS) && row.split === null)).toEqual([]);
  const splitsOtherwise = ({ split, keys }: Command) => split === 'by-key' && keys !== ALL_KEYS;
  expect(STORE_COMMANDS.filter(splitsOtherwise).map(({ name, keys }) => [name, keys])).toEqual([
    ['json.mget', [1, -2, 1]],
  ]);
});

test("a write with several keys has an effect, unless Redis' replicas never get it", () => {
  const lacksEffect = (row: Command): boolean =>
    hasFlag(row, COMMAND.WRITES) &&
    !hasFlag(row, COMMAND.SCRIPT) &&
    (row.keys[0] !== row.keys[1] || row.keys.length > 3) &&
    row.effect === null;
  // Redis replicates these as commands on one key.
  const rewritten = 'blmpop blpop brpop bzmpop bzpopmax bzpopmin lmpop xreadgroup zmpop'.split(' ');
  expect(namesOf(lacksEffect)).toEqual([...rewritten, 'lease|attach'].sort());
});

describe('a BLIND command, which needs no right to read,', () => {
  const PAYLOAD = latin1(SAMPLES.integer);
  /** A use of each on the keys of `replyOn`. If its reply shows their data, remove the flag. */
  const USES = [
    ...['SET string v', 'SETEX string 9 v', 'PSETEX string 9 v', 'MSET string v'],
    ...['DEL string', 'UNLINK string', 'SADD set m', 'SREM set m', 'ZREM zset m'],
    ...[
      'HSET hash f v',
      'HMSET hash f v',
      'HSETNX hash f v',
      'HDEL hash f',
      'HSETEX hash EX 9 FIELDS 1 f v',
    ],
    ...['LPUSH list v', 'RPUSH list v', 'LPUSHX list v', 'RPUSHX list v'],
    ...['LSET list 0 v', 'LTRIM list 1 0'],
    ...['XADD stream * f v', 'XTRIM stream MAXLEN 0', 'XDEL stream 1-1', 'XSETID stream 2-2'],
    ...['XACK stream g 1-1', 'XGROUP CREATE stream h 0', 'XGROUP SETID stream g 0'],
    ...['XGROUP DESTROY stream g', 'XGROUP CREATECONSUMER stream g d'],
    'XGROUP DELCONSUMER stream g c',
    ...['XDELEX stream IDS 1 1-1', 'XACKDEL stream g IDS 1 1-1', 'XNACK stream g FAIL IDS 1 1-1'],
    ...[
      'XCFGSET stream IDMP-MAXSIZE 5',
      'XIDMPRECORD stream p m 1-1',
      'XIDMPRESTORE stream 1 1 0 0',
    ],
    ...['RESTORE', 'RESTORE-ASKING'].map((name) => `${name} string 0 ${PAYLOAD} REPLACE`),
    ...['MSETEX 1 string v XX', 'PFADD counter e', 'GEOADD zset CH 1 1 m'],
    ...['BF.RESERVE new 0.1 9', 'BF.ADD filter e', 'BF.MADD filter e', 'BF.INSERT filter ITEMS e'],
    `BF.LOADCHUNK filter 1 ${BLOOM_CALLS.choices['bloom-chunk']![0]}`,
  ];

  /** The reply of a store whose values, scores and some of whose names are `secret`. */
  function replyOn(secret: string, use: string): string {
    const replica = Replica.formed({});
    const run = (...lines: string[]) => {
      const value = encodeCommandList(lines.map((line) => ({ words: line.split(' ') })));
      const result = replica.one({ operation: OPERATION.COMMANDS, value });
      expect(result.status).toBe(STATUS.VALUE);
      expect(result.value).not.toMatch(/-(ERR|WRONGTYPE|NOGROUP) /);
      return result.value;
    };
    run(
      ...[`SET string ${secret}`, `HSET hash f ${secret} ${secret} v`, `RPUSH list ${secret}`],
      ...[`SADD set m ${secret}`, `ZADD zset ${secret} m 0 ${secret}`],
      ...[`XADD stream 1-1 f ${secret}`, 'XGROUP CREATE stream g 0'],
      'XREADGROUP GROUP g c STREAMS stream >',
      ...[`PFADD counter ${secret}`, `BF.ADD filter ${secret}`],
    );
    return run(use);
  }

  test.each(namesOf((row) => hasFlag(row, COMMAND.BLIND)))('shows no stored data: %s', (name) => {
    const use = USES.find((it) => it.startsWith(`${name.replace('|', ' ').toUpperCase()} `));
    expect(use, `add a use of ${name} to USES`).toBeDefined();
    expect(replyOn('7', use!)).toBe(replyOn('31415', use!));
  });

  test('would be caught if it returned a value, its length or a sum', () => {
    for (const use of [
      'GETDEL string',
      'APPEND string v',
      'HINCRBY hash f 1',
      'SET string v GET',
    ]) {
      expect(replyOn('7', use)).not.toBe(replyOn('31415', use));
    }
  });
});
