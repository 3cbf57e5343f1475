/** Values at their limit, in a store with the smallest `request-memory`. A script makes them, because an entry has 16 MiB. */
import { expect, test } from 'vitest';
import { STORE_SCRIPTS as scripts } from '../../../sim/world/scripts.ts';
import { complete } from '../budget/job.ts';
import { UNMETERED } from '../budget/meter.ts';
import { FEATURE_LEVEL_MAX } from '../capabilities.ts';
import { TICKET_KEY_BYTES } from '../command.ts';
import { latin1 } from '../commands/arguments.ts';
import { RESULT_HEAD_BYTES } from '../commands/result-reader.ts';
import { RespWriter } from '../commands/writer.ts';
import { hasGarbage } from '../engine/collections/garbage.ts';
import { logicalBytes } from '../engine/totals.ts';
import { heldElements } from '../features/redelivery/public.ts';
import { USUAL_NAMED } from '../named-settings.ts';
import { replyWithPayload } from '../rdb/payload.ts';
import { writeBody } from '../rdb/writer.ts';
import { STATUS } from '../types.ts';
import { checkWholeStore } from './check.ts';
import { Replica } from './testing/fixture.ts';
import { call, type Words } from './testing/fixture-words.ts';

const MIB = 2 ** 20;
const LIMIT = 16 * MIB;

/** The reply, or the status of a refused request. */
function answer(replica: Replica, ...commands: Words[]): string | number {
  const { status, value } = replica.one(call(...commands));
  return status === STATUS.VALUE ? value.slice(RESULT_HEAD_BYTES) : status;
}

/** Runs Lua in which `v` is the field `f` of the hash `h`. */
const withValue = (source: string): Words => [
  'EVAL',
  `local v = redis.call('HGET', 'h', 'f') ${source}`,
  '0',
];

/** A store whose hash `h` has a value at the limit: so many of this unit as fit between the two ends. */
function holding(unit = 'x', head = '', tail = '', requestMemoryBytes = 4 * LIMIT): Replica {
  const named = { ...USUAL_NAMED, requestMemoryBytes };
  const settings = { featureLevel: FEATURE_LEVEL_MAX, named, quotaBytes: 2 ** 32 };
  const replica = Replica.formed(settings, { regionBytes: 64 * MIB, scripts });
  const block = unit.repeat(MIB / unit.length);
  const first = head + block.slice(head.length + tail.length);
  const value = `ARGV[1] .. ${'ARGV[2] .. '.repeat(LIMIT / MIB - 1)}ARGV[3]`;
  const source = `return redis.call('HSET', 'h', 'f', ${value})`;
  expect(answer(replica, ['EVAL', source, '0', first, block, tail])).toBe(':1\r\n');
  expect(answer(replica, 'HSTRLEN h f')).toBe(`:${LIMIT}\r\n`);
  return replica;
}

test('a script passes a value at the limit into a hash, a stream, a list and a message', () => {
  const replica = holding();
  const steps = [
    "redis.call('HSET', 'job', 'data', v, 'name', 'a') return redis.call('XADD', 'events', '1-1', 'event', 'done', 'value', v)",
    "redis.call('RPUSH', 'l', 'a', v) return redis.call('PUBLISH', 'results', v)",
    "return {redis.call('XRANGE', 'events', '-', '+')[1][2][4] == v, redis.call('LPOS', 'l', v)}",
  ];
  expect(steps.map((source) => answer(replica, withValue(source)))).toEqual([
    '$3\r\n1-1\r\n',
    ':0\r\n',
    '*2\r\n:1\r\n:1\r\n',
  ]);
  expect(answer(replica, 'COPY job copy', 'SORT l BY nosort STORE sorted')).toBe(':1\r\n:2\r\n');
  const moves =
    "return {#redis.call('LMOVE', 'l', 'l', 'RIGHT', 'LEFT'), #redis.call('LMOVE', 'l', 'm', 'LEFT', 'LEFT')}";
  expect(answer(replica, ['EVAL', moves, '0'])).toBe(`*2\r\n:${LIMIT}\r\n:${LIMIT}\r\n`);
  checkWholeStore(replica.state);
  answer(replica, 'DEL h job events l m copy sorted', 'SCRIPT FLUSH');
  while (hasGarbage(replica.state)) replica.run([]);
  expect([replica.state.pages.count, logicalBytes(replica.state)]).toEqual([1, 0]);
});

test('a longer value, and a long word that is no value, get an error that names the limit', () => {
  const replica = holding();
  const errorOf = (words: string) => answer(replica, withValue(`return redis.pcall(${words})`));
  expect(errorOf("'RPUSH', 'k', v .. 'x'")).toContain(
    `a value cannot be longer than ${LIMIT} bytes`,
  );
  expect(errorOf("'XADD', 'k', '*', 'a', v, 'b', v")).toContain(`longer than ${LIMIT} bytes`);
  // biome-ignore format: a list
  for (const words of ["'HSET', 'k', v, 'x'", "'HINCRBY', 'k', v, 1", "'SADD', 'k', v", "'ZADD', 'k', 1, v", "'XGROUP', 'CREATE', 'k', v, 0, 'MKSTREAM'"])
    expect(errorOf(words), words).toMatch(/^-ERR argument \d is longer than 8 MiB/);
  expect(answer(replica, 'EXISTS k')).toBe(':0\r\n');
});

