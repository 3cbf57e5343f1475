/** Repeats an action at random intervals. */
import type { Scheduler } from '../world/scheduler.ts';
import type { Stream } from '../world/streams.ts';
import type { EventKind } from '../world/trace.ts';

export interface Recurrence {
  readonly scheduler: Scheduler;
  readonly kind: EventKind;
  readonly stream: Stream;
  /** 0: never. */
  readonly meanMs: number;
}

/** Calls `act` about every `meanMs`, until it returns 'over'. */
export function recur(recurrence: Recurrence, act: () => 'again' | 'over'): void {
  const { scheduler, kind, stream, meanMs } = recurrence;
  if (meanMs === 0) return;
  scheduler.after(stream.between(1, meanMs * 2_000), kind, 0, () => {
    if (act() === 'again') recur(recurrence, act);
  });
}
