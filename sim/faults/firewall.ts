/**
 * The `firewall` fault resets and refuses the connections of a living leader, with some peers or
 * all. They take its process for gone, while a client goes on reading from it.
 */
import type { Stream } from '../world/streams.ts';
import { CONNECT_MS, type EclipseOptions } from './isolated-leader.ts';

/** The shortest is a mere reset. The others end within a read lease, or after it. */
const SPANS_MS = [1, 100, 300, 1_200];

export function firewall(stream: Stream, { world, leader, watch, after }: EclipseOptions): void {
  if (leader === null || world.nodes.length < 2) return;
  const spanMs = stream.pick(SPANS_MS);
  const others = stream.shuffle(world.nodes.filter((node) => node !== leader));
  const refused = stream.permille(600) ? others : others.slice(stream.below(others.length));
  world.faults.count('firewall', leader);
  watch(leader, CONNECT_MS + spanMs, stream.fork());
  after(CONNECT_MS, () => {
    for (const node of refused) world.net.refuse(node, leader);
  });
  after(CONNECT_MS + spanMs, () => {
    for (const node of refused) world.net.uncut(node, leader);
  });
}
