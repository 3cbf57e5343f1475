import { expect, test } from 'vitest';
import { framed, partsOf } from '../../../sim/check/reference/payloads.ts';
import { fromHex } from '../../base/bytes.ts';
import { complete } from '../budget/job.ts';
import { UNMETERED } from '../budget/meter.ts';
import { orRefusal, refusalIn } from '../budget/refusal.ts';
import { latin1 } from '../commands/arguments.ts';
import { type FileEvent, readFile } from './file.ts';
import { VERSION } from './format.ts';
import { inputOf, withoutTemplate } from './payload.ts';

const bytesOf = (hex: string): Uint8Array => fromHex(hex.replaceAll(' ', ''));
const fieldsIn = (events: readonly FileEvent[]): string =>
  events.flatMap((it) => (it.kind === 'field' ? [it.name, it.value].map(latin1) : [])).join();

/** The names a and b. */
const NAMES = { STRINGS: '02 0161 0162', LISTPACK: '0d 0d000000 0200 816102 816202 ff' };
/** The values x and 7. The listpack starts with the template's id, which is 5. */
const VALUES = { STRINGS: '0178 c007', LISTPACK: '0e 0e000000 0300 0501 817802 0701 ff' };

function inFile(records: string): string {
  const body = bytesOf(`524544495330303135 ${records} ff 0000000000000000`);
  const events: FileEvent[] = [];
  const input = inputOf({ body, version: VERSION.TEMPLATES }, UNMETERED, 100);
  const job = readFile(input, (event) => events.push(event), new Map(), false);
  return complete(refusalIn(job)) ?? fieldsIn(events);
}

test.each([
  [`f2 05 ${NAMES.STRINGS} 1e 016b ${VALUES.LISTPACK}`, 'a,x,b,7'],
  [`f2 05 ${NAMES.STRINGS} 20 016b 05 ${VALUES.STRINGS}`, 'a,x,b,7'],
  [`f2 04 ${NAMES.STRINGS} 1e 016b ${VALUES.LISTPACK}`, 'a hash names an unknown template'],
  [
    `f2 05 01 0161 1e 016b ${VALUES.LISTPACK}`,
    'a hash has more values than its template has fields',
  ],
  ['f2 05 00', 'a template has no field'],
])('a file of Redis 8.10 with %s gives: %s', (records, expected) => {
  expect(inFile(records)).toBe(expected);
});

test.each([
  `1d 00 ${NAMES.LISTPACK} ${VALUES.LISTPACK}`,
  `1f 01 ${NAMES.STRINGS} ${VALUES.STRINGS}`,
  '04 02 0161 0178 0162 c007',
])('RESTORE reads the payload %s of Redis 8.10 only once it is converted', (hex) => {
  const payload = framed(VERSION.TEMPLATES, (output) => output.bytes(bytesOf(hex)));
  expect(partsOf(payload)).toBeNull();
  const converted = partsOf(complete(withoutTemplate(payload))) as { parts: FileEvent[] };
  expect(fieldsIn(converted.parts)).toBe('a,x,b,7');
  expect(complete(orRefusal(withoutTemplate(payload.with(1, 9))))).toBe(
    'its version or its checksum is wrong',
  );
});
