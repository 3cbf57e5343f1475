/** What a comparison of replies cannot show about sorted sets, streams and SORT: work, limits and keys. */

import { describe, expect, test, vi } from 'vitest';
import type { Millis } from '../../../base/units.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { store } from '../../apply/step.ts';
import { storeCommand } from '../../apply/table.ts';
import { bytesOf, commandsEntry, Replica, rowsOf } from '../../apply/testing/fixture.ts';
import { call } from '../../apply/testing/fixture-words.ts';
import { Arguments } from '../../commands/arguments.ts';
import { encodeCommandList } from '../../commands/payload.ts';
import { someKey } from '../../commands/row.ts';
import { OPERATION, STATUS } from '../../types.ts';
import { logicalBytes } from '../totals.ts';

const textIn = ({ value }: { value: string }): string =>
  value.slice(12).replaceAll('\r\n', ' ').trimEnd();
const run = (replica: Replica, ...lines: string[]): string => textIn(replica.one(call(...lines)));
const times = (count: number, line: (n: number) => string): string[] =>
  Array.from({ length: count }, (_, n) => line(n));

/** A sorted set `z`, and a stream `x` whose entries are all pending for the consumer `c` of `g`. */
function filled(count: number): Replica {
  const replica = Replica.formed();
  run(replica, `ZADD z ${times(count, (n) => `${(n * 7919) % count} ${n}`).join(' ')}`);
  run(replica, `ZADD tied ${times(count, (n) => `0 ${n}`).join(' ')}`);
  run(replica, ...times(count, (n) => `XADD x 1-${n + 1} f v`));
  run(replica, 'XGROUP CREATE x g 0', 'XREADGROUP GROUP g c STREAMS x >');
  return replica;
}

/** Runs a command with `limit` units for each turn. */
function inTurns(replica: Replica, line: string, limit: number) {
  const { state, out } = replica;
  const entry = commandsEntry(state.appliedIndex + 1, state.logTime, [call(line)]);
  state.budget.limit = limit;
  state.budget.spent = 0;
  replica.step({ kind: 'apply', entry, reads: null });
  const turns = [state.budget.spent];
  while (state.paused !== null) {
    state.budget.spent = 0;
    store.step(state, { kind: 'resume' }, 0 as Millis, out);
    turns.push(state.budget.spent);
  }
  return { turns, reply: textIn(rowsOf(out.writes)[0]!) };
}

describe('work', () => {
  const COUNT = 2_000;

  test('point commands cost little more on ten times the elements', () => {
    const [small, large] = [filled(COUNT / 10), filled(COUNT)];
    for (const line of [
      ...[
        'ZADD z 50.5 new',
        'ZINCRBY z 3 17',
        'ZREM z 18',
        'ZRANK z 99',
        'ZPOPMAX z',
        'ZCOUNT z 5 +inf',
      ],
      ...[
        'ZLEXCOUNT tied [1 (9',
        'ZRANGE z -inf +inf BYSCORE LIMIT 150 1',
        'XADD x * f v',
        'XDEL x 1-70',
      ],
      ...[
        'XREADGROUP GROUP g c COUNT 1 STREAMS x >',
        'XACK x g 1-90',
        'XCLAIM x g d 0 1-95',
        'XPENDING x g',
      ],
      ...[
        'XAUTOCLAIM x g d 0 1-120 COUNT 1',
        'XINFO GROUPS x',
        'XINFO STREAM x',
        'XREVRANGE x + - COUNT 1',
      ],
    ]) {
      const [few, many] = [small, large].map(
        (it) => inTurns(it, line, Number.POSITIVE_INFINITY).turns[0]!,
      );
      expect(many, line).toBeLessThan(3 * few!);
    }
  });

  test('linear commands pause, and reply as they would without a pause', () => {
    const LIMIT = 50_000;
    const [whole, sliced] = [filled(COUNT), filled(COUNT)];
    for (const line of [
      ...[
        'ZRANGE z 0 -1 WITHSCORES',
        'ZUNION 2 z tied',
        'ZINTERSTORE both 2 z tied',
        'ZDIFF 2 z none',
      ],
      ...[
        'ZINTERCARD 2 z both',
        'ZRANGESTORE part z 1 -1',
        'SORT z DESC STORE list',
        'SORT_RO list ALPHA',
      ],
      ...[
        'ZPOPMIN part 1500',
        'ZREMRANGEBYSCORE z 5 +inf',
        'XRANGE x - +',
        'XREADGROUP GROUP g c STREAMS x 0',
      ],
      ...[
        'XPENDING x g IDLE 5 - + 1',
        'XINFO STREAM x FULL COUNT 0',
        'XAUTOCLAIM x g d 0 0 COUNT 1500',
      ],
      `XACK x g ${times(500, (n) => `1-${4 * n}`).join(' ')}`,
      'XGROUP DELCONSUMER x g d',
    ]) {
      const { turns, reply } = inTurns(sliced, line, LIMIT);
      expect(reply === run(whole, line), line).toBe(true);
      expect(turns.length, line).toBeGreaterThan(2);
      expect(Math.max(...turns), line).toBeLessThan(5 * LIMIT);
    }
    checkWholeStore(sliced.state);
  });
});

