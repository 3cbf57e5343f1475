/**
 * The `eclipse` fault isolates a leader, and usually pauses it until the others elect a new one.
 * When it resumes, it finds reads before it learns that it was deposed. `watch` sends those reads.
 */
import type { NodeId } from '../../src/base/units.ts';
import type { Stream } from '../world/streams.ts';
import type { World } from '../world/world.ts';

/** Time for the reader to connect. */
export const CONNECT_MS = 30;
/** The shortest may end before an election. The longest outlasts several. */
const SPANS_MS = [800, 1_500, 3_000];

export interface EclipseOptions {
  readonly world: World;
  readonly leader: NodeId | null;
  readonly healMs: number;
  /** Starts a client that reads from the node for `spanMs`. */
  readonly watch: (node: NodeId, spanMs: number, stream: Stream) => void;
  /** Schedules `act`, unless faults have ended by then. */
  readonly after: (delayMs: number, act: () => void) => void;
}

export function eclipse(
  stream: Stream,
  { world, leader, healMs, watch, after }: EclipseOptions,
): void {
  const spanMs = stream.pick(SPANS_MS);
  const isFrozen = stream.permille(700);
  const endsMs = spanMs + stream.between(1, healMs);
  if (leader === null) return;
  world.faults.count('eclipse', leader);
  watch(leader, spanMs, stream.fork());
  after(CONNECT_MS, () => {
    world.net.isolate(leader);
    if (isFrozen) world.process(leader).pause((spanMs - CONNECT_MS) * 1_000);
  });
  after(endsMs, () => world.net.heal());
}
