import { expect, test } from 'vitest';
import { asciiBytes } from '../../../src/base/text.ts';
import { newRequestView } from '../../../src/core/protocol/client.ts';
import { FLAG, REQUEST } from '../../../src/core/protocol/wire.ts';
import { checkFresh, checkNoLaterWrite, checkRefusal } from './reply-checks.ts';

const FIRST = { tries: 0, retry: null };

test('an error that faults can cause is no violation', () => {
  for (const code of ['OVERLOADED', 'UNCERTAIN', 'SESSION_EXPIRED', 'QUOTA_EXCEEDED', null]) {
    expect(() => checkRefusal(code)).not.toThrow();
  }
});

test('an error that only an invalid request causes is a violation', () => {
  expect(() => checkRefusal('MALFORMED')).toThrow('refused with MALFORMED');
  expect(() => checkRefusal('SEQUENCE_BELOW_FLOOR')).toThrow('its request is valid');
});

test("a refusal's outcome matches its code", () => {
  checkRefusal('UNCERTAIN', 'unknown');
  checkRefusal('OVERLOADED', 'not-applied');
  expect(() => checkRefusal('UNCERTAIN', 'not-applied')).toThrow('has the outcome not-applied');
});

test('only a stale read may get a stale reply', () => {
  checkFresh(FLAG.TYPED, 0);
  checkFresh(FLAG.TYPED | FLAG.STALE, 7);
  expect(() => checkFresh(FLAG.TYPED, 7)).toThrow('linearizable read is 7 ms old');
});

test('a read shows nothing that its connection writes after it', () => {
  const view = (text: string, command: number) => ({
    ...newRequestView(),
    ...{ command, key: asciiBytes('k'), value: asciiBytes(text) },
  });
  const read = view('', REQUEST.GET);
  const look = (later: object): void =>
    checkNoLaterWrite(asciiBytes('new'), read, [
      { view: view('new', REQUEST.PUT), ...FIRST, ...later },
    ]);
  expect(() => look({})).toThrow('wrote after it');
  look({ view: view('newer', REQUEST.PUT) });
  // Its first attempt was sent before the read.
  look({ tries: 1 });
  look({ retry: 'lost' });
});
