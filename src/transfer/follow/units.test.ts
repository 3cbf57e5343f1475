import { expect, test } from 'vitest';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { encodeCommands } from '../../core/protocol/resp/client.ts';
import { wordsOf } from '../replayed/stream-words.ts';
import { ModuleCommand, UnitReader } from './units.ts';

const START = { source: 's', history: 'h', offset: 100, database: 3 };

const streamOf = (...lines: string[]): string =>
  latin1(encodeCommands(lines.map((line) => line.split(' '))));

/** Each unit that changes something, as its end and its commands with their databases. */
function unitsOf(...pieces: string[]): string[] {
  const reader = new UnitReader(START);
  const texts: string[] = [];
  for (const piece of pieces) {
    for (const { changes, mark } of reader.units(latin1Bytes(piece))) {
      const lines = changes.map((it) => `${it.database} ${wordsOf(it.args).map(latin1).join(' ')}`);
      if (lines.length > 0) texts.push(`${mark.offset}: ${lines.join(', ')}`);
    }
  }
  return texts;
}

test('a stream gives the same units wherever it is cut', () => {
  const first = streamOf('SET a \r\n');
  const stream = `${first}#TS:1\r\n${streamOf('PING', 'MULTI', 'INCR n', 'SELECT 5', 'PUBLISH c m', 'DEL a b', 'EXEC')}`;
  const wanted = [
    `${100 + first.length}: 3 SET a \r\n`,
    `${100 + stream.length}: 3 INCR n, 5 DEL a b`,
  ];
  for (let cut = 0; cut <= stream.length; cut++) {
    expect(unitsOf(stream.slice(0, cut), stream.slice(cut))).toEqual(wanted);
  }
  expect(unitsOf(...stream)).toEqual(wanted);
});

test('a message over 8 MiB is passed over, and counts in the offsets', () => {
  const large = 'x'.repeat(8 * 1024 * 1024 + 1);
  const first = streamOf(`PUBLISH c ${large}`, 'SET a 1');
  const stream = first + streamOf('MULTI', 'INCR n', `spublish ${large} m`, 'EXEC');
  const wanted = [`${100 + first.length}: 3 SET a 1`, `${100 + stream.length}: 3 INCR n`];
  expect(unitsOf(stream)).toEqual(wanted);
  const bytewise = stream.split(/(x{100}x*)/).flatMap((it, at) => (at % 2 === 0 ? [...it] : [it]));
  expect(unitsOf(...bytewise)).toEqual(wanted);
  const reader = new UnitReader(START);
  expect([...reader.units(latin1Bytes(stream.slice(0, 1000)))]).toEqual([]);
  expect(reader.mark).toEqual(START);
});

test("a command on one of Redis' Bloom filters ends the stream", () => {
  expect(() => unitsOf(streamOf('BF.ADD seen x'))).toThrow(/^BF.ADD seen is for a Bloom filter/);
});

test('the mark stays before a transaction that has not ended', () => {
  const reader = new UnitReader(START);
  expect([...reader.units(latin1Bytes(streamOf('MULTI', 'SELECT 1', 'INCR n')))]).toEqual([]);
  expect(reader.mark).toEqual(START);
});

test.each([
  ['SET k v IFEQ old PXAT 5', 'SET k v PXAT 5'],
  ['SET IFEQ IFEQ PXAT 5', 'SET IFEQ IFEQ PXAT 5'],
  ['XADD x NOMKSTREAM MAXLEN = 3 LIMIT 9 1-1 f v', 'XADD x NOMKSTREAM MAXLEN = 3 1-1 f v'],
  ['XADD x MAXLEN 3 1-1 LIMIT 9', 'XADD x MAXLEN 3 1-1 LIMIT 9'],
  ['XTRIM x MINID = 7-0 LIMIT 9', 'XTRIM x MINID = 7-0'],
  ['XTRIM x LIMIT 1 MAXLEN = 7 LIMIT 9', 'XTRIM x MAXLEN = 7'],
  ['HPEXPIREAT h 5 FIELDS 2 NX FIELDS GT', 'HPEXPIREAT h 5 GT FIELDS 2 NX FIELDS'],
  ['HPEXPIREAT h 5 FIELDS 1 NX', 'HPEXPIREAT h 5 FIELDS 1 NX'],
  ['HSETEX h FXX FIELDS 1 EX 1 PXAT 5', 'HSETEX h FXX PXAT 5 FIELDS 1 EX 1'],
  ['HSETEX h EX 1 PXAT 5 FIELDS 1 EX 1', 'HSETEX h PXAT 5 FIELDS 1 EX 1'],
  ['MSETEX 1 EX 1 EX 2 NX PXAT 5', 'MSETEX 1 EX 1 NX PXAT 5'],
  ['HPERSIST h any 1 f', 'HPERSIST h FIELDS 1 f'],
])('%s is replayed as %s', (line, wanted) => {
  expect(unitsOf(streamOf(line))[0]!.split(': 3 ')[1]).toBe(wanted);
});

test.each([
  [streamOf('TS.ADD k 1 1'), /cannot carry out the command TS.ADD k/],
  [streamOf('FOLLOW END 0 a'), /cannot carry out the command FOLLOW END/],
  [streamOf('TRIMSLOTS RANGES 1 5 5'), /TRIMSLOTS RANGES has moved or emptied slots/],
  [streamOf('MULTI', 'cluster syncslots finish'), /has moved or emptied slots/],
  [streamOf('SELECT 16', 'DEL k'), /DEL k is in database 16/],
  [streamOf('EXEC', 'MULTI', 'MULTI'), /MULTI is out of place/],
  ['*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$536870913\r\n', /SET k has a value over 512MiB/],
  ['*1\r\n$4\r\nPINGxx', /no command in Redis' protocol/],
  ['*1\r\n$-1\r\n', /no command in Redis' protocol/],
])('it stops at %j', (stream, message) => {
  expect(() => unitsOf(stream)).toThrow(message);
});

test.each(['BF.ADD f x', 'cf.add f x', 'TS.ADD t 1 1', 'VREM v e', 'FT.SUGADD k a 1'])(
  '%s is a fault, unless the reader skips the data of modules',
  (line) => {
    const stream = streamOf(line, 'MULTI', line, 'INCR n', 'EXEC');
    expect(() => unitsOf(stream)).toThrow(ModuleCommand);
    const skipped: string[] = [];
    const reader = new UnitReader(START, (args) => skipped.push(args.text(0)));
    const counts = Array.from(reader.units(latin1Bytes(stream)), (it) => it.changes.length);
    expect([counts, skipped.length]).toEqual([[0, 1], 2]);
  },
);

test.each(['JSON.NEW j', 'NEWSET k v'])('the unknown command %s is never skipped', (line) => {
  const reader = new UnitReader(START, () => {});
  expect(() => [...reader.units(latin1Bytes(streamOf(line)))]).toThrow('cannot carry out');
});
