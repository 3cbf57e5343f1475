/** The reference's scripts pass replies through Lua as the real ones do. */
import { expect, test } from 'vitest';
import { GROUP, Replica, SETTINGS, textOf } from '../../../../src/core/apply/testing/fixture.ts';
import { FEATURE_LEVEL_MAX } from '../../../../src/core/capabilities.ts';
import { encodeCommandList } from '../../../../src/core/commands/payload.ts';
import { OPERATION } from '../../../../src/core/types.ts';
import { STORE_SCRIPTS as scripts } from '../../../world/scripts.ts';
import { ReferenceStore } from '../store.ts';
import { FAMILY } from './family.ts';

const PLAIN = { flags: 0, key: '', database: 0, session: 0, sequence: 0, lowestUnacknowledged: 0 };

test('an error inside an array is still an error when a script returns the array', () => {
  const settings = { ...SETTINGS, featureLevel: FEATURE_LEVEL_MAX, groupCount: 1 };
  const commands = [
    ['BF.RESERVE', '{k}0', '0.001', '1', 'NONSCALING'],
    ['EVAL', FAMILY.call.source, '1', '{k}0', 'BF.MADD', '{k}0', 'a', 'b'],
  ];
  const value = encodeCommandList(commands.map((words) => ({ words, database: 0 })));
  const operation = OPERATION.COMMANDS;
  const reference = new ReferenceStore(settings, GROUP, 1);
  const stamp = reference.time;
  reference.beginEntry({ term: 1, stamp });
  const expected = reference.apply({ ...PLAIN, operation, value: textOf(value) });
  expect(expected.value).toContain('*2\r\n:1\r\n-ERR non scaling filter is full\r\n');
  expect(Replica.formed(settings, { scripts }).one({ operation, value }, stamp)).toEqual(expected);
});
