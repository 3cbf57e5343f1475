/** Compares transactions with the reference store: valid ones, and ones with a wrong byte. */
import { expect, test } from 'vitest';
import { ReferenceStore } from '../../../../sim/check/reference/store.ts';
import { drawTransaction } from '../../../../sim/run/random-transactions.ts';
import { Streams } from '../../../../sim/world/streams.ts';
import { TX } from '../../transaction.ts';
import { encodeTransaction } from '../../transaction-objects.ts';
import { OPERATION, STATUS } from '../../types.ts';
import { checkWholeStore } from '../check.ts';
import { dump, GROUP, pageIn, Replica, rowsIn, SETTINGS, textOf } from '../fixture.ts';

const NO_SESSION = {
  flags: 0,
  key: '',
  deadline: 0,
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
  for (let n = 0; n < 3_000; n++) {
    const stamp = reference.time + stream.pick([0, 0, 1, 10, 300]);
    const isWrite = stream.permille(800);
    const setting = { prefix: '{k}', wall: stamp, revisions, cursor, mayFlush: true };
    const { commands, conditions } = drawTransaction(stream, setting, isWrite);
    const value = encodeTransaction(commands, conditions);
    const isChanged = stream.permille(200);
    if (isChanged) value[stream.below(value.length)] = stream.pick([0, 1, 2, 5, 17, 32, 255]);
    if (isWrite) reference.beginEntry({ term: 1, stamp });
    const expected = isWrite
      ? reference.apply({ ...NO_SESSION, operation: OPERATION.TRANSACTION, value: textOf(value) })
      : reference.read(textOf(value));
    const actual = isWrite
      ? replica.one({ operation: OPERATION.TRANSACTION, value }, stamp)
      : replica.read([{ operation: OPERATION.READ, value }])[0]!;
    expect(actual).toEqual(expected);
    expect(replica.state.table.logicalBytes).toBe(reference.logicalBytes);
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
