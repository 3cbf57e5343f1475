/**
 * A leader pauses for just over an election timeout, before any follower campaigns. Its queued
 * messages show that it still has a quorum, so it must not step down. A checker verifies that
 * after each turn.
 */

import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';

const PAUSE_TIMEOUTS = [1.02, 1.1, 1.25];
const PAUSES = 3;

export function pausedLeader(scenario: Scenario, stream: Stream): void {
  for (let n = 0; n < PAUSES; n++) {
    if (!scenario.wait(() => scenario.leader() !== null, { ms: 5_000, stepUs: 10_000 })) return;
    const leader = scenario.leader()!;
    scenario.pause(leader);
    scenario.pass(scenario.timeouts(stream.pick(PAUSE_TIMEOUTS)));
    scenario.resume(leader);
    scenario.pass(scenario.timeouts(1));
  }
}
