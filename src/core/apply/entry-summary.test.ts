import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { asciiBytes, decodeUtf8 } from '../../base/text.ts';
import type { GroupId, LogIndex, Term } from '../../base/units.ts';
import { encodeCommand, encodeSwap } from '../command.ts';
import { encodeCommandList } from '../commands/payload.ts';
import { ENTRY_KIND, encodeEntry } from '../entry.ts';
import { encodeEtcdCommand } from '../etcd/command.ts';
import { KIND } from '../etcd/requests.ts';
import { TX } from '../transaction.ts';
import { OPERATION } from '../types.ts';
import { commandsOf, describeEntry, requestsOf } from './entry-summary.ts';

function entryOf(...requests: Uint8Array[]): Uint8Array {
  const position = { group: 0 as GroupId, term: 1 as Term, index: 2 as LogIndex, stamp: 3 };
  const head = { ...position, kind: ENTRY_KIND.COMMANDS, count: requests.length };
  return encodeEntry(head, Uint8Array.from(requests.flatMap((it) => [...it])));
}

const words = (...lines: string[]): Uint8Array =>
  encodeCommand({
    operation: OPERATION.COMMANDS,
    value: encodeCommandList(lines.map((line) => ({ words: line.split(' ') }))),
  });

/** Keys stand in brackets. */
const linesOf = (entry: Uint8Array): string[] =>
  [...requestsOf(entry)]
    .flatMap((request) => [...commandsOf(entry, request, 10)])
    .map(({ name, words }) => {
      const texts = words.map(({ isKey, bytes }) =>
        decodeUtf8(bytes).replace(/.*/, isKey ? '[$&]' : '$&'),
      );
      return [name, ...texts].join(' ');
    });

const [key, value] = [asciiBytes('k'), asciiBytes('v')];
const PUT = encodeCommand({ operation: OPERATION.PUT, key, value });
const RENAME = [
  TX.RENAME,
  ...new Uint8Array(19),
  0,
  0,
  0,
  1,
  ...key,
  0,
  0,
  0,
  1,
  ...value,
  0,
  0,
  0,
  0,
];
const MIXED = entryOf(
  PUT,
  words('mset a 1 b 2', 'eval source 1 k argument'),
  PUT,
  encodeCommand({ operation: OPERATION.COMPARE_AND_SWAP, key, value: encodeSwap(key, value) }),
  encodeCommand({
    operation: OPERATION.TRANSACTION,
    value: Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 1, ...RENAME),
  }),
  encodeEtcdCommand(KIND.TXN, Uint8Array.of(18, 8, 18, 6, 10, 1, ...key, 18, 1, ...value)),
);

test('a description has the names of the commands of an entry, or of one request', () => {
  const all = 'PUT x2, MSET, EVAL, COMPARE_AND_SWAP, RENAME, ETCD TXN, ETCD PUT';
  expect(describeEntry(MIXED)).toBe(all);
  expect(describeEntry(MIXED, 1)).toBe('MSET, EVAL');
  expect(describeEntry(MIXED, 6)).toBe(all);
  expect(describeEntry(entryOf())).toBe('no command');
});

test('the renewal of a session does not look like a deletion', () => {
  const renewal = { operation: OPERATION.DELETE, session: 7, sequence: Number.MAX_SAFE_INTEGER };
  expect(linesOf(entryOf(encodeCommand(renewal)))).toEqual(['RENEW_SESSION']);
});

test('a description stays short', () => {
  const names = 'get del incr decr ttl pttl type llen scard hlen'.split(' ');
  expect(describeEntry(entryOf(words(...names.map((name) => `${name} k`))))).toMatch(
    /LLEN and 2 more$/,
  );
});

test('keys are told from values in every kind of request', () => {
  expect(linesOf(MIXED)).toEqual([
    'PUT [k] v',
    'MSET [a] 1 [b] 2',
    'EVAL source 1 [k] argument',
    'PUT [k] v',
    'COMPARE_AND_SWAP [k] k v',
    'RENAME [k] [v]',
    'ETCD TXN',
    'ETCD PUT [k] v',
  ]);
});

test('a command that may hold a secret has no words', () => {
  const entry = entryOf(
    words('acl setuser ann #hash', 'backup end 0 a hash', 'follow users hash', 'later hash'),
  );
  expect(linesOf(entry)).toEqual(['ACL SETUSER', 'BACKUP END', 'FOLLOW USERS', '(unknown)']);
});

test('damaged bytes give a line of ASCII, and never an exception', async () => {
  const edits = fc.array(fc.tuple(fc.nat(MIXED.length - 1), fc.nat(255)), { maxLength: 4 });
  const property = fc.property(edits, fc.nat(3 * MIXED.length), (changes, length) => {
    const entry = MIXED.slice(0, length);
    for (const [at, byte] of changes) entry[at] = byte;
    linesOf(entry);
    expect(describeEntry(entry)).toMatch(/^[ -~]{1,300}$/);
  });
  await fc.assert(property, { numRuns: 2000 });
});

test('the description of a huge entry stops after its first commands', () => {
  const entry = entryOf(words(...Array.from({ length: 5000 }, () => 'INCR k')));
  expect(describeEntry(entry)).toBe('INCR x4096 and more');
});
