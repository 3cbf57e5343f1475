import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { framed, partsOf, payloadOf } from '../../../sim/check/reference/payloads.ts';
import { SAMPLES } from '../../../sim/workloads/draws/calls/samples.ts';
import { fromHex, toHex } from '../../base/bytes.ts';
import { complete } from '../budget/job.ts';
import { UNMETERED } from '../budget/meter.ts';
import { refusalIn } from '../budget/refusal.ts';
import { latin1, latin1Bytes } from '../commands/arguments.ts';
import { Crc64 } from './crc64.ts';
import { PIECE_BYTES, VERSION } from './format.ts';
import { RdbInput } from './input.ts';
import { compress, expand } from './lzf.ts';
import { bytesOf, Listpack, listpackItems } from './packed.ts';
import type { Part } from './parts.ts';
import { readerOf } from './values.ts';

const idText = (id: bigint): string => `${id >> 64n}-${BigInt.asUintN(64, id)}`;

/** It leaves out the times at which a sample was made. */
function textOf(part: Part): string {
  switch (part.kind) {
    case 'element':
      return latin1(part.value);
    case 'scored':
      return `${latin1(part.member)}=${part.score}`;
    case 'field':
      return `${latin1(part.name)}=${latin1(part.value)}@${part.expiresAtMs ?? 'never'}`;
    case 'entry':
      return [idText(part.id), ...part.words.map(latin1)].join(':');
    case 'counters':
      return `last:${idText(part.lastId)}:${idText(part.deletedId)}:${part.added}`;
    case 'group':
      return `group:${latin1(part.name)}:${idText(part.lastId)}:${part.entriesRead}`;
    case 'consumer':
      return `consumer:${latin1(part.name)}`;
    case 'pending':
      return `pending:${idText(part.id)}:${part.consumer && latin1(part.consumer)}:${part.deliveries}`;
    case 'produced':
      return `produced:${latin1(part.producer)}:${latin1(part.message)}`;
    case 'window':
      return `window:${part.seconds}:${part.size}:${part.added}:${part.duplicates}`;
    case 'gap':
      return 'gap';
  }
}

function shown(payload: Uint8Array, isBeforeRedis8 = false): string | null {
  const read = partsOf(payload, isBeforeRedis8);
  if (read === null || typeof read === 'string') return read;
  return [read.type, ...read.parts.map(textOf)].join(' ');
}

const withBody = (hex: string, version: number = VERSION.COMMON): Uint8Array =>
  framed(version, (output) => output.bytes(fromHex(hex.replaceAll(' ', ''))));

const LIST =
  'list a 0 12 13 -1 127 128 -4096 4096 -32768 32768 8388608 -2147483648 2147483648 ' +
  `-9223372036854775808 007 ${'x'.repeat(70)}`;
const ZSET = 'zset a=-Infinity b=0.1 7=3 c=1e+300';
const HASH = 'hash f=v@never 1=2@never';
const TIMES = 'hash f=v@4000000000000 g=w@4000000000007 1=2@never';
const ENTRIES = 'stream 1-1:f:v 2-0:g:5:h:6 3-0:f:x';
const OWNERS = 'consumer:c pending:1-1:c:1 consumer:d pending:2-0:d:7';

const sorted = (text: string | null) => text?.split(' ').sort();

