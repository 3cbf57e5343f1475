/** kill −9 of the leader, again and again. */

import { demand } from '../../harness/verdict.ts';
import { Pulse } from '../pulse.ts';
import { type Scenario, type Stage, seconds } from '../scenario.ts';

const LIMIT_MS = 2000;
const OVER_LIMIT_MAX = 1;
const NEVER_OVER_MS = 5000;

export const kill: Scenario = {
  name: 'kill',
  about: 'kill -9 of the leader, again and again',
  cluster: 'direct',
  async run(stage) {
    const spans: number[] = [];
    for (let round = 1; round <= stage.kills; round++) spans.push(await killOnce(stage, round));
    const inTime = spans.filter((span) => span <= LIMIT_MS).length;
    const all = spans.map(seconds).join(', ');
    demand(
      inTime >= stage.kills - OVER_LIMIT_MAX,
      `writes resumed within 2 s only ${inTime} times: ${all}`,
    );
    demand(Math.max(...spans) <= NEVER_OVER_MS, `writes took over 5 s to resume: ${all}`);
    return [`writes resumed after ${all} (at most ${seconds(Math.max(...spans))})`];
  },
};

async function killOnce({ cluster, load }: Stage, round: number): Promise<number> {
  load.work();
  const leader = await cluster.untilLeader();
  const ids = cluster.others(leader);
  const pulse = await Pulse.start(cluster, load, { name: `kill${round}`, ids });
  await pulse.resumed(performance.now());
  const killedAt = performance.now();
  const ended = cluster.end(leader, 'SIGKILL');
  const span = await pulse.resumed(killedAt);
  await ended;
  await pulse.stop();
  await cluster.bringBack(leader);
  return span;
}