test.each([
  ['one string', 'x', '["', '"]'],
  ['short members', '{"id":12,"a":3},', '[100000000000,', '0]'],
])('a JSON document at the limit is stored and changed: %s', (_, unit, head, tail) => {
  const replica = holding(unit, head, tail);
  expect(answer(replica, withValue("return redis.call('JSON.SET', 'j', '$', v)"))).toBe('+OK\r\n');
  expect(answer(replica, 'JSON.DEBUG MEMORY j')).toBe(`:${LIMIT}\r\n`);
  expect(answer(replica, 'JSON.ARRAPPEND j $ 1')).toContain(`larger than ${LIMIT} bytes`);
  expect(answer(replica, 'JSON.SET j $[0] 7')).toBe('+OK\r\n');
  expect(answer(replica, 'JSON.GET j $[0]')).toBe('$3\r\n[7]\r\n');
});

test('search indexes pass by a long value, refuse to index one, and let its key go', () => {
  const replica = holding('word ab ', '{"t":"a","long":"', '"}');
  const store = (command: string) => answer(replica, withValue(`return redis.call(${command})`));
  answer(replica, 'FT.CREATE hashes PREFIX 1 d SCHEMA t TEXT');
  for (let n = 0; n < 5; n++) answer(replica, `FT.CREATE json${n} ON JSON SCHEMA $.t AS t TAG`);
  expect(store("'HSET', 'd1', 't', 'hello', 'long', v")).toBe(':2\r\n');
  expect(store("'HSET', 'd2', 't', v")).toBe(STATUS.DOCUMENT_TOO_LARGE);
  expect(answer(replica, 'FT.SEARCH hashes hello NOCONTENT')).toContain('$2\r\nd1\r\n');
  expect(store("'JSON.SET', 'j', '$', v")).toBe('+OK\r\n');
  answer(replica, 'FT.CREATE later PREFIX 1 h SCHEMA f TEXT');
  for (let n = 0; n < 20; n++) replica.run([]);
  expect(answer(replica, 'FT.SEARCH json3 @t:{a} NOCONTENT')).toContain('$1\r\nj\r\n');
  for (const key of ['j', 'h', 'd1']) expect(answer(replica, `DEL ${key}`)).toBe(':1\r\n');
  checkWholeStore(replica.state);
});

test('DUMP and RESTORE carry a long value of each kind', () => {
  const replica = holding('0123456789abcdef', '"', '"');
  const dumping = "return redis.call('HSET', 'dumps', 'k', redis.call('DUMP', 'k'))";
  const copied =
    "return redis.pcall('RESTORE', 'copy', 0, redis.call('HGET', 'dumps', 'k'), 'REPLACE')";
  const shorter = "v = v:sub(1, -9999) .. '\"'";
  for (const [write, read] of [
    ["'HSET', 'k', 'f', v", "redis.call('HGET', 'copy', 'f')"],
    ["'RPUSH', 'k', 'a', v", "redis.call('LINDEX', 'copy', 1)"],
    ["'XADD', 'k', '*', 'f', v", "redis.call('XRANGE', 'copy', '-', '+')[1][2][2]"],
    ["'JSON.SET', 'k', '$', v", "redis.call('JSON.GET', 'copy')"],
    ["'SET', 'k', v", "redis.call('GET', 'copy')"],
  ]) {
    answer(replica, 'DEL k', withValue(`${shorter} redis.call(${write})`));
    answer(replica, ['EVAL', dumping, '0']);
    expect(answer(replica, ['EVAL', copied, '0']), write).toBe('+OK\r\n');
    expect(answer(replica, withValue(`return ${read}:sub(1, -2) == v:sub(1, -9999)`))).toBe(
      ':1\r\n',
    );
  }
});

test('RESTORE refuses a long member', () => {
  const out = new RespWriter();
  const value = { type: 'set', count: 1, items: [new Uint8Array(9 * MIB)] } as const;
  complete(replyWithPayload(out, UNMETERED, (output) => writeBody(output, value)));
  const bulk = latin1(out.arena.take());
  const words = ['RESTORE', 'k', '0', bulk.slice(bulk.indexOf('\n') + 1, -2)];
  expect(answer(holding(), words)).toContain('(8 MiB in a name or member)');
});

test('long popped elements are held in more than 256 records, and return whole', () => {
  const replica = holding('x', '', '', 8 * LIMIT);
  answer(replica, withValue("redis.call('RPUSH', 'l', v, v)"));
  const key = new Uint8Array(TICKET_KEY_BYTES).fill(1, 0, 9);
  expect(replica.one({ ...call('LPOP l 2'), key }).status).toBe(STATUS.VALUE);
  expect([heldElements(replica.state), answer(replica, 'LLEN l')]).toEqual([2, ':0\r\n']);
  expect(answer(replica, ['REDELIVER', 'RETURN', latin1(key.subarray(0, 16))])).toBe(':0\r\n');
  expect(answer(replica, withValue("return redis.call('LPOS', 'l', v, 'COUNT', 0)"))).toBe(
    '*2\r\n:0\r\n:1\r\n',
  );
  expect(heldElements(replica.state)).toBe(0);
});
