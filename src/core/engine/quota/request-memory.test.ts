import { expect, test } from 'vitest';
import { STORE_SCRIPTS } from '../../../../sim/world/scripts.ts';
import { Replica } from '../../apply/testing/fixture.ts';
import { encodeCommandList } from '../../commands/payload.ts';
import { USUAL_NAMED } from '../../named-settings.ts';
import { OPERATION, STATUS } from '../../types.ts';
import { clientKeys } from '../totals.ts';

const MIB = 2 ** 20;
const FILL = "for i = 1, tonumber(ARGV[1]) do redis.call('SET', 'k' .. i, 'v') end";
const missing = (count: number): string[] => Array.from({ length: count }, (_, at) => `k${at}`);
const bitmaps = (count: number) =>
  missing(count).map((key) => ['SETBIT', key, `${2 ** 26 - 1}`, '1']);

test.each<[string, number, boolean, () => string[][]]>([
  ['a script with 140,000 keys', 64, false, () => [['EVAL', FILL, '0', '140000']]],
  [
    'a command with 140,000 keys',
    64,
    false,
    () => [
      ['SET', 'a', 'v'],
      ['DEL', ...missing(140_000)],
    ],
  ],
  [
    'a command with 120,000 keys',
    64,
    true,
    () => [
      ['SET', 'a', 'v'],
      ['DEL', ...missing(120_000)],
    ],
  ],
  [
    'a command with 140,000 keys',
    128,
    true,
    () => [
      ['SET', 'a', 'v'],
      ['DEL', ...missing(140_000)],
    ],
  ],
  ['24 MiB of values', 64, false, () => bitmaps(3)],
  ['16 MiB of values', 64, true, () => bitmaps(2)],
])('%s under a request-memory of %d MiB runs: %s', (_, mib, runs, commands) => {
  const named = { ...USUAL_NAMED, requestMemoryBytes: mib * MIB };
  const replica = Replica.formed({ named }, { regionBytes: 16 * MIB, scripts: STORE_SCRIPTS });
  const send = (all: string[][]): number => {
    const value = encodeCommandList(all.map((words) => ({ words, protocol: 2 })));
    return replica.one({ operation: OPERATION.COMMANDS, value }).status;
  };
  expect(send(commands())).toBe(runs ? STATUS.VALUE : STATUS.TRANSACTION_TOO_LARGE);
  expect(clientKeys(replica.state) > 0).toBe(runs);
  expect(send([['SET', 'next', 'v']])).toBe(STATUS.VALUE);
});
