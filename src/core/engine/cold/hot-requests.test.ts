import { expect, test } from 'vitest';
import { concatBytes } from '../../../base/bytes.ts';
import { STORE_COMMANDS } from '../../apply/table.ts';
import { keyed, put } from '../../apply/testing/fixture.ts';
import { call, reply } from '../../apply/testing/fixture-words.ts';
import { COMMAND_FLAG, encodeCommand } from '../../command.ts';
import { ONE_KEY } from '../../commands/row.ts';
import { OPERATION } from '../../types.ts';
import { HotRequests } from './hot-requests.ts';
import { filled, text } from './testing/fixture.ts';

test('a request is hot only if its one key has no cold value, over several batches', () => {
  const { replica } = filled();
  reply(replica, 'HSET tiny a b', ['SET', 'fresh', text(70_000)]);
  const hot = [
    ...['INCR number', 'INCR nothing', 'GET fresh', 'HSET tiny a c'].map((words) => call(words)),
    keyed(OPERATION.GET, 'fresh'),
    put('string', 'new'),
  ];
  const unsure = [
    ...['GET string', 'GET large', 'HGET hash a', 'LPOP list'].map((words) => call(words)),
    call('MGET number string'),
    call('GET number', 'GET string'),
    keyed(OPERATION.GET, 'timed'),
  ];
  const requests = Array.from({ length: 12 }, () => [...hot, ...unsure]).flat();
  const encoded = requests.map((request) => encodeCommand(request));
  const source = concatBytes(encoded);
  const judge = new HotRequests();
  let at = 0;
  for (const [row, request] of requests.entries()) {
    expect(judge.has(replica.state, source, at, source.length), `${row}`).toBe(
      hot.includes(request),
    );
    at += encoded[row]!.length;
  }
});

test('a request that starts like the one before it is judged by its own key and command', () => {
  const { replica } = filled();
  const cases = [
    [call('GET number'), true],
    [call('GET string'), false],
    [call('GET no'), true],
    [{ ...call('GET large'), session: 7 }, false],
    [{ ...call('GET number'), session: 7 }, true],
    [{ ...call('GET large'), flags: COMMAND_FLAG.AUTHOR, key: new Uint8Array(5) }, false],
    [call('GET number', 'GET string'), false],
    [call('HGET nothing a'), true],
    [call('HGET hash a'), false],
    [call('MGET number string'), false],
    [{ ...keyed(OPERATION.GET, 'timed'), session: 7 }, false],
    [{ ...keyed(OPERATION.GET, 'number'), session: 7 }, true],
  ] as const;
  const encoded = cases.map(([request]) => encodeCommand(request));
  const source = concatBytes(encoded);
  const judge = new HotRequests();
  let at = 0;
  for (const [row, [, isHot]] of cases.entries()) {
    expect(judge.has(replica.state, source, at, source.length), `${row}`).toBe(isHot);
    at += encoded[row]!.length;
  }
});

test('the first word names each command on one key, because only that word is compared', () => {
  const subcommands = STORE_COMMANDS.filter(({ name }) => name.includes('|'));
  expect(subcommands.filter(({ keys }) => keys === ONE_KEY)).toEqual([]);
});

test('no damaged byte makes it read outside the requests', () => {
  const { replica } = filled();
  const requests = [call('GET number'), call('GET string'), keyed(OPERATION.GET, 'timed')];
  const whole = concatBytes([...requests, call('GET a')].map((it) => encodeCommand(it)));
  const first = encodeCommand(requests[0]!).length;
  for (let at = first; at < whole.length; at++) {
    for (const byte of [0, 1, 0x7f, 0xff]) {
      const source = whole.with(at, byte);
      expect(new HotRequests().has(replica.state, source, 0, source.length)).toBe(true);
    }
  }
});
