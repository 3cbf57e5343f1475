/**
 * The process of a leader stands still for a little longer than an election timeout, and nobody stands for office yet.
 * What it finds when it goes on says that it has a quorum: it keeps its office (check/invariants/message-delivery.ts).
 */
import { GROUP_ZERO } from './config.ts';
import { awaitSo, type OrdealOptions } from './ordeal.ts';
import { newestLeader } from './seats.ts';

const PAUSE_PERCENT = [102, 110, 125];
const NAPS = 3;
const SOON = { ms: 5_000, lookUs: 10_000 };

export function doze(options: OrdealOptions): null {
  const { cluster, stream } = options;
  const { scheduler } = cluster.world;
  const timeoutUs = cluster.config.node.electionTimeoutMs * 1_000;
  for (let naps = 0; naps < NAPS; naps++) {
    awaitSo(options, () => newestLeader(cluster, GROUP_ZERO) !== null, SOON);
    const leader = newestLeader(cluster, GROUP_ZERO);
    if (leader === null || options.isOver()) return null;
    const process = cluster.world.process(leader.config.self.id);
    process.pause(null);
    scheduler.runUntil(scheduler.nowUs() + (timeoutUs * stream.pick(PAUSE_PERCENT)) / 100);
    process.resume();
    scheduler.runUntil(scheduler.nowUs() + timeoutUs);
  }
  return null;
}
