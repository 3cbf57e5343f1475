import { expect, test } from 'vitest';
import { encodeCommandList } from '../../../src/core/commands/payload.ts';
import { OPERATION } from '../../../src/core/types.ts';
import { textIn } from './commands.ts';
import { placesOf } from './show.ts';

const PLAIN = { flags: 0, key: '', database: 0, session: 0, sequence: 0, lowestUnacknowledged: 0 };

test('a failure shows the key of a plain command', () => {
  const put = { ...PLAIN, operation: OPERATION.PUT, key: 'k', value: 'v', database: 3 };
  expect(placesOf(put)).toEqual([{ database: 3, key: 'k' }]);
});

test('a failure shows each key of a list of commands once', () => {
  const payload = encodeCommandList([
    { words: ['GET', 'a'], database: 0 },
    { words: ['SET', 'a', 'v'], database: 0 },
    { words: ['DEL', 'a'], database: 2 },
  ]);
  const value = textIn(payload, 0, payload.length);
  expect(placesOf({ ...PLAIN, operation: OPERATION.COMMANDS, value })).toEqual([
    { database: 0, key: 'a' },
    { database: 2, key: 'a' },
  ]);
});