describe('what real servers have written', () => {
  test.each([
    ['integer', 'string -300'],
    ['compressed', `string ${'ab'.repeat(50)}`],
    ['ziplists', LIST],
    ['listpacks', LIST],
    ['intset', 'set -70000 1 5'],
    ['set-listpack', 'set a 1'],
    ['zset-ziplist', ZSET],
    ['zset-listpack', ZSET],
    ['hash-ziplist', HASH],
    ['hash-listpack', HASH],
    ['redis-times-listpack', TIMES],
    ['stream-1', `${ENTRIES} last:3-0:0-0:3 group:g:2-0:-1 ${OWNERS}`],
    ['stream-3', `${ENTRIES} last:3-0:1-2:4 group:g:2-0:-1 ${OWNERS}`],
  ] as const)('is read in order: %s', (name, text) => {
    expect(shown(SAMPLES[name])).toBe(text);
  });

  test.each([
    ['set', 'set a 1'],
    ['zset', ZSET],
    ['hash', HASH],
    ['redis-times', TIMES],
    ['valkey-times', TIMES],
  ] as const)('is read from a table: %s', (name, text) => {
    expect(sorted(shown(SAMPLES[name]))).toEqual(sorted(text));
  });

  test('an entry that XNACK has released has no consumer, or below level 6 one without a name', () => {
    expect(shown(SAMPLES['stream-5'])).toMatch(
      / pending:2-0:d:7 pending:1-1:null:1 produced:\S+ window:\S+$/,
    );
    expect(shown(SAMPLES['stream-5'], true)).toMatch(/ pending:2-0:d:7 consumer: pending:1-1::1$/);
  });

  test('is read alike from chunks of one byte, with a pause wherever there can be one', () => {
    for (const payload of Object.values(SAMPLES)) {
      const input = new RdbInput({ spend() {}, isDue: true }, 1024);
      const { type, read } = readerOf(payload[0]!, payload.at(-10)!)!;
      const texts: string[] = [type];
      const job = read(input, (part) => void texts.push(textOf(part)));
      for (let at = 1; job.next().done !== true;) {
        if (input.isStarved) input.feed(payload.subarray(at, ++at));
      }
      expect([texts.join(' '), input.offset]).toEqual([shown(payload), payload.length - 11]);
    }
  });

  test('is damaged if it is cut anywhere', () => {
    for (const payload of Object.values(SAMPLES)) {
      for (let end = 1; end < payload.length - 10; end++) {
        const cut = withBody(toHex(payload.subarray(0, end)), payload.at(-10));
        expect(shown(cut)).toBe('it ends too early');
      }
    }
  });
});

test.each([
  ['a zipmap with unused bytes', '09 09 01 0166 0102 76 ffff ff', 'hash f=v@never'],
  ['a list of strings', '01 02 0161 c0ff', 'list a -1'],
  ['scores as text', '03 03 0161 03302e35 0162 fe 0163 ff', 'zset a=0.5 b=Infinity c=-Infinity'],
  ['a node with one large element', '12 01 01 0161', 'list a'],
  ['lengths in 32 and 64 bits', '01 8000000001 810000000000000001 61', 'list a'],
])('it reads %s', (_, hex, text) => {
  expect(shown(withBody(hex))).toBe(text);
});

test('only the first form of a stream may claim more entries than it has', () => {
  expect(shown(withBody('0f 00 02 0500 00'))).toBe('stream last:5-0:0-0:2');
  expect(shown(withBody('15 00 02 0500 0000 0000 02 00'))).toBe('a stream has a false count');
});

test('encoding 22 is read by the version, since Redis and Valkey differ in it', () => {
  expect(shown(withBody('16 01 05 0166 0176', 12))).toBe('hash f=v@5');
  expect(shown(withBody('16 01 0166 0176 0500000000000000', 80))).toBe('hash f=v@5');
  expect(shown(withBody('16 01 05 0166 0176', 11))).toBe('its encoding is unknown');
});

test.each([
  ['01 81ffffffffffffffff 0161', 'it ends too early'],
  ['00 80ffffffff 61', 'it ends too early'],
  ['00 82', 'a length has an unknown form'],
  ['00 c3 02 80ffffffff 0061', 'a compressed string has a false length'],
  ['00 c3 02 02 0061', 'a compressed string has a false length'],
  ['00 c3 04 04 0061 2001', 'a compressed string refers to bytes before its start'],
  ['03 01 0161 fd', 'a score is not a number'],
  ['05 01 0161 000000000000f87f', 'a score is not a number'],
  ['0b 0a 02000000 02000000 0100', 'an intset has a false length'],
  ['14 09 09000000 0200 0101 ff', 'a listpack has a false length'],
  ['14 09 09000000 0100 0102 ff', 'a listpack has a false length'],
  ['10 09 09000000 0100 0101 ff', 'a container ends in the middle of an element'],
  ['00 0161 00', 'bytes follow the value'],
])('it names the damage in %s', (hex, damage) => {
  expect(shown(withBody(hex))).toBe(damage);
});

