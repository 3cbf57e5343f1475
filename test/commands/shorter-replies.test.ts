/** From level 5 on, a consumer that is far behind gets what fits, and then the rest. */

import { expect, test } from 'vitest';
import { Replica } from '../../src/core/apply/testing/fixture.ts';
import {
  call,
  reply,
  runInSlices,
  type Words,
} from '../../src/core/apply/testing/fixture-words.ts';
import { RESULT_HEAD_BYTES } from '../../src/core/commands/result-reader.ts';
import { INITIAL_NAMED } from '../../src/core/named-settings.ts';
import { RespReader, type RespReply, textOf } from '../../src/core/protocol/resp/client.ts';
import { type Settings, STATUS } from '../../src/core/types.ts';

const MIB = 2 ** 20;
const READ = 'XREADGROUP GROUP g c STREAMS';

/** Each stream has entries of these sizes, with the ids 1, 2 and so on. At level 8 a reply has 15 MiB. */
function filled(streams: Record<string, number[]>, settings: Partial<Settings> = {}): Replica {
  const replica = Replica.formed({ featureLevel: 8, ...settings }, { regionBytes: 16 * MIB });
  for (const [key, sizes] of Object.entries(streams)) {
    reply(replica, `XGROUP CREATE ${key} g 0 MKSTREAM`);
    for (const [n, size] of sizes.entries()) {
      reply(replica, ['XADD', key, `${n + 1}`, 'f', 'x'.repeat(size)]);
    }
  }
  return replica;
}

function ask(replica: Replica, ...commands: Words[]): RespReply[] {
  runInSlices(replica, [call(...commands)], Number.POSITIVE_INFINITY);
  return new RespReader().receive(replica.out.writes.value(0).slice(RESULT_HEAD_BYTES));
}

const idsOf = ({ items }: RespReply): string =>
  items.map((entry) => textOf(entry.items[0]!)!.replace('-0', '')).join(' ');

const read = (replica: Replica, line: string): string =>
  ask(replica, line)[0]!
    .items.map((item, at) => (at % 2 === 0 ? textOf(item) : idsOf(item)))
    .join(' ');

const BACKLOG = { s: [5 * MIB, 5 * MIB, 5 * MIB, 10] };

test('XREAD, XREADGROUP and XAUTOCLAIM end before the entry that does not fit', () => {
  const replica = filled(BACKLOG);
  expect(read(replica, 'XREAD COUNT 9 STREAMS s 0')).toBe('s 1 2');
  expect(read(replica, `${READ} s >`)).toBe('s 1 2');
  expect(reply(replica, 'XPENDING s g')).toMatch(/^\*4\r\n:2\r\n/);
  expect(read(replica, `${READ} s >`)).toBe('s 3 4');
  expect(read(replica, `${READ} s 0`)).toBe('s 1 2');
  const [cursor, claimed] = ask(replica, 'XAUTOCLAIM s g d 0 0')[0]!.items;
  expect([textOf(cursor!), idsOf(claimed!)]).toEqual(['3-0', '1 2']);
  const pending = ask(replica, 'XPENDING s g - + 9')[0]!.items;
  const shown = pending.map(({ items }) => `${textOf(items[1]!)}${textOf(items[3]!)}`);
  expect(shown).toEqual(['d3', 'd3', 'c1', 'c1']);
  expect(replica.one(call('XRANGE s - +')).status).toBe(STATUS.TRANSACTION_TOO_LARGE);
});

test('a stream without room is left out, and the reply is the same in slices', () => {
  const replica = filled({ a: [7 * MIB, 7 * MIB, MIB], b: [2 * MIB], c: [MIB / 2, MIB / 4] });
  const line = `${READ} a b c > > >`;
  const twin = replica.restored({ regionBytes: 16 * MIB });
  expect(read(replica, line)).toBe('a 1 2 c 1');
  expect(runInSlices(twin, [call(line)], 1_000)).toBeGreaterThan(2);
  expect(twin.state.chainLow).toBe(replica.state.chainLow);
  expect(read(replica, line)).toBe('a 3 b 1 c 2');
});

test('XREADGROUP delivers as many entries as the quota takes', () => {
  const streams = { s: Array.from({ length: 100 }, () => 1) };
  const replica = filled(streams, { quotaBytes: 10_000 });
  let seen = 0;
  while (seen < 100) {
    const ids = read(replica, `${READ} s >`).split(' ').slice(1);
    expect(ids[0]).toBe(`${seen + 1}`);
    expect(ids.length).toBeLessThan(100);
    reply(replica, ['XACK', 's', 'g', ...ids]);
    seen += ids.length;
  }
  const older = filled(streams, { quotaBytes: 10_000, featureLevel: 4 });
  expect(older.one(call(`${READ} s >`)).status).toBe(STATUS.QUOTA_EXCEEDED);
});

test('a page of HSCAN ends early if earlier commands have left little room', () => {
  const replica = filled({ s: [7 * MIB, 7 * MIB] });
  for (let n = 0; n < 4; n++) reply(replica, ['HSET', 'h', `f${n}`, 'x'.repeat(0.6 * MIB)]);
  const [cursor, page] = ask(replica, 'XRANGE s - +', 'HSCAN h 0')[1]!.items;
  expect(page!.items.length).toBe(2);
  expect(ask(replica, `HSCAN h ${textOf(cursor!)}`)[0]!.items[1]!.items.length).toBe(4);
});

test('from level 9 on, a reply has a third of request-memory, and its error says so', () => {
  const named = { ...INITIAL_NAMED, requestMemoryBytes: 66 * MIB };
  const replica = filled({ s: new Array(5).fill(5 * MIB) }, { featureLevel: 9, named });
  expect(read(replica, `${READ} s >`)).toBe('s 1 2 3 4');
  expect(idsOf(ask(replica, 'XRANGE s - 4')[0]!)).toBe('1 2 3 4');
  expect(replica.one(call('XRANGE s - +'))).toMatchObject({
    status: STATUS.TRANSACTION_TOO_LARGE,
    value: `this reply may have ${22 * MIB} bytes, which is a third of request-memory`,
  });
});

test('level 4 refuses a reply that does not fit', () => {
  const replica = filled(BACKLOG, { featureLevel: 4 });
  for (const line of ['XREAD STREAMS s 0', `${READ} s >`]) {
    expect(replica.one(call(line)).status).toBe(STATUS.TRANSACTION_TOO_LARGE);
  }
});
