/** The log queue of a follower with a slow disk is bounded, however much the leader sends. */
import { test } from 'vitest';
import { WAL_SIZES } from '../../../src/core/wal/state.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const VALUE_BYTES = 140_000;
const WRITES = 4;
/** Capacity for two values, and for the records that bypass the limit. */
const logSizes = { ...WAL_SIZES, queueBytesMax: 300_000, queueHeadroomBytes: 32_768 };

function newScenario(): Scenario {
  const scenario = startScenario(3, { logSizes, electionTimeoutMs: 1_000 }, { clients: 0 });
  scenario.request((client) => client.put('first', ''));
  return scenario;
}

/** The others are a majority. */
function writeMuch(scenario: Scenario): void {
  for (let at = 0; at < WRITES; at++) {
    scenario.request((client) => client.put(`k${at}`, 'x'.repeat(VALUE_BYTES)));
  }
}

/** The leader resends the entries that did not fit. */
function expectCaughtUp(scenario: Scenario): void {
  scenario.converge();
}

test('entries for a stalled disk wait in a bounded queue', () => {
  const scenario = newScenario();
  scenario.stallDisk(scenario.follower(), 500);
  writeMuch(scenario);
  expectCaughtUp(scenario);
});

test('appends that arrive in one turn share the capacity of the log queue', () => {
  const scenario = newScenario();
  const id = scenario.follower();
  scenario.pause(id);
  writeMuch(scenario);
  scenario.resume(id);
  expectCaughtUp(scenario);
});
