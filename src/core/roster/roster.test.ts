import { expect, test } from 'vitest';
import { applyChange, readChange, wordsOf } from './change.ts';
import { decodeText, encodeText, readJoin, readRevised } from './codec.ts';
import {
  isLoopbackAddress,
  readAddress,
  readRecord,
  TOMBSTONES_MAX,
  writeRecord,
} from './record.ts';

const STORE = 'ab'.repeat(16);
const FIRST = '1 voter a:1 0 0\n2 voter b:1/2 0 0';

/** The commands run at the revisions 7, 8 and so on. Returns the record or the first error. */
function after(...commands: string[]): string {
  let record = readRecord(FIRST)!;
  for (const [at, command] of commands.entries()) {
    const change = readChange(`MEMBER ${command}`.split(' '));
    const next = typeof change === 'string' ? change : applyChange(record, change, 7 + at);
    if (typeof next === 'string') return next;
    expect(readChange(wordsOf(change as never))).toEqual(change);
    expect(readRecord(writeRecord(next))).toEqual(next);
    record = next;
  }
  return writeRecord(record);
}

test.each<[string[], string]>([
  [['add 10 [::1]:1 learner 3 c:1'], `${FIRST}\n3 voter c:1 7 7\n10 learner [::1]:1 7 7`],
  [['ADD 3 c:1', 'ADD 3 c:1'], `${FIRST}\n3 voter c:1 7 7`],
  [['MOVE 1 z:1', 'MOVE 1 z:1'], '1 voter z:1 0 7\n2 voter b:1/2 0 0'],
  [['REMOVE 1', `FORGET 1 ${STORE}`, 'REMOVE 1'], `2 voter b:1/2 0 0\n1 removed a:1 ${STORE}`],
  [['REMOVE 1', 'ADD 1 a:1', 'FORGET 1'], '1 voter a:1 8 0\n2 voter b:1/2 0 0'],
  [['REMOVE 1', 'FORGET 1', 'ADD 1 z:1'], '1 voter z:1 9 9\n2 voter b:1/2 0 0\n1 removed a:1 -'],
  [['REMOVE 1 2'], 'no voter would be left'],
  [['REMOVE 1', 'ADD 2 b:1/2 LEARNER'], 'no voter would be left'],
  [['REMOVE 3'], 'node 3 is not a member'],
  [['MOVE 3 c:1'], 'node 3 is not a member'],
  [['ADD 1 z:1'], 'node 1 is a member at a:1; move it'],
  [['ADD 3 b:1'], 'node 2 has the address b:1/2'],
  [['ADD 3 c:1 3 d:1'], 'node 3 is named twice'],
  [['ADD 65536 c:1'], 'an id is a number from 1 to 65535'],
  [['MOVE 1 z:1 x'], 'syntax error'],
])('%j', (commands, outcome) => expect(after(...commands)).toBe(outcome));

test('members and tombstones are bounded', () => {
  const adds = Array.from({ length: 63 }, (_, at) => `ADD ${at + 3} h${at}:1`);
  expect(after(...adds)).toBe('a cluster has at most 64 members');
  const round = ['ADD 3 c:1', 'REMOVE 3', 'FORGET 3'];
  const record = after(...Array.from({ length: TOMBSTONES_MAX + 2 }, () => round).flat());
  expect(readRecord(record)!.removed).toHaveLength(TOMBSTONES_MAX);
});

test.each(['a', 'a:0', 'a:63536', 'a:1/65536', '0.0.0.0:1', '[::]:1', '::1:1', 'a b:1', 'u@a:1'])(
  '%s is no address',
  (text) => expect(readAddress(text)).toBeNull(),
);

test('loopback is known in the forms of flags and of sockets', () => {
  const local = ['127.0.0.1:1/2', 'localhost:1', '[::1]:1', '::1:1', '::ffff:127.0.0.9:1'];
  expect(local.filter(isLoopbackAddress)).toEqual(local);
  expect(['10.0.0.1:1', '127.0.0.1.example:1', '::1:2:1', ''].some(isLoopbackAddress)).toBe(false);
});

test('damaged records and messages are refused', () => {
  const records = ['', '1 learner a:1 0 0', '2 voter a:1 0 0\n1 voter b:1 0 0', `${FIRST}\n`];
  expect(records.map(readRecord)).toEqual(records.map(() => null));
  expect([readRevised(FIRST), readJoin(`3 ${STORE} leader c:1`)]).toEqual([null, null]);
  expect(decodeText(encodeText('text'))).toBe('text');
  expect(decodeText(encodeText('text').subarray(0, 7))).toBe('');
});
