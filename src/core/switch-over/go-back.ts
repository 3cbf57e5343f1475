/**
 * Makes the old site, the target, a standby of the cluster that has taken over from it. The old site takes
 * no write from before its own writes are saved until a later cut-over.
 */
import { REJOINER } from '../features/follow/public.ts';
import { ask, change, demand, newAttempt, read } from './rounds.ts';
import { claim, underSeals } from './seals.ts';
import type { Procedure, SwitchState } from './state.ts';
import { isFollowing, isOpen, isSealed, type Statuses } from './status.ts';

export const isRejoining = (status: Statuses[number]): boolean =>
  isFollowing(status) && status.attempt.startsWith(`${REJOINER}_`);

export function* goBack(state: SwitchState): Procedure<Statuses> {
  const old = yield* read(state, 'target');
  const active = yield* readActive(state);
  demand(old[0]!.cluster !== active[0]!.cluster, 'same-cluster');
  // An earlier run lets a group follow only after it has saved the writes of all groups.
  if (old.some(isFollowing)) return yield* rejoin(state, old);
  const sealing = { side: 'target', groups: old, successor: active } as const;
  const seals = yield* underSeals(state, sealing, function* (found) {
    // Of two runs in opposite directions, at least one sees the other's seals here.
    yield* readActive(state);
    return found;
  });
  yield* claim('target', seals);
  yield* ask({ kind: 'save' });
  return yield* rejoin(state, seals);
}

function* readActive(state: SwitchState): Procedure<Statuses> {
  const active = yield* read(state, 'source');
  demand(active.every(isOpen), 'source-closed');
  return active;
}

function* rejoin(state: SwitchState, old: Statuses): Procedure<Statuses> {
  demand(!old.some(isOpen), 'half-open');
  const [seals, attempt] = [old.filter(isSealed), newAttempt(state, REJOINER)];
  demand(yield* change('target', seals, 'REJOIN', (seal) => [attempt, seal.attempt]), 'contended');
  return old;
}
