/**
 * A node loses its power at a named point of its work, three times over: nothing that a client was
 * told is lost, and the cluster goes on. The points are those of etcd's fail points, in our terms.
 */
import { describe, test } from 'vitest';
import { currentConfiguration } from '../../src/core/raft/state.ts';
import { ArmedPoint, CRASH_POINTS, type CrashPointName } from './crash-points.ts';
import { startScenario } from './directed.ts';
import type { Scenario } from './scenario.ts';

/** Logs are cut and segments die while one looks on. */
const SMALL = {
  segmentBytes: 65_536,
  snapshotLogBytes: 20_000,
  trailingEntries: 8,
  trailingBytesMax: 4_000,
};

const BUSY = { thinkMs: 8, sessionPermille: 500 };

const leaderOf = (scenario: Scenario): number => scenario.awaitLeader();

/** Whoever is struck, and what brings it to the point. */
const WHERE: Readonly<Record<CrashPointName, (scenario: Scenario) => number>> = {
  'before the log is saved': leaderOf,
  'after the log is saved': leaderOf,
  'before a leader sends': leaderOf,
  'before a follower sends': (scenario) => scenario.follower(),
  'before a snapshot is applied': behind,
  'after a snapshot is applied': behind,
  'before a snapshot is saved': compacting,
  'after a snapshot is saved': compacting,
  'after the log is released': leaderOf,
  'before the state changes': leaderOf,
  'after the state has changed': leaderOf,
  'before a configuration is applied': reconfiguring,
};

/** A follower that needs what the leader has compacted. */
function behind(scenario: Scenario): number {
  const id = scenario.follower();
  const { lastIndex } = scenario.log(id);
  scenario.isolate(id);
  scenario.until(() => scenario.log(leaderOf(scenario)).baseIndex > lastIndex);
  scenario.heal();
  return id;
}

function compacting(scenario: Scenario): number {
  const id = leaderOf(scenario);
  scenario.snapshot(id);
  return id;
}

/** One of the followers is to learn from now on, or to vote again. */
function reconfiguring(scenario: Scenario): number {
  const id = leaderOf(scenario);
  const { voters, learners } = currentConfiguration(scenario.state(id).groups[0]!.raft);
  const demoted = voters.filter((voter) => learners.length === 0 && voter.id !== id).slice(0, 1);
  const wanted = [...voters.filter((voter) => !demoted.includes(voter)), ...learners];
  scenario.reconfigure(id, wanted, demoted);
  return id;
}

describe('the power goes', () => {
  const names = Object.keys(CRASH_POINTS) as CrashPointName[];

  test.each(names)(
    '%s',
    (name) => {
      const scenario = startScenario(3, SMALL, BUSY);
      scenario.until(() => scenario.hasApplied(30));
      for (let round = 0; round < 3; round++) {
        const id = WHERE[name](scenario);
        const point = new ArmedPoint(scenario, id, name);
        scenario.until(() => point.hasStruck, {}, `round ${round}: never got there`);
        scenario.pass(400);
        scenario.heal();
        scenario.start(id);
        const others = scenario.hasApplied.bind(
          scenario,
          scenario.log(leaderOf(scenario)).lastIndex + 10,
        );
        scenario.until(others, {}, `round ${round}: no work after it`);
      }
      scenario.finish();
    },
    60_000,
  );
});
