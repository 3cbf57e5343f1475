/** Lets a sealed source take writes again. */
import { demand, read } from './rounds.ts';
import { demandSealedFor, lift, readSource, sealsFor } from './seals.ts';
import type { Procedure, SwitchState } from './state.ts';
import {
  followsCluster,
  followsOnly,
  isFollowing,
  isSealed,
  ownerOf,
  type Statuses,
} from './status.ts';
import { demandNoPromotion, takeOver } from './target.ts';

/** The seals are read before the target gets its new attempt (step.ts, rule 2). */
export function* reopen(state: SwitchState, cluster: string): Procedure<Statuses> {
  const source = yield* readSource(state, cluster);
  demand(!source.some(isFollowing), 'source-follows');
  const judge = (target: Statuses): string => {
    demand(!target.some(isSealed), 'target-sealed');
    demand(followsOnly(target, cluster), 'follows-other');
    demand(target.every(isFollowing), source.some(isSealed) ? 'target-open' : 'not-sealed');
    demandNoPromotion(target);
    // The importer keeps its name, so it goes on.
    return ownerOf(target[0]!);
  };
  if (!source.some(isSealed)) {
    judge(yield* read(state, 'target'));
    yield { notice: { kind: 'was-open', side: 'source' } };
    return source;
  }
  const target = yield* takeOver(state, judge);
  const after = yield* lift(state, 'source', sealsFor(source, target));
  demandSealedFor(after, target);
  return yield* confirm(after);
}

/** Lifts the source's seals without asking whether the target has opened. */
export function* reopenForced(state: SwitchState): Procedure<Statuses> {
  const source = yield* read(state, 'source');
  if (!source.some(isSealed)) {
    // A present or former standby in the source's place suggests that the addresses are swapped.
    demand(!source.some(isFollowing) && !followsCluster(source), 'not-sealed');
    yield { notice: { kind: 'was-open', side: 'source' } };
    return source;
  }
  return yield* confirm(yield* lift(state, 'source', source.filter(isSealed)));
}

function* confirm(after: Statuses): Procedure<Statuses> {
  demand(!after.some(isSealed), 'claimed');
  demand(!after.some(isFollowing), 'source-follows');
  yield { notice: { kind: 'unsealed', side: 'source' } };
  return after;
}
