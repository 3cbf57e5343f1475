/** The steps on the cluster that its clients leave: seal it, claim the seals, and lift them. */
import { assert } from '../../base/assert.ts';
import { caught, change, demand, newAttempt, read, Stop } from './rounds.ts';
import type { Procedure, Side, SwitchState } from './state.ts';
import { type GroupStatus, isOpen, isSealed, ownerOf, type Statuses } from './status.ts';

interface Sealing {
  readonly side: Side;
  readonly groups: Statuses;
  /** The cluster that the clients move to. */
  readonly successor: Statuses;
}

/**
 * Seals every group, and runs `decide` with the seals, which may be another run's. If that stops, the
 * run lifts its own seals unless they are claimed. So giving up needs no answer from the other cluster.
 */
export function* underSeals<Value>(
  state: SwitchState,
  { side, groups, successor }: Sealing,
  decide: (seals: Statuses) => Procedure<Value>,
): Procedure<Value> {
  const attempt = newAttempt(state, successor[0]!.cluster);
  let isSealUnderWay = true;
  function* sealAndDecide(): Procedure<Value> {
    yield* change(side, groups, 'SEAL', () => [attempt]);
    isSealUnderWay = false;
    const seals = yield* read(state, side);
    demand(seals.every(isSealed), 'reopened');
    yield { notice: { kind: 'sealed', side } };
    return yield* decide(seals);
  }
  const value = yield* caught(sealAndDecide());
  if (!(value instanceof Stop)) return value;
  const own = groups.map((status) => ({ ...status, attempt, count: 0 }));
  const after = yield* caught(lift(state, side, own));
  const isOpenAgain = !isSealUnderWay && !(after instanceof Stop) && after.every(isOpen);
  yield { notice: { kind: isOpenAgain ? 'unsealed' : 'maybe-sealed', side } };
  throw value;
}

/** Success proves that no group has taken a write since the seals were read. */
export function* claim(side: Side, seals: Statuses): Procedure<void> {
  assert(seals.every(isSealed), 'one-writer', 'a claim leaves out a group');
  demand(yield* change(side, seals, 'CLAIM', ({ attempt }) => [attempt]), 'reopened');
}

/** Lifts those seals that still have this attempt and this number of claims, and reads the result. */
export function* lift(state: SwitchState, side: Side, seals: Statuses): Procedure<Statuses> {
  yield* change(side, seals, 'UNSEAL', ({ attempt, count }) => [attempt, count]);
  return yield* read(state, side);
}

/**
 * The seals on which no other standby of the source can have opened. A seal without an owner counts for
 * any standby.
 */
export function sealsFor(source: Statuses, target: Statuses): Statuses {
  const seals = source.filter(isSealed);
  const isOwn = (seal: GroupStatus): boolean => ownerOf(seal) === target[0]!.cluster;
  return seals.every((seal) => isOwn(seal) || ownerOf(seal) === '') ? seals : seals.filter(isOwn);
}

export function demandSealedFor(source: Statuses, target: Statuses): void {
  demand(sealsFor(source, target).length === source.filter(isSealed).length, 'sealed-for-other');
}

/** Seals go to the client ports and the log comes from the HTTP ports, so both must be of one cluster. */
export function* readSource(state: SwitchState, cluster: string): Procedure<Statuses> {
  const source = yield* read(state, 'source');
  demand(
    source.every((it) => it.cluster === cluster),
    'source-mixed',
  );
  return source;
}
