/**
 * One seed in eight is old: the counters of clients, sessions and nodes grow beyond 32 bits, as
 * after years. V8 optimizes for small integers, and a thread that has seen a large term or index
 * stays a quarter slower. So old seeds run last where possible.
 */
import { Streams } from '../world/streams.ts';

const OLD_PERMILLE = 125;

export const isOldSeed = (streams: Streams): boolean =>
  streams.stream('age').permille(OLD_PERMILLE);

/** The same seeds, with the old ones last. */
export function* oldSeedsLast(seeds: () => Iterable<string>): Generator<string> {
  for (const wanted of [false, true]) {
    for (const seed of seeds()) if (isOldSeed(new Streams(seed)) === wanted) yield seed;
  }
}
