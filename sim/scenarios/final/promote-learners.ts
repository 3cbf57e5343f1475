/** Every learner can become a voter. This also lets later scenarios take any one node away. */

import { allMembers } from '../../../src/core/members.ts';
import { currentConfiguration } from '../../../src/core/raft/state.ts';
import type { Scenario } from '../scenario.ts';

const GROUP_MS_MAX = 20_000;
/** A leader ignores the request during another membership change, so the scenario repeats it. */
const ATTEMPT = { ms: 500, stepUs: 20_000 };

export function promoteLearners(scenario: Scenario): void {
  for (const group of scenario.groups) {
    const allVote = (): boolean => {
      const leader = scenario.leaderState(group);
      if (leader === null) return false;
      const { learners, outgoing } = currentConfiguration(leader);
      return learners.length === 0 && outgoing.length === 0;
    };
    for (let ms = 0; !allVote(); ms += ATTEMPT.ms) {
      scenario.check(ms < GROUP_MS_MAX, `the learners of group ${group} are not promoted`);
      const leader = scenario.leaderState(group);
      if (leader !== null) {
        const voters = allMembers(currentConfiguration(leader));
        scenario.reconfigure(leader.config.self.id, voters, [], group);
      }
      scenario.wait(allVote, ATTEMPT);
    }
  }
}