test('a payload with any other bit, or of an unknown version, has a wrong frame', () => {
  const payload = SAMPLES.intset;
  for (let bit = 0; bit < 8 * payload.length; bit++) {
    expect(shown(payload.with(bit >>> 3, payload[bit >>> 3]! ^ (1 << (bit & 7))))).toBeNull();
  }
  for (const version of [15, 79, 81]) expect(shown(withBody('00 0161', version))).toBeNull();
});

test('a string beyond the limit leaves a gap, and what follows is still read', () => {
  const input = new RdbInput(UNMETERED, 2);
  input.feed(fromHex('0303616161c30404006120000162'));
  input.end();
  const texts: string[] = [];
  const job = readerOf(1, VERSION.COMMON)!.read(input, (part) => void texts.push(textOf(part)));
  expect([complete(refusalIn(job)), ...texts]).toEqual([null, 'gap', 'gap', 'b']);
});

test('the checksum has the check value of CRC-64/REDIS, however its input is divided', () => {
  for (let cut = 0; cut <= 9; cut++) {
    const crc = new Crc64();
    crc.add(latin1Bytes('123456789'), 0, cut);
    crc.add(latin1Bytes('123456789'), cut, 9);
    expect(toHex(crc.bytes.reverse())).toBe('e9c6d914c4b8d9ca');
  }
});

test('a short string has the same payload as in Redis', () => {
  expect(payloadOf({ type: 'string', value: latin1Bytes('-300') })).toEqual(SAMPLES.integer);
});

test('what is compressed expands to the same bytes', async () => {
  const run = fc.tuple(fc.uint8Array({ maxLength: 80 }), fc.constantFrom(1, 2, 9, 1000));
  const property = fc.property(fc.array(run, { maxLength: 8 }), (runs) => {
    const text = runs.map(([bytes, times]) => latin1(bytes).repeat(times)).join('');
    const packed = complete(compress(latin1Bytes(text), UNMETERED));
    return latin1(complete(expand(packed, text.length, UNMETERED))) === text;
  });
  await fc.assert(property, { seed: 1 });
});

test('a long string is compressed and expanded a piece at a time', () => {
  const meter = { spend() {}, isDue: true };
  const bytes = new Uint8Array(8 * PIECE_BYTES);
  const packed = complete(compress(bytes, meter));
  expect(packed.length).toBeLessThan(bytes.length / 80);
  expect([...compress(bytes, meter)].length).toBe(8);
  expect([...expand(packed, bytes.length, meter)].length).toBe(8);
});

test.each([true, false])('a listpack holds items at the bounds of each form (%s)', (isOld) => {
  const texts = [0, 63, 64, 125, 126, 4095, 4096, 16_377, 16_378, 16_379].map((n) => 'x'.repeat(n));
  const integers = [7n, 15n, 23n, 31n, 63n].flatMap((bits) => [2n ** bits - 1n, -(2n ** bits)]);
  const listpack = new Listpack(isOld);
  for (const text of texts) listpack.addText(latin1Bytes(text));
  for (const integer of integers) listpack.addInteger(integer);
  const items = [...listpackItems(listpack.finish())].map((item) => latin1(bytesOf(item)));
  expect(items).toEqual([...texts, ...integers.map(String)]);
});

test("an item of 16,383 bytes has one more byte in Redis 7.2, so a payload takes Valkey's version", () => {
  const ends = [true, false].map((isOld) => {
    const listpack = new Listpack(isOld);
    listpack.addText(new Uint8Array(16_378).fill(1));
    return toHex(listpack.finish().subarray(-4));
  });
  expect(ends).toEqual(['00ffffff', '017fffff']);
  const versions = [16_377, 16_378, 2_097_146].map((length) => {
    const entries = {
      count: 1,
      items: [{ id: 1n, words: [Uint8Array.of(1), new Uint8Array(length)] }],
    };
    const counters = { firstId: 1n, lastId: 1n, deletedId: 0n, added: 1n };
    const groups = { count: 0, items: [] };
    return payloadOf({ type: 'stream', entries, entryBytes: length, ...counters, groups }).at(-10);
  });
  expect(versions).toEqual([VERSION.COMMON, VERSION.VALKEY, VERSION.VALKEY]);
});
