/** What the comparison with Redis 8.8 cannot show: time, large streams, and the released levels. */

import { expect, test } from 'vitest';
import { STORE_SCRIPTS as scripts } from '../../../../sim/world/scripts.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { Replica } from '../../apply/testing/fixture.ts';
import { call, reply, runInSlices } from '../../apply/testing/fixture-words.ts';
import { encodeCommandList } from '../../commands/payload.ts';
import { OPERATION } from '../../types.ts';
import { logicalBytes } from '../totals.ts';

const at = (featureLevel: number): Replica =>
  Replica.formed({ featureLevel, groupCount: 1 }, { scripts });
const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n + 1);
const pass = (replica: Replica, ms: number) =>
  replica.one(call('DEL none'), replica.state.logTime + ms);

test('a message is a duplicate for exactly its duration, and silent producers are freed', () => {
  const replica = at(6);
  pass(replica, 1000);
  const add = (producer: number) => `XADD x IDMP ${producer} m MAXLEN 0 * f v`;
  const first = reply(replica, add(0));
  const withOne = logicalBytes(replica.state);
  reply(replica, ...numbers(300).map(add));
  pass(replica, 99_999);
  expect(reply(replica, add(0))).toBe(first);
  pass(replica, 1);
  expect(reply(replica, 'XINFO STREAM x')).toContain('iids-tracked\r\n:0\r\n');
  for (const _ of numbers(120)) {
    expect(reply(replica, add(0))).not.toBe(first);
    pass(replica, 100_000);
  }
  expect(logicalBytes(replica.state)).toBe(withOne);
  expect(reply(replica, `XADD x IDMP p ${'m'.repeat(4097)} * f v`)).toMatch(/^-ERR .* 4096 bytes/);
  checkWholeStore(replica.state);
});

test.each([
  ['XTRIM x MAXLEN 0 DELREF', 0],
  ['XADD x ACKED MAXLEN 1500 2001 f v', 1500],
  ['XTRIM x MINID 9999 ACKED', 1000],
  ['XREADGROUP GROUP g d CLAIM 0 STREAMS x >', 2000],
])('%s pauses on a large stream', (command, left) => {
  const replica = at(6);
  reply(replica, ...numbers(2000).map((id) => `XADD x ${id} f v`), 'XGROUP CREATE x g 0');
  reply(replica, 'XREADGROUP GROUP g c STREAMS x >', [
    'XACK',
    'x',
    'g',
    ...numbers(1000).map((n) => `${2 * n}`),
  ]);
  expect(runInSlices(replica, [call(command)], 50_000)).toBeGreaterThan(10);
  expect(reply(replica, 'XLEN x')).toBe(`:${left}\r\n`);
  checkWholeStore(replica.state);
});

test('scripts and functions see version 7.4 from level 6 on, also on one engine', () => {
  const body = "return redis.REDIS_VERSION .. ' ' .. redis.REDIS_VERSION_NUM";
  const library = `#!lua name=v\nredis.register_function('v', function() ${body} end)`;
  for (const level of [5, 6, 5]) {
    const replica = at(level);
    const [text, number] = level === 5 ? ['7.2.0', 0x07_02_00] : ['7.4.0', 0x07_04_00];
    reply(replica, ['FUNCTION', 'LOAD', library]);
    expect(reply(replica, ['EVAL', body, '0'], 'FCALL v 0')).toBe(
      `$12\r\n${text} ${number}\r\n`.repeat(2),
    );
    expect(reply(replica, ['EVAL', "return redis.call('INFO')", '0'])).toContain(
      `redis_version:${text}`,
    );
  }
});

test.each(['SET k v IFDEQ 0123456789abcdef', 'XREADGROUP GROUP g c CLAIM 0 STREAMS secret >'])(
  "a script's %s needs further rights only from level 6 on",
  (command) => {
    const words = ['EVAL', 'return redis.pcall(unpack(ARGV))', '0', ...command.split(' ')];
    const value = encodeCommandList([{ words }], [], '%W~k +@all');
    const answer = (level: number): string =>
      at(level).one({ operation: OPERATION.COMMANDS, value }).value;
    for (const level of [4, 5]) expect(answer(level)).toContain('-ERR syntax error');
    expect(answer(6)).toContain('-ERR ACL failure');
  },
);

test('below level 6, the words after CLAIM are no keys, and + is no id', () => {
  const long = `XREADGROUP GROUP g c CLAIM 0 STREAMS ${'k'.repeat(70_000)} >`;
  expect(reply(at(5), long, 'XREAD STREAMS x +')).toMatch(
    /^-ERR syntax error\r\n-ERR Invalid stream ID/,
  );
});

test('ACKED passes runs of pending entries quickly, and keeps exactly those entries', () => {
  const replica = at(6);
  reply(replica, ...numbers(3000).map((id) => `XADD x ${id} f v`));
  const isPendingIn = {
    g: (id: number) => id <= 1500 && id !== 700,
    h: (id: number) => id > 1400 && id <= 2900 && id !== 2000,
  };
  for (const [group, isPending] of Object.entries(isPendingIn)) {
    const done = numbers(3000).filter((id) => !isPending(id));
    reply(replica, `XGROUP CREATE x ${group} 0`, `XREADGROUP GROUP ${group} c STREAMS x >`);
    reply(replica, ['XACK', 'x', group, ...done.map(String)]);
  }
  reply(replica, 'XDEL x 1 300 699 2001');
  expect(reply(replica, 'XTRIM x MINID 2000 ACKED')).toBe(':1\r\n');
  const slices = runInSlices(replica, [call('XTRIM x MAXLEN 0 ACKED')], 50_000);
  expect(slices).toBeGreaterThan(2);
  expect(slices).toBeLessThan(20);
  const left = reply(replica, 'XRANGE x - +')
    .match(/\d+(?=-0)/g)!
    .map(Number);
  expect(left).toEqual(numbers(2900).filter((id) => ![1, 300, 699, 700, 2000, 2001].includes(id)));
  checkWholeStore(replica.state);
});
