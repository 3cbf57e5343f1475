import { expect, test } from 'vitest';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import { RespReader, type RespReply, textOf } from './client.ts';

const REPLIES = [
  '+OK\r\n',
  '*3\r\n$3\r\na\r\n\r\n*0\r\n%1\r\n:1\r\n*2\r\n$-1\r\n_\r\n',
  '*-1\r\n',
  '$0\r\n\r\n',
  '>1\r\n~1\r\n,1.5\r\n',
];

const treeOf = (reply: RespReply): unknown =>
  reply.items.length > 0 ? reply.items.map(treeOf) : textOf(reply);

test('replies are the same wherever their bytes are cut', () => {
  const bytes = latin1Bytes(REPLIES.join(''));
  for (let size = 1; size <= bytes.length; size++) {
    const reader = new RespReader();
    const replies: RespReply[] = [];
    for (let at = 0; at < bytes.length; at += size) {
      replies.push(...reader.receive(bytes.subarray(at, at + size)));
    }
    expect(replies.map((reply) => latin1(reply.bytes))).toEqual(REPLIES);
    expect(treeOf(replies[1]!)).toEqual(['a\r\n', null, ['1', [null, null]]]);
  }
});

// A reader that starts again with each piece would read five billion items.
test('a long reply may arrive in many pieces', () => {
  const reader = new RespReader();
  const item = latin1Bytes(':1\r\n');
  let replies = reader.receive(latin1Bytes('*100000\r\n'));
  for (let n = 0; n < 100_000; n++) replies = reader.receive(item);
  expect(replies[0]!.items.length).toBe(100_000);
});

test.each(['?\r\n', '*x\r\n', '*1\r\n'.repeat(34)])('%j is not a reply', (text) => {
  const reader = new RespReader();
  expect(reader.receive(latin1Bytes(`+OK\r\n${text}`)).length).toBe(1);
  expect(reader.isBroken).toBe(true);
});
