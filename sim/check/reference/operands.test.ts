/** The reference store validates commands independently. It must agree with the real store. */
import { expect, test } from 'vitest';
import { asciiBytes, parseI64 } from '../../../src/base/text.ts';
import { SETTINGS } from '../../../src/core/apply/testing/fixture.ts';
import { isWellFormed } from '../../../src/core/apply/well-formed.ts';
import { newCommandView } from '../../../src/core/command.ts';
import {
  changeSettings,
  checkChanges,
  DEFAULT_SETTINGS,
  decodeChanges,
} from '../../../src/core/settings.ts';
import { CATALOG_GROUP, type Settings } from '../../../src/core/types.ts';
import { drawSettings } from '../../faults/random-settings.ts';
import { Streams } from '../../world/streams.ts';
import { textIn } from './commands.ts';
import { isValidCommand, settingsAfter } from './operands.ts';
import { integerOf } from './values.ts';

test('both stores accept the same flags and operands', () => {
  const differing: string[] = [];
  for (let operation = 0; operation < 256; operation++) {
    for (let flags = 0; flags < 256; flags++) {
      for (const [keyBytes, valueBytes] of [
        [0, 0],
        [1, 0],
        [0, 1],
        [0, 8],
        [1, 1],
        [16, 1],
        [65_537, 1],
      ] as const) {
        const view = { ...newCommandView(), operation, flags, keyBytes, valueBytes };
        const command = { ...view, key: 'k'.repeat(keyBytes), value: 'v'.repeat(valueBytes) };
        if (isValidCommand(command, SETTINGS) === isWellFormed(view)) continue;
        differing.push(`${operation} ${flags} ${keyBytes} ${valueBytes}`);
      }
    }
  }
  expect(differing).toEqual([]);
});

const NUMBERS = ['', '0', '-0', '00', '7', '+7', '-7', ' 7', '7 ', '07', '7.0', '1e3', '0x7', '-'];
const ENDS = [2n ** 53n, 2n ** 63n, -(2n ** 63n), 10n ** 15n, 10n ** 18n, 10n ** 19n];

test('both stores accept only canonical integers in the i64 range', () => {
  const near = ENDS.flatMap((end) => [end - 1n, end, end + 1n]).map(String);
  for (const text of [...NUMBERS, ...near]) {
    const bytes = asciiBytes(text);
    expect([text, integerOf(text)]).toEqual([text, parseI64(bytes, 0, bytes.length)]);
  }
});

test('both stores accept the same settings changes', () => {
  const stream = new Streams('1').stream('settings');
  let settings: Settings = { ...SETTINGS, featureLevel: 1 };
  let refused = 0;
  for (let n = 0; n < 1_000; n++) {
    const bytes = drawSettings(stream, DEFAULT_SETTINGS, CATALOG_GROUP);
    const changes = decodeChanges(bytes, 0, bytes.length);
    const isRight = changes !== null && checkChanges(settings, changes) === null;
    const after = settingsAfter(settings, textIn(bytes, 0, bytes.length));
    expect(after).toEqual(isRight ? changeSettings(settings, changes) : null);
    if (after === null) refused++;
    else settings = after;
  }
  expect(refused).toBeGreaterThan(100);
  expect(refused).toBeLessThan(900);
});
