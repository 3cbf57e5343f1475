/** The faults that concern reads, in each of the four modes that the check `integration` mixes. */
import { crash } from './scenarios/crash.ts';
import { kill } from './scenarios/kill.ts';
import { majority } from './scenarios/majority.ts';
import { partition } from './scenarios/partition.ts';
import { pause } from './scenarios/pause.ts';
import { stop } from './scenarios/stop.ts';
import { scenarioTest } from './stages.ts';

for (const netThread of ['on', 'off']) {
  for (const readLeases of ['on', 'off']) {
    const mode = { netThread, readLeases, kills: 10, lockMs: 0 };
    for (const scenario of [stop, kill, pause, crash, majority, partition]) {
      scenarioTest(scenario, mode, ` (thread-${netThread}-leases-${readLeases})`);
    }
  }
}
