/** Compares transactions and commands with the reference store. Some have a wrong byte. */

import { expect, test } from 'vitest';
import { REPLIES_AT } from '../../../../sim/check/reference/command-list.ts';
import { RIGHTS } from '../../../../sim/check/reference/scripts/family.ts';
import { ReferenceStore } from '../../../../sim/check/reference/store.ts';
import { structureOf } from '../../../../sim/check/reference/witness.ts';
import { ROWS } from '../../../../sim/check/reference/words/table.ts';
import {
  ALL_TEMPLATES,
  drawCall,
  encodeCall,
} from '../../../../sim/workloads/draws/random-calls.ts';
import { NO_SCRIPTS } from '../../../../sim/workloads/draws/random-scripts.ts';
import { drawTransaction } from '../../../../sim/workloads/draws/random-transactions.ts';
import { drawDatabase } from '../../../../sim/workloads/replies/checked-keys.ts';
import { STORE_SCRIPTS } from '../../../../sim/world/scripts.ts';
import { Streams } from '../../../../sim/world/streams.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { STORE_COMMANDS } from '../../apply/table.ts';
import {
  dump,
  GROUP,
  pageIn,
  Replica,
  rowsIn,
  SETTINGS,
  textOf,
} from '../../apply/testing/fixture.ts';
import { SINCE } from '../../capabilities.ts';
import { COMMAND_FLAG } from '../../command.ts';
import { COMMAND, hasFlag } from '../../commands/row.ts';
import { TX } from '../../transaction.ts';
import { encodeTransaction } from '../../transaction-objects.ts';
import { OPERATION, STATUS } from '../../types.ts';
import { logicalBytes, recordsDigest } from '../totals.ts';

const { NO_GROWTH, AFTER_POP, RECORDS_JOB } = COMMAND_FLAG;

const NO_SESSION = {
  flags: 0,
  key: '',
  database: 0,
  session: 0,
  sequence: 0,
  lowestUnacknowledged: 0,
};
const EXPIRED_PER_ENTRY = 1;

test.each([1_000, 6_000, SETTINGS.quotaBytes])('under a quota of %d bytes', (quotaBytes) => {
  const stream = new Streams(`${quotaBytes}`).stream('transactions');
  const settings = { ...SETTINGS, quotaBytes };
  const replica = Replica.formed(settings, { expiredPerEntryMax: EXPIRED_PER_ENTRY });
  const reference = new ReferenceStore(settings, GROUP, EXPIRED_PER_ENTRY);
  const revisions = new Map<string, number>();
  const statuses = new Set<number>();
  let cursor = 0n;
  for (let n = 0; n < 2_000; n++) {
    const stamp = reference.time + stream.pick([0, 0, 1, 10, 300]);
    const isWrite = stream.permille(800);
    const setting = { prefix: '{k}', wall: stamp, revisions, cursor, mayFlush: 'all' } as const;
    const { commands, conditions } = drawTransaction(
      stream,
      { ...setting, mayRequire: true },
      isWrite,
    );
    const value = encodeTransaction(commands, conditions);
    const database = drawDatabase(stream);
    const isChanged = stream.permille(200);
    if (isChanged) value[stream.below(value.length)] = stream.pick([0, 1, 2, 5, 17, 32, 255]);
    if (isWrite) reference.beginEntry({ term: 1, stamp });
    const expected = isWrite
      ? reference.apply({
          ...NO_SESSION,
          operation: OPERATION.TRANSACTION,
          database,
          value: textOf(value),
        })
      : reference.read(textOf(value), { database });
    const actual = isWrite
      ? replica.one({ operation: OPERATION.TRANSACTION, database, value }, stamp)
      : replica.read([{ operation: OPERATION.READ, database, value }])[0]!;
    expect(actual).toEqual(expected);
    expect(logicalBytes(replica.state)).toBe(reference.keys.logicalBytes);
    statuses.add(actual.status);
    if (actual.status !== STATUS.VALUE || isChanged) continue;
    for (const [position, row] of rowsIn(actual).entries()) {
      const { operation, key } = commands[position]!;
      if (key !== undefined) revisions.set(textOf(key), row.revision);
      if (operation === TX.SCAN && row.status === STATUS.VALUE) cursor = pageIn(row).next;
      statuses.add(row.status);
    }
  }
  checkWholeStore(replica.state);
  expect(dump(replica.restored({ expiredPerEntryMax: 1 }).state)).toEqual(dump(replica.state));
  const { MALFORMED, SKIPPED, NOT_A_FLOAT, OUT_OF_RANGE, VALUE_TOO_LARGE } = STATUS;
  expect([...statuses]).toEqual(
    expect.arrayContaining([MALFORMED, SKIPPED, NOT_A_FLOAT, OUT_OF_RANGE, VALUE_TOO_LARGE]),
  );
  expect(statuses.has(STATUS.QUOTA_EXCEEDED)).toBe(quotaBytes < SETTINGS.quotaBytes);
});

