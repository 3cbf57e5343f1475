/**
 * Golden transcripts: a log told entry by entry, and a snapshot byte by byte.
 *
 * `vitest run src/core/apply/story.test.ts -u` rewrites testdata/; read the difference. A change of
 * story.txt is a change of what replicas answer; a change of snapshot.txt is a change of a format
 * that exists on disks.
 */

import { expect, test } from 'vitest';
import { toHex } from '../../base/bytes.ts';
import { contentDigest } from '../engine/totals.ts';
import { encodeChanges } from '../settings.ts';
import { OPERATION, STATUS } from '../types.ts';
import {
  bytesOf,
  type Command,
  digits,
  dump,
  keyed,
  put,
  putUntil,
  Replica,
} from './testing/fixture.ts';
import { swap } from './testing/plan.ts';

const nameOf = (table: Readonly<Record<string, number>>, value: number): string =>
  Object.entries(table).find(([, known]) => known === value)![0];

const SESSION = 4;
const inSession = (sequence: number, lowestUnacknowledged: number): Partial<Command> => ({
  session: SESSION,
  sequence,
  lowestUnacknowledged,
});

const LOG: readonly { readonly stamp: number; readonly commands: readonly Command[] }[] = [
  { stamp: 1000, commands: [put('a', 'one'), put('b', '2'), put('c', '')] },
  { stamp: 1000, commands: [{ operation: OPERATION.OPEN_SESSION }] },
  {
    stamp: 1100,
    commands: [
      keyed(OPERATION.INCREMENT, 'b', { value: digits(40), ...inSession(0, 0) }),
      keyed(OPERATION.INCREMENT, 'b', { value: digits(40), ...inSession(0, 0) }),
      keyed(OPERATION.APPEND, 'a', { value: bytesOf(' two'), ...inSession(1, 0) }),
    ],
  },
  {
    stamp: 1200,
    commands: [
      keyed(OPERATION.COMPARE_AND_SWAP, 'a', { value: swap('one', 'x') }),
      keyed(OPERATION.COMPARE_AND_SWAP, 'a', { value: swap('one two', 'three') }),
      keyed(OPERATION.COMPARE_AND_SWAP, 'c', { value: swap(null, 'w') }),
      keyed(OPERATION.DELETE, 'c', inSession(2, 1)),
      keyed(OPERATION.INCREMENT, 'a', { value: digits(1), ...inSession(0, 1) }),
    ],
  },
  { stamp: 1300, commands: [putUntil('a', 'early', 9000), put('d', 'v', { flags: 64 })] },
];

const TO_LEVEL_THREE = encodeChanges([{ name: 'featureLevel', value: 3 }]);

const LOG_OF_LEVEL_THREE: typeof LOG = [
  { stamp: 1400, commands: [{ operation: OPERATION.SETTINGS, value: TO_LEVEL_THREE }] },
  { stamp: 1400, commands: [putUntil('a', 'three', 9000), putUntil('b', '42', 1500)] },
  { stamp: 1500, commands: [keyed(OPERATION.INCREMENT, 'b', { value: digits(1) })] },
  { stamp: 1501, commands: [keyed(OPERATION.DELETE, 'b')] },
];

function tell(replica: Replica, log: typeof LOG): string {
  let story = '';
  for (const { stamp, commands } of log) {
    const rows = replica.run(commands, stamp);
    const { appliedIndex, chainHigh, chainLow, table, revision } = replica.state;
    story += `entry ${appliedIndex} at ${stamp}\n----\n`;
    rows.forEach((row, at) => {
      const { operation, key, session, sequence } = commands[at]!;
      const within = session === undefined ? '' : ` in ${session}/${sequence}`;
      const name = nameOf(OPERATION, operation);
      const of = key === undefined ? '' : ` ${String.fromCharCode(...key)}`;
      const text = operation === OPERATION.TRANSACTION ? toHex(bytesOf(row.value)) : row.value;
      const value = text === '' ? '' : ` "${text}"`;
      story += `${name}${of}${within} → ${nameOf(STATUS, row.status)} @${row.revision}${value}\n`;
    });
    const chain = [chainHigh, chainLow].map((word) => word.toString(16).padStart(8, '0')).join('');
    story += `keys ${table.keys} bytes ${table.logicalBytes} revision ${revision} chain ${chain}\n\n`;
  }
  return `${story}${dump(replica.state).join('\n')}\n`;
}

/** What was written before there were other levels is applied by the same rules for ever. */
const ofLevelOne = (): Replica => Replica.formed({ featureLevel: 1 });

test('a log is answered as it always was', async () => {
  await expect(tell(ofLevelOne(), [...LOG, ...LOG_OF_LEVEL_THREE])).toMatchFileSnapshot(
    'testdata/story.txt',
  );
});

test('the head of a snapshot has a session time from feature level 2 on', () => {
  const replica = Replica.formed({ sessionIdleMs: 40, featureLevel: 2 });
  replica.run([], 1000);
  const bytes = replica.snapshot();
  // Block header, head, settings; then the session time, and the configuration's first words.
  expect(toHex(bytes.subarray(32 + 80 + 64, 32 + 80 + 64 + 16))).toBe(
    '0a000000000000000100000000000000',
  );
});

test('a snapshot has the bytes it always had, at levels 1 and 3', async () => {
  const replica = ofLevelOne();
  const dumps = [LOG, LOG_OF_LEVEL_THREE].map((log) => {
    tell(replica, log);
    return hexDump(replica);
  });
  await expect(dumps.join('\n')).toMatchFileSnapshot('testdata/snapshot.txt');
});

function hexDump(replica: Replica): string {
  const lines = (toHex(replica.snapshot()).match(/.{1,32}/g) ?? []).map(
    (line, at) => `${(at * 16).toString(16).padStart(4, '0')}  ${line}`,
  );
  const { high, low } = contentDigest(replica.state);
  const digest = `digest ${high.toString(16).padStart(8, '0')} ${low.toString(16).padStart(8, '0')}`;
  return `${[...lines, digest].join('\n')}\n`;
}
