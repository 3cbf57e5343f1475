import { expect, test } from 'vitest';
import { latin1 } from './arguments.ts';
import { Rows } from './result-reader.ts';
import { RespWriter } from './writer.ts';

test('integers of every length have their decimal digits', () => {
  const edges = [2 ** 31, 2 ** 32, 2 ** 53, ...Array.from({ length: 17 }, (_, n) => 10 ** n)];
  const values = edges.flatMap((edge) => [edge - 1, edge, edge + 1, -edge]);
  const out = new RespWriter();
  for (const value of values) out.integer(value);
  expect(latin1(out.arena.take())).toBe(values.map((value) => `:${value}\r\n`).join(''));
});

test.each([false, true])('a reader skips exactly one nested reply (RESP3: %s)', (isResp3) => {
  const out = new RespWriter();
  out.isResp3 = isResp3;
  out.map(2);
  out.string('two\r\nlines');
  out.set(3);
  out.null();
  out.nullArray();
  out.integer(-1);
  out.verbatim('');
  out.push(3);
  out.double('1.5');
  out.integer(2 ** 52);
  out.error('ERR $5');
  const end = out.mark;
  out.string('next');
  const bytes = out.arena.take();
  const rows = new Rows();
  rows.beginRows(bytes, bytes.length);
  rows.skipReply();
  expect(rows.at).toBe(end);
});
