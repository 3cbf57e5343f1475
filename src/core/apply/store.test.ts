/** Compares the store with the reference store: every result and counter, after every entry. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { TextCommand } from '../../../sim/check/reference/commands.ts';
import { ReferenceStore } from '../../../sim/check/reference/store.ts';
import { COMMAND_FLAG } from '../command.ts';
import { liveKeys, logicalBytes } from '../engine/totals.ts';
import { OPERATION, type Settings, STATUS } from '../types.ts';
import { checkWholeStore } from './check.ts';
import {
  bytesOf,
  type Command,
  commandsEntry,
  GROUP,
  keyed,
  Replica,
  readBatch,
  SETTINGS,
  textOf,
} from './testing/fixture.ts';
import { PLAN_LIMIT, type PlannedEntry, planLog, plannedCommands } from './testing/plan.ts';

const TIGHT: Settings = {
  ...SETTINGS,
  quotaBytes: 12_000,
  sessionsMax: 4,
  sessionIdleMs: 300,
  sessionResultBytesMax: 4096,
};
const REMOVED_PER_ENTRY = 2;
const number = fc.nat(PLAN_LIMIT - 1);
const rows = fc.array(fc.tuple(number, number, number, number, number, number), {
  minLength: 1,
  maxLength: 120,
  size: 'max',
});
const KEYS = Array.from({ length: 12 }, (_, n) => `key${n}`);

/** Bypasses the command codec, so that a codec bug cannot affect both stores alike. */
function textCommandOf(command: Command): TextCommand {
  const sessionFlag = command.session === undefined ? 0 : COMMAND_FLAG.SESSION;
  return {
    operation: command.operation,
    flags: (command.flags ?? 0) | sessionFlag,
    key: textOf(command.key ?? new Uint8Array(0)),
    value: textOf(command.value ?? new Uint8Array(0)),
    database: command.database ?? 0,
    session: command.session ?? 0,
    sequence: command.sequence ?? 0,
    lowestUnacknowledged: command.lowestUnacknowledged ?? 0,
  };
}

function compareWithReference(log: readonly PlannedEntry[], settings: Settings): void {
  const replica = Replica.formed(settings, { expiredPerEntryMax: REMOVED_PER_ENTRY });
  const reference = new ReferenceStore(settings, GROUP, REMOVED_PER_ENTRY);
  const opened: number[] = [];
  for (const planned of log) {
    const stamp = reference.time + planned.advanceMs;
    const settled = plannedCommands(planned, stamp, opened);
    reference.beginEntry({ term: 1, stamp });
    const expected = settled.map((command) => reference.apply(textCommandOf(command)));
    const actual = replica.run(settled, stamp);
    expect(actual).toEqual(expected);
    settled.forEach(({ operation }, row) => {
      if (operation === OPERATION.OPEN_SESSION) opened.unshift(actual[row]!.revision);
    });
    expect(replica.state.revision).toBe(reference.revision);
    expect(liveKeys(replica.state)).toBe(reference.keys.size);
    expect(logicalBytes(replica.state)).toBe(reference.keys.logicalBytes);
    expect(replica.state.sessions.count).toBe(reference.sessions.all.size);
    expect(replica.read(KEYS.map((key) => keyed(OPERATION.GET, key)))).toEqual(
      KEYS.map((key) => reference.get(key)),
    );
    checkWholeStore(replica.state);
  }
}

test.each([3, 4])(
  'any log gives the rows and the content that level %d says',
  async (featureLevel) => {
    await fc.assert(
      fc.property(rows, (plan) => compareWithReference(planLog(plan), { ...TIGHT, featureLevel })),
      { seed: featureLevel, numRuns: 50 },
    );
  },
);

test('any log gives the same under a quota that never binds and sessions that never end', async () => {
  await fc.assert(
    fc.property(rows, (plan) => compareWithReference(planLog(plan), SETTINGS)),
    { seed: 2, numRuns: 30 },
  );
});

test('a read at an ordinal sees the commands before it and none after it', () => {
  const replica = Replica.formed();
  const commands = ['1', '2', '3'].map((value) => ({
    operation: OPERATION.PUT,
    key: bytesOf('k'),
    value: bytesOf(value),
  }));
  const get = keyed(OPERATION.GET, 'k');
  const reads = readBatch([get, get, get, get, get], [0, 1, 1, 2, 3]);
  replica.apply(commandsEntry(2, 5, commands), reads);
  const values = Array.from({ length: 5 }, (_, row) => replica.out.reads.value(row).slice());
  expect(replica.out.reads.status[0]).toBe(STATUS.NOT_FOUND);
  expect(values.map((value) => String.fromCharCode(...value))).toEqual(['', '1', '1', '2', '3']);
});
