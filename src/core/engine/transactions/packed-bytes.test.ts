import { expect, test } from 'vitest';
import { STORE_SCRIPTS } from '../../../../sim/world/scripts.ts';
import { ROWS_KEPT } from '../../../base/key-index.ts';
import { Replica } from '../../apply/testing/fixture.ts';
import { encodeCommandList } from '../../commands/payload.ts';
import { OPERATION } from '../../types.ts';

const CONFIG = { regionBytes: 16 * 1024 * 1024, scripts: STORE_SCRIPTS };
const ROUNDS = 2 * ROWS_KEPT;

const WRITES = `for i = ARGV[1], ARGV[2] do
  redis.call('incrby', 'n' .. i, i)
  redis.call('copy', 'n' .. i, 'c' .. i)
  redis.call('append', 'n' .. i, 'x')
  redis.call('setrange', 'c' .. i, i % 100, 'y')
  redis.call('bitfield', 'c' .. i, 'incrby', 'u8', 0, 1, 'incrby', 'u8', 4, 3)
  redis.call('pfadd', 'p' .. i, i)
  redis.call('pfadd', 'p' .. i, 'again')
  redis.call('rename', 'old' .. i, 'r' .. i)
  redis.call('rpush', 'list', i)
end`;

function valuesAfter(roundsAtOnce: number): string {
  const replica = Replica.formed({}, CONFIG);
  const run = (...words: string[]): string =>
    replica.one({
      operation: OPERATION.COMMANDS,
      value: encodeCommandList([{ words, protocol: 2 }]),
    }).value;
  run('EVAL', `for i = 1, ${ROUNDS} do redis.call('set', 'old' .. i, -i) end`, '0');
  for (let done = 0; done < ROUNDS; done += roundsAtOnce) {
    run('EVAL', WRITES, '0', `${done + 1}`, `${done + roundsAtOnce}`);
  }
  return run('SORT', 'list', ...[...'ncpr'].flatMap((prefix) => ['GET', `${prefix}*`]));
}

test('a request that packs its values stores the same bytes as many small requests', () => {
  const packed = valuesAfter(ROUNDS);
  expect(packed).toContain(`\r\n${ROUNDS}x\r\n`);
  expect(packed).not.toContain('$-1');
  expect(packed).toBe(valuesAfter(64));
});