describe('a stream', () => {
  test("takes its ids from the entry's stamp, and never goes back", () => {
    const replica = Replica.formed();
    const add = (id: string, stamp: number) => textIn(replica.one(call(`XADD x ${id} f v`), stamp));
    const ids = [
      add('*', 5e12),
      add('*', 5e12),
      add('5000000000009-4294967295', 5e12),
      add('*', 5e12 + 1),
    ];
    expect([...ids, add('*', 5e12 + 10)].map((reply) => reply.split(' ')[1])).toEqual([
      ...[
        '5000000000000-0',
        '5000000000000-1',
        '5000000000009-4294967295',
        '5000000000009-4294967296',
      ],
      '5000000000010-0',
    ]);
  });

  test('at level 8 refuses an entry that no blob can hold, and changes nothing', () => {
    const replica = Replica.formed({ featureLevel: 8 });
    const half = new Uint8Array(4_300_000);
    const value = encodeCommandList([{ words: ['XADD', 'x', '*', half, half] }]);
    const result = replica.one({ operation: OPERATION.COMMANDS, value });
    expect([textIn(result), result.revision]).toEqual([
      '-ERR Elements are too large to be stored',
      0,
    ]);
  });

  test('leaves no cell of a destroyed group, and keeps those of its neighbours', () => {
    const replica = filled(200);
    const before = [logicalBytes(replica.state), run(replica, 'XINFO STREAM x FULL COUNT 0')];
    run(replica, 'XGROUP CREATE x h 0', 'XREADGROUP GROUP h c STREAMS x >', 'XGROUP DESTROY x h');
    expect([logicalBytes(replica.state), run(replica, 'XINFO STREAM x FULL COUNT 0')]).toEqual(
      before,
    );
  });
});

test('queues drain at a full quota', () => {
  const replica = Replica.formed({ quotaBytes: 20_000 });
  run(replica, 'XGROUP CREATE x g 0 MKSTREAM', 'ZADD z 1 a 2 b');
  let added = 0;
  while (replica.one(call(`XADD x 1-${added + 1} f v`)).status === STATUS.VALUE) added++;
  expect(replica.one(call('ZADD z 3 c')).status).toBe(STATUS.QUOTA_EXCEEDED);
  for (let n = 1; n <= added; n++) {
    expect(run(replica, 'XREADGROUP GROUP g c COUNT 1 STREAMS x >')).toContain(` 1-${n} `);
    expect(run(replica, `XCLAIM x g d 0 1-${n} JUSTID`)).toContain(` 1-${n}`);
    expect(run(replica, `XACK x g 1-${n}`)).toBe(':1');
  }
  expect(run(replica, 'ZPOPMIN z')).toBe('*2 $1 a ,1');
  expect(run(replica, 'XTRIM x MAXLEN 0')).toBe(`:${added}`);
});

test.each([
  ['XREAD COUNT 1 STREAMS a b 0 0', 'a b'],
  ['XREAD STREAMS streams 0', 'streams'],
  ['XREAD STREAMS a b 0', ''],
  ['XREADGROUP GROUP streams STREAMS NOACK streams a >', 'a'],
  ['XINFO GROUPS a', 'a'],
  ['XGROUP CREATE a g $', 'a'],
  ['ZUNIONSTORE a 2 b c WEIGHTS 1 2', 'a b c'],
  ['ZRANGESTORE a b 0 1', 'a b'],
  ['ZMPOP 2 a b MIN', 'a b'],
  ['SORT store BY store ALPHA', 'store'],
  ['SORT a STORE b STORE store DESC', 'a store'],
])('the row of %s names the keys "%s"', (line, wanted) => {
  const args = Arguments.of(line.split(' ').map(bytesOf));
  const keys: string[] = [];
  someKey(storeCommand(args)!, args, (_, word) => keys.push(args.text(word)) < 0);
  expect(keys.join(' ')).toBe(wanted);
});

test("finding SORT's keys makes no view and no bigint for a repeated option", () => {
  const line = `SORT a ${'GET b GET c* BY d LIMIT -1 -1 '.repeat(100)}STORE e`;
  const args = Arguments.of(line.split(' ').map(bytesOf));
  const command = storeCommand(args)!;
  const spies = [vi.spyOn(args, 'view'), vi.spyOn(args, 'bigint')];
  expect(someKey(command, args, (_, word) => word === args.count - 1)).toBe(true);
  for (const spy of spies) expect(spy).not.toHaveBeenCalled();
});
