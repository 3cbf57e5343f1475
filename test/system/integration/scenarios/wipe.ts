/** One node loses its directory. Its store is replaced under load and becomes a voter. */
import type { Cluster } from '../../harness/cluster.ts';
import { until } from '../../harness/cluster.ts';
import { demand } from '../../harness/verdict.ts';
import { Pulse } from '../pulse.ts';
import { type Scenario, seconds } from '../scenario.ts';

const REPLACED_WITHIN_MS = 30_000;
const RESUME_MS_MAX = 5000;

export const wipe: Scenario = {
  name: 'wipe',
  about: "one node's directory removed; then another node killed",
  cluster: 'direct',
  async run({ cluster, load }) {
    const leader = await cluster.untilLeader();
    const [wiped] = cluster.others(leader);
    const lost = (await cluster.health(wiped!))?.store;
    await cluster.end(wiped!, 'SIGKILL');
    cluster.wipe(wiped!);
    const startedAt = performance.now();
    cluster.start(wiped!);
    await untilReplaced(cluster, wiped!, lost ?? '');
    const replacedAfter = performance.now() - startedAt;
    await cluster.untilReady();
    load.work();

    const victim = await cluster.untilLeader();
    const ids = cluster.others(victim);
    const pulse = await Pulse.start(cluster, load, { name: 'wipe', ids });
    const killedAt = performance.now();
    await cluster.end(victim, 'SIGKILL');
    const span = await pulse.resumed(killedAt);
    await pulse.stop();
    await cluster.bringBack(victim);
    demand(span <= RESUME_MS_MAX, `writes resumed only after ${seconds(span)}`);
    return [
      `replaced and a voter again after ${seconds(replacedAfter)}`,
      `with it and without another node, writes resumed after ${seconds(span)}`,
    ];
  },
};

/** Waits until the leader's configuration has the new store as a voter and lacks the old one. */
export async function untilReplaced(cluster: Cluster, id: number, lost: string): Promise<void> {
  await until(`a new store of node ${id} votes`, REPLACED_WITHIN_MS, async () => {
    const own = (await cluster.health(id))?.store ?? null;
    const leader = await cluster.leader();
    if (own === null || own === lost || leader === null) return false;
    const configuration = (await cluster.health(leader))?.groups[0]?.configuration;
    if (configuration === undefined || configuration.outgoing.length > 0) return false;
    const members = [...configuration.voters, ...configuration.learners];
    const isVoter = configuration.voters.some(({ store }) => store === own);
    return isVoter && members.every(({ store }) => store !== lost);
  });
}
