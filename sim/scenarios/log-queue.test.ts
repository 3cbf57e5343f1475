/** A follower whose disk is behind: what waits for it has a bound, however much its leader sends. */
import { test } from 'vitest';
import { WAL_SIZES } from '../../src/core/wal/state.ts';
import { startScenario } from './directed.ts';
import type { Scenario } from './scenario.ts';

const VALUE_BYTES = 140_000;
const WRITES = 4;
/** Room for two of them, and for what passes without asking. */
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

/** The leader sends again what there was no room for. */
function expectCaughtUp(scenario: Scenario): void {
  scenario.converge();
}

test('what a leader sends while a disk stands still waits in a queue that has a bound', () => {
  const scenario = newScenario();
  scenario.stallDisk(scenario.follower(), 500);
  writeMuch(scenario);
  expectCaughtUp(scenario);
});

test('what comes in one turn shares the room in the queue of the log', () => {
  const scenario = newScenario();
  const id = scenario.follower();
  scenario.pause(id);
  writeMuch(scenario);
  scenario.resume(id);
  expectCaughtUp(scenario);
});