test.each([1_500, SETTINGS.quotaBytes])('commands under a quota of %d bytes', (quotaBytes) => {
  const stream = new Streams(`${quotaBytes}`).stream('commands');
  const settings = { ...SETTINGS, quotaBytes };
  const replica = Replica.formed(settings, { expiredPerEntryMax: EXPIRED_PER_ENTRY });
  const reference = new ReferenceStore(settings, GROUP, EXPIRED_PER_ENTRY);
  const statuses = new Set<number>();
  for (let n = 0; n < 1_500; n++) {
    const wall = reference.time + stream.pick([0, 0, 1, 10, 100]);
    const isWrite = stream.permille(800);
    const setting = {
      prefix: '{k}',
      wall,
      revisions: new Map(),
      mayFlush: true,
      isOneGroup: true,
      scripts: NO_SCRIPTS,
    };
    const value = encodeCall(drawCall(stream, setting, isWrite));
    if (stream.permille(100)) value[stream.below(value.length)] = stream.pick([0, 1, 2, 16, 255]);
    const text = textOf(value);
    if (isWrite) reference.beginEntry({ term: 1, stamp: wall });
    const expected = isWrite
      ? reference.apply({ ...NO_SESSION, operation: OPERATION.COMMANDS, value: text })
      : reference.readCommands(text);
    if (isWrite) reference.endEntry();
    const actual = isWrite
      ? replica.one({ operation: OPERATION.COMMANDS, value }, wall)
      : replica.read([{ operation: OPERATION.READ_COMMANDS, value }])[0]!;
    // The reference counts no hits and misses.
    const from = !isWrite && actual.status === STATUS.VALUE ? REPLIES_AT - 4 : 0;
    const compared = { ...expected, value: expected.value!.slice(from) };
    expect({ ...actual, value: actual.value.slice(from) }, JSON.stringify(text)).toEqual(compared);
    expect(logicalBytes(replica.state)).toBe(reference.keys.logicalBytes);
    statuses.add(actual.status);
  }
  checkWholeStore(replica.state);
  expect(dump(replica.restored({ expiredPerEntryMax: 1 }).state)).toEqual(dump(replica.state));
  expect([...statuses]).toEqual(
    expect.arrayContaining([STATUS.MALFORMED, STATUS.CONDITION_FAILED]),
  );
  expect(statuses.has(STATUS.QUOTA_EXCEEDED)).toBe(quotaBytes < SETTINGS.quotaBytes);
});

