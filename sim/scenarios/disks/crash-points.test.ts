/**
 * A node loses power at a named crash point, three times. No acknowledged write is lost, and the
 * cluster continues. The points correspond to etcd's failpoints.
 */
import { describe, test } from 'vitest';
import { currentConfiguration } from '../../../src/core/raft/state.ts';
import { ArmedPoint, CRASH_POINTS, type CrashPointName } from '../crash-points.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

/** Small sizes, so that logs are compacted and segments freed during the test. */
const SMALL = {
  segmentBytes: 65_536,
  snapshotLogBytes: 20_000,
  trailingEntries: 8,
  trailingBytesMax: 4_000,
};

const BUSY = { thinkMs: 8, sessionPermille: 500 };

const leaderOf = (scenario: Scenario): number => scenario.awaitLeader();

/** Picks the node to crash, and drives it to the point. */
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

/** Demotes a follower to a learner, or promotes it again. */
function reconfiguring(scenario: Scenario): number {
  const id = leaderOf(scenario);
  const { voters, learners } = currentConfiguration(scenario.state(id).groups[0]!.raft);
  const demoted = voters.filter((voter) => learners.length === 0 && voter.id !== id).slice(0, 1);
  const wanted = [...voters.filter((voter) => !demoted.includes(voter)), ...learners];
  scenario.reconfigure(id, wanted, demoted);
  return id;
}

describe('power loss', () => {
  const names = Object.keys(CRASH_POINTS) as CrashPointName[];

  test.each(names)('%s', (name) => {
    const scenario = startScenario(3, SMALL, BUSY);
    scenario.until(() => scenario.hasApplied(30));
    for (let round = 0; round < 3; round++) {
      const id = WHERE[name](scenario);
      const point = new ArmedPoint(scenario, id, name);
      scenario.until(() => point.hasCrashed, {}, `round ${round}: the crash point was not reached`);
      scenario.pass(400);
      scenario.heal();
      scenario.start(id);
      const others = scenario.hasApplied.bind(
        scenario,
        scenario.log(leaderOf(scenario)).lastIndex + 10,
      );
      scenario.until(others, {}, `round ${round}: no progress after the crash`);
    }
    scenario.finish();
  });
});
