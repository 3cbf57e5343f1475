import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Millis } from '../../base/units.ts';
import { type StoreEvent, timesAt } from '../engine/state.ts';
import { TX } from '../transaction.ts';
import { OPERATION } from '../types.ts';
import { checkWholeStore } from './check.ts';
import { store } from './step.ts';
import {
  commandsEntry,
  dump,
  keyed,
  onKey,
  put,
  Replica,
  readBatch,
  rowsOf,
  transaction,
} from './testing/fixture.ts';
import { PLAN_LIMIT, planLog, plannedCommands } from './testing/plan.ts';

const number = fc.nat(PLAN_LIMIT - 1);
const plans = fc.array(fc.tuple(number, number, number, number, number, number), {
  maxLength: 80,
  size: 'max',
});
const READS = [
  keyed(OPERATION.GET, 'key1'),
  { ...transaction([2, 3, 4].map((n) => onKey(TX.GET, `key${n}`))), operation: OPERATION.READ },
  keyed(OPERATION.GET, 'key5'),
];

/** Gives the event as many turns as it needs. Returns their number. */
function inTurns(replica: Replica, event: StoreEvent, between = () => {}): number {
  const { state, out } = replica;
  state.budget.spent = 0;
  replica.step(event);
  let turns = 1;
  for (; state.paused !== null; turns++) {
    between();
    state.budget.spent = 0;
    store.step(state, { kind: 'resume' }, 0 as Millis, out);
  }
  return turns;
}

const outcome = ({ state, out }: Replica) => ({
  writes: rowsOf(out.writes),
  reads: rowsOf(out.reads),
  chain: [state.chainHigh, state.chainLow],
});

test.each([3, 4])('the budget changes no result and no state at level %d', async (featureLevel) => {
  let pauses = 0;
  const property = fc.property(plans, fc.constantFrom(1, 700, 3_000), (plan, limit) => {
    const whole = Replica.formed({ featureLevel });
    const sliced = Replica.formed({ featureLevel });
    sliced.state.budget.limit = limit;
    let stamp = 1_000;
    for (const planned of planLog(plan)) {
      stamp += planned.advanceMs;
      const opened = whole.state.sessions.all().map(({ id }) => id);
      const commands = plannedCommands(planned, stamp, opened);
      const entry = commandsEntry(whole.state.appliedIndex + 1, stamp, commands);
      const events: StoreEvent[] = [
        { kind: 'apply', entry, reads: readBatch(READS, [0, 1, commands.length]) },
        { kind: 'read', batch: readBatch(READS), times: timesAt(0) },
      ];
      for (const event of events) {
        whole.step(event);
        pauses += inTurns(sliced, event) - 1;
        expect(outcome(sliced)).toEqual(outcome(whole));
      }
    }
    expect(dump(sliced.state)).toEqual(dump(whole.state));
    checkWholeStore(sliced.state);
  });
  await fc.assert(property, { seed: featureLevel, numRuns: 25 });
  expect(pauses).toBeGreaterThan(1_000);
});

function withLargeTransaction() {
  const replica = Replica.formed();
  const keys = Array.from({ length: 200 }, (_, n) => `k${n}`);
  replica.run(keys.map((key) => put(key, 'old')));
  const command = transaction(keys.map((key) => onKey(TX.SET, key, 'new')));
  const entry = commandsEntry(replica.state.appliedIndex + 1, 0, [command]);
  replica.state.budget.limit = 5_000;
  return { replica, event: { kind: 'apply', entry, reads: null } as const };
}

test('a running snapshot has nothing of a command that is applied between its slices', () => {
  const { replica, event } = withLargeTransaction();
  const before = dump(replica.state);
  replica.step({ kind: 'snapshot-begin', meta: replica.meta() });
  const bytes: number[] = [];
  const turns = inTurns(replica, event, () => {
    if (replica.state.snapshot === null) return;
    replica.out.snapshot = null;
    store.step(replica.state, { kind: 'snapshot-slice', bytesMax: 64 }, 0 as Millis, replica.out);
    bytes.push(...(replica.out.snapshot ?? []));
  });
  expect(turns).toBeGreaterThan(20);
  if (replica.state.snapshot !== null) bytes.push(...replica.restOfSnapshot());
  const copy = new Replica();
  copy.load(Uint8Array.from(bytes));
  expect(dump(copy.state)).toEqual(before);
});

test('neither a read nor a new snapshot may see a paused store', () => {
  const { replica, event } = withLargeTransaction();
  replica.state.budget.spent = 0;
  replica.step(event);
  expect(() => replica.get('k0')).toThrow('half a command');
  expect(() => replica.snapshot()).toThrow('half a command');
});
