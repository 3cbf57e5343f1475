/** A world in which all clocks, disks and links are the same. */
import { calmWorldConfig, type WorldConfig } from '../world/config.ts';
import type { Delay } from '../world/streams.ts';

/** No faster than a data centre, because every event counts against the run's budget. */
export function uniformWorld(): WorldConfig {
  const world = calmWorldConfig();
  const { net, disk, process } = world;
  const always = (delayUs: number): Delay => ({ min: delayUs, spread: 0, max: delayUs });
  for (const path of [net.peers.frames, net.peers.gossip, net.clients]) path.delay = always(2_000);
  process.gather = always(1_000);
  disk.syncLatency = always(2_000);
  return world;
}