test.each([
  { quotaBytes: 6_000, groupCount: 1 },
  { quotaBytes: SETTINGS.quotaBytes, groupCount: GROUP + 1 },
])('scripts with %j, under any rights', (own) => {
  const stream = new Streams(`${own.quotaBytes}`).stream('scripts');
  const settings = { ...SETTINGS, ...own, scriptBudget: 100_000 };
  const scripts = STORE_SCRIPTS;
  const replica = Replica.formed(settings, { expiredPerEntryMax: EXPIRED_PER_ENTRY, scripts });
  const reference = new ReferenceStore(settings, GROUP, EXPIRED_PER_ENTRY);
  const isOneGroup = own.groupCount === 1;
  const prefix = [...'kabcdefgh']
    .map((it) => `{${it}}`)
    .find((it) => reference.owns?.(it) ?? true)!;
  const statuses = new Set<number>();
  const sent = new Set<string>();
  for (let n = 0; n < 1_000; n++) {
    const wall = reference.time + stream.pick([0, 0, 1, 10, 100]);
    const isWrite = stream.permille(800);
    const setting = { prefix, wall, revisions: new Map(), mayFlush: true, isOneGroup };
    const drawn = drawCall(
      stream,
      { ...setting, scripts: { permille: 700, hasRunaways: true } },
      isWrite,
    );
    const value = encodeCall(drawn, stream.pick(['', '', '', ...RIGHTS.keys()]));
    const text = textOf(value);
    const afterPop =
      value.length % 3 === 0 && reference.settings.featureLevel >= SINCE.marginAfterPop;
    const isRecord =
      value.length % 7 === 0 && reference.settings.featureLevel >= SINCE.popsNeedRoom;
    const flags =
      (stream.permille(100) ? NO_GROWTH : 0) |
      (afterPop ? AFTER_POP : 0) |
      (isRecord ? RECORDS_JOB : 0);
    const write = { operation: OPERATION.COMMANDS, flags };
    if (isWrite) reference.beginEntry({ term: 1, stamp: wall });
    const expected = isWrite
      ? reference.apply({ ...NO_SESSION, ...write, value: text })
      : reference.readCommands(text);
    if (isWrite) reference.endEntry();
    const actual = isWrite
      ? replica.one({ ...write, value }, wall)
      : replica.read([{ operation: OPERATION.READ_COMMANDS, value }])[0]!;
    const from = !isWrite && actual.status === STATUS.VALUE ? REPLIES_AT - 4 : 0;
    const compared = { ...expected, value: expected.value!.slice(from) };
    expect({ ...actual, value: actual.value.slice(from) }, JSON.stringify(text)).toEqual(compared);
    const { digest } = structureOf(replica.state, reference.keys);
    const { low, high } = recordsDigest(replica.state);
    expect({ low: (low - digest.low) >>> 0, high: (high - digest.high) >>> 0 }).toEqual({
      ...reference.keys.digest,
    });
    statuses.add(actual.status);
    for (const { words } of drawn.commands) sent.add(words[0]!).add(`${words[0]} ${words[1]}`);
  }
  checkWholeStore(replica.state);
  expect([...statuses]).toEqual(
    expect.arrayContaining([STATUS.SCRIPT_WORK_LIMIT, STATUS.DISK_FULL]),
  );
  expect(statuses.has(STATUS.QUOTA_EXCEEDED)).toBe(isOneGroup);
  const all = [
    ...['EVAL', 'EVALSHA', 'EVAL_RO', 'EVALSHA_RO', 'SCRIPT LOAD', 'SCRIPT EXISTS', 'SCRIPT FLUSH'],
    ...['FCALL', 'FCALL_RO', 'FUNCTION LIST', 'FUNCTION DUMP'],
    ...(isOneGroup ? ['FUNCTION LOAD', 'FUNCTION DELETE', 'FUNCTION RESTORE'] : []),
  ];
  expect([...sent]).toEqual(expect.arrayContaining(all));
});

test('the reference knows every command on keys, and the workload sends it', () => {
  // The commands of search indexes have a workload of their own (search-indexes.ts).
  const onKeys = STORE_COMMANDS.filter(
    (row) => !hasFlag(row, COMMAND.ADMIN) && row.group !== 'search',
  );
  const names = onKeys.map(({ name }) => name.toUpperCase().replace('|', ' '));
  const known = [...ROWS.keys()].filter(
    (name) =>
      !/^(ACL|AUDIT|CERTIFICATE|ETCDAUTH|MEMBER|GROUPS|BACKUP|FOLLOW|NOTIFICATIONS|EVICTION|SETTINGS|INDEX|REDELIVER|PIECES) |^FUNCTION (OFFER|ADOPT)|^FT\./.test(
        name,
      ),
  );
  expect(known.sort()).toEqual(names.sort());
  const freeing = onKeys.filter((row) => hasFlag(row, COMMAND.FREES)).length;
  expect(known.filter((name) => ROWS.get(name)!.access === 'free')).toHaveLength(freeing);
  const isSent = (name: string) =>
    /^(EVAL|SCRIPT|FCALL|FUNCTION)/.test(name) ||
    ALL_TEMPLATES.some((it) => `${it} `.startsWith(`${name} `));
  expect(names.filter((name) => !isSent(name))).toEqual(['RANDOMKEY']);
});
