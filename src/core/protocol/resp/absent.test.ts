import { expect, test } from 'vitest';
import { Arguments, latin1, latin1Bytes } from '../../commands/arguments.ts';
import { Rows } from '../../commands/result-reader.ts';
import { RespWriter } from '../../commands/writer.ts';
import { findCommand } from './table.ts';

function errorOf(name: string): string {
  const found = findCommand(Arguments.of([name, 'a'].map(latin1Bytes)), Number.MAX_SAFE_INTEGER);
  const out = new RespWriter();
  if (typeof found === 'function') found(out, new Rows());
  return latin1(out.arena.take());
}

test.each(
  `FT.EXPLAIN ft.explaincli FT.SUGADD FT.SYNADD FT.SPELLCHECK FT.DICTADD FT.CONFIG
  FT.DROP CF.ADD CMS.INCRBY TOPK.LIST TDIGEST.ADD TS.ADD VADD vsim`.split(/\s+/),
)('%s is refused by its feature, in the words that clients look for', (name) => {
  expect(errorOf(name)).toContain(`-ERR unknown command '${name}'. APEX-KV leaves out `);
});

test.each(['FT.SERCH', 'VADDS'])('the mistyped %s is only unknown', (name) => {
  expect(errorOf(name)).toBe(`-ERR unknown command '${name}', with args beginning with: 'a' \r\n`);
});
