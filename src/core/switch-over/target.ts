/** The steps on the cluster that follows: take it over, wait for it, and open it. */
import { assert } from '../../base/assert.ts';
import { marksToCheck, verdictsOn } from './history.ts';
import { bytesBehind, type Tip } from './marks.ts';
import { ask, askAll, change, demand, newAttempt, read, refuse } from './rounds.ts';
import type { Procedure, SwitchState } from './state.ts';
import {
  type GroupStatus,
  isEnded,
  isFollowing,
  isHalfOpen,
  isOfPromotion,
  isSealed,
  type Statuses,
  standingOf,
} from './status.ts';

const POLL_MS = 25;
const TAKEOVERS_MAX = 8;

/** A promotion removes leases and their keys, and the position does not tell that. */
export function demandNoPromotion(statuses: Statuses): void {
  demand(!statuses.filter(isFollowing).some(isOfPromotion), 'promoting');
}

/** Closes an empty cluster to other writers, or takes over from an earlier attempt. */
export function begin(
  state: SwitchState,
  importer: string,
  hasBegun: boolean,
): Procedure<Statuses> {
  return takeOver(state, (before) => {
    demand(!hasBegun || standingOf(before, importer) === 'current', 'replaced');
    demand(!before.some(isSealed), 'target-sealed');
    demandNoPromotion(before);
    demand(!isHalfOpen(before), 'half-open');
    const used = before.find((status) => !isFollowing(status) && !status.isEmpty);
    demand(used === undefined, used?.api === 'all' ? 'holds-keys' : 'holds-keys-of-api');
    return importer;
  });
}

/**
 * Gives every group a new attempt, which locks all earlier ones out. `judge` refuses, or returns the
 * attempt's owner. It is asked again whenever another run has come between.
 */
export function* takeOver(
  state: SwitchState,
  judge: (before: Statuses) => string,
): Procedure<Statuses> {
  for (let tries = 1; tries <= TAKEOVERS_MAX; tries++) {
    const before = yield* read(state, 'target');
    demand(!before.some(({ hasOtherMove }) => hasOtherMove), 'other-move');
    const attempt = newAttempt(state, judge(before));
    const isSound = !before.some(isEnded) || (yield* isUnchanged(state, before));
    if (isSound && (yield* takeInOrder(before, attempt))) {
      // Another importer may have begun since. Under its attempt, each would skip the other's numbers.
      return (yield* read(state, 'target')).map((status) => ({ ...status, attempt }));
    }
    yield { pauseMs: tries * POLL_MS };
  }
  return refuse({ reason: 'contended' });
}

/**
 * Groups that were read before the copy and one that was read after the cut-over look like a used cluster
 * that is empty. Two equal readings show that all groups were so at one moment.
 */
function* isUnchanged(state: SwitchState, before: Statuses): Procedure<boolean> {
  const again = yield* read(state, 'target');
  return again.every(
    ({ phase, attempt }, group) =>
      phase === before[group]!.phase && attempt === before[group]!.attempt,
  );
}

/** Of two runs that have read the same, the loser stops at group 0 and has changed nothing. */
function* takeInOrder(before: Statuses, attempt: string): Procedure<boolean> {
  for (const status of before) {
    if (!(yield* take(status, attempt))) return false;
  }
  return true;
}

function take(status: GroupStatus, attempt: string): Procedure<boolean> {
  const words = [attempt, status.phase, status.attempt];
  if (status.api !== 'all')
    return change('target', [status], 'MOVEIN', () => [...words, status.api]);
  return change('target', [status], 'TAKEOVER', () => words);
}

/** Waits until the target has all that the source has now, or until it no longer follows. */
export function* catchUp(state: SwitchState): Procedure<Statuses> {
  let tips = yield* ask({ kind: 'tips' });
  const endAt = state.now + state.config.timeoutMs;
  for (let isFirst = true; ; isFirst = false) {
    const statuses = yield* read(state, 'target');
    if (!statuses.every(isFollowing)) return statuses;
    const distance = bytesBehind(statuses, tips);
    const isLate = state.now > endAt;
    if (isFirst || isLate || distance === 0) yield* demandSameHistory(statuses, tips);
    if (distance === 0) return statuses;
    if (isLate) refuse({ reason: 'behind', distance });
    if (distance === null) tips = yield* ask({ kind: 'tips' });
    yield { pauseMs: POLL_MS };
  }
}

/** A source that has gone back to an earlier state counts its offsets a second time. */
function* demandSameHistory(target: Statuses, tips: readonly Tip[]): Procedure<void> {
  const marks = marksToCheck(target).filter((mark) =>
    tips.some(({ source, history }) => source === mark.source && history === mark.history),
  );
  const histories = yield* askAll(marks.map((mark) => ({ kind: 'history' as const, mark })));
  demand(![...verdictsOn(marks, histories).values()].includes('other'), 'source-diverged');
}

/**
 * Opens the groups that still follow, unless one has got a new attempt since `seen` was read. A promotion
 * has a floor for revisions. Group 0 comes last, because its new users may lock this tool out.
 */
export function* open(seen: Statuses, floor: number | null): Procedure<Statuses> {
  assert(floor === null || Number.isSafeInteger(floor), 'internal', 'a floor is no integer');
  const verb = floor === null ? 'END' : 'PROMOTE';
  const wordsOf = ({ attempt }: GroupStatus) => (floor === null ? [attempt] : [attempt, floor]);
  for (const groups of [seen.slice(1), seen.slice(0, 1)]) {
    demand(yield* change('target', groups.filter(isFollowing), verb, wordsOf), 'contended');
  }
  return seen;
}
