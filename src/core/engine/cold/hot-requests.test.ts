import { expect, test } from 'vitest';
import { concatBytes } from '../../../base/bytes.ts';
import { keyed, put } from '../../apply/testing/fixture.ts';
import { call, reply } from '../../apply/testing/fixture-words.ts';
import { encodeCommand } from '../../command.ts';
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
