/** The `hunt` fault fails several leaders in a row, so that unfinished work piles up. */
import type { NodeId } from '../../src/base/units.ts';
import type { Stream } from '../world/streams.ts';

/** The interval and the number of polls while waiting for a node. */
export const POLL_MS = 10;
export const POLLS_MAX = 200;

export interface HuntOptions {
  readonly leader: () => NodeId | null;
  readonly inject: (leader: NodeId) => void;
  readonly end: () => void;
  /** Schedules `act`, unless faults have ended by then. */
  readonly after: (delayMs: number, act: () => void) => void;
}

export function hunt(stream: Stream, { leader, inject, end, after }: HuntOptions): void {
  // Right after the election, or with time for some work.
  const delayMsMax = stream.pick([1, 5, 50, 400]);
  let left = stream.between(2, 5);
  let polls = POLLS_MAX;
  let last: NodeId | null = null;
  const next = (): void => {
    const found = leader();
    if (found === null || found === last) {
      if (--polls > 0) after(POLL_MS, next);
      else end();
      return;
    }
    last = found;
    after(stream.between(1, delayMsMax), () => {
      inject(found);
      if (--left > 0) next();
      else end();
    });
  };
  next();
}
