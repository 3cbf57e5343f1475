/** Partitions the leader from the other nodes: first all its links, then only inbound ones. */
import { setTimeout as sleep } from 'node:timers/promises';
import { demand } from '../../harness/verdict.ts';
import { Marker } from '../marker.ts';
import { Pulse } from '../pulse.ts';
import { type Scenario, type Stage, seconds } from '../scenario.ts';

const CUT_MS = 4000;
const RESUME_MS_MAX = 5000;
const HEALED_MS = 1000;

export const partition: Scenario = {
  name: 'partition',
  about: 'the leader cut off from the other nodes, not from clients; healed',
  cluster: 'proxied',
  isAboutReads: true,
  async run(stage) {
    return [await isolateLeader(stage, 'both'), await isolateLeader(stage, 'inbound')];
  },
};

async function isolateLeader({ cluster, load }: Stage, way: 'both' | 'inbound'): Promise<string> {
  load.work();
  const leader = await cluster.untilLeader();
  const name = `partition-${way}`;
  const marker = await Marker.place(cluster, load, { name, leader });
  const ids = cluster.others(leader);
  const pulse = await Pulse.start(cluster, load, { name, ids });
  const cutAt = performance.now();
  cluster.isolate(leader, way);
  const span = await pulse.resumed(cutAt);
  demand(span <= RESUME_MS_MAX, `writes resumed only after ${seconds(span)}`);
  await marker.move();
  const answer = marker.ask();
  await sleep(Math.max(0, CUT_MS - (performance.now() - cutAt)));
  cluster.heal();
  const outcome = await answer;
  await sleep(HEALED_MS);
  await pulse.stop();
  marker.close();
  await cluster.untilReady();
  const cut = way === 'both' ? 'cut off' : 'inbound cut off';
  return `${cut}: writes resumed after ${seconds(span)}; a read at the old leader got ${outcome}`;
}
