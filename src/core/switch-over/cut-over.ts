/** Opens the target once it has all that its source has. */
import { bytesBehind, isCopyOf, type Tip } from './marks.ts';
import { ask, caught, demand, read, refuse, Stop } from './rounds.ts';
import { claim, demandSealedFor, readSource, underSeals } from './seals.ts';
import type { Procedure, Refusal, SwitchState } from './state.ts';
import {
  followsCluster,
  followsOnly,
  hasWholeCopy,
  isEnded,
  isFollowing,
  isHalfOpen,
  isOfPromotion,
  isSealed,
  type Statuses,
} from './status.ts';
import { catchUp, demandNoPromotion, open } from './target.ts';

/** A source that cannot be sealed must have had no write for this long. */
const QUIET_MS = 500;
const POLL_MS = 50;

/** The target may be opened as it was `seen`, if the source still has these seals. */
interface Decision {
  readonly seals: Statuses;
  readonly seen: Statuses;
}

export function* cutOver(state: SwitchState, cluster: string): Procedure<Statuses> {
  let target = standbyOf(cluster, yield* read(state, 'target'));
  // The first wait keeps the source open for as long as possible.
  if (target.every(isFollowing)) target = standbyOf(cluster, yield* catchUp(state));
  const source = yield* readSource(state, cluster);
  demand(!source.some(isFollowing), 'source-follows');
  const sealing = { side: 'source', groups: source, successor: target } as const;
  const decision = target.every(isFollowing)
    ? yield* underSeals(state, sealing, (seals) => decide(state, cluster, seals))
    : earlierDecision(source, target);
  const opened = yield* caught(carryOut(decision));
  if (!(opened instanceof Stop)) return opened;
  yield { notice: { kind: 'maybe-sealed', side: 'source' } };
  throw opened;
}

/** Every reading of the target passes here, because a promotion may begin during a wait. */
function standbyOf(cluster: string, target: Statuses): Statuses {
  demand(!target.some(isSealed), 'target-sealed');
  demand(
    target.every((it) => isFollowing(it) || isEnded(it)),
    'follows-nothing',
  );
  demandNoPromotion(target);
  demand(!target.some(isOfPromotion), 'promoted');
  demand(followsOnly(target, cluster), 'follows-other');
  return target;
}

/** The wait counts only for seals that were read before it. */
function* decide(state: SwitchState, cluster: string, seals: Statuses): Procedure<Decision> {
  const seen = standbyOf(cluster, yield* catchUp(state));
  demandSealedFor(seals, seen);
  if (seen.every(isFollowing)) yield* ask({ kind: 'check' });
  return { seals, seen };
}

/** An earlier cut-over has opened some groups, so its claims must still stand. */
function earlierDecision(seals: Statuses, seen: Statuses): Decision {
  demand(hasWholeCopy(seen), 'not-copied');
  demand(
    seals.every((it) => isSealed(it) && it.count > 0),
    'both-open',
  );
  demandSealedFor(seals, seen);
  return { seals, seen };
}

function* carryOut({ seals, seen }: Decision): Procedure<Statuses> {
  yield* claim('source', seals);
  return yield* open(seen, null);
}

/** Cuts over from a source that cannot be sealed, such as Redis. The operator stops its writers. */
export function* cutOverUnsealed(state: SwitchState, isForced: boolean): Procedure<Statuses> {
  const target = yield* read(state, 'target');
  demand(!target.some(isSealed), 'target-sealed');
  demand(
    target.some((it) => isFollowing(it) || isEnded(it)),
    'follows-nothing',
  );
  demand(!followsCluster(target), 'follows-cluster');
  if (isForced) return yield* open(target, null);
  // An earlier cut-over has decided already, even if it has opened only some groups. But that may have
  // been a cut-over from another source, or a forced one without a copy.
  if (isHalfOpen(target) || target.every(isEnded)) {
    demand(isCopyOf(target, yield* ask({ kind: 'tips' })), 'not-copied');
    return yield* open(target, null);
  }
  const { seen, tips } = yield* untilQuiet(state);
  yield* ask({ kind: 'check' });
  demand(hasSameWrites(tips, yield* ask({ kind: 'tips' })), 'source-writes');
  yield* open(seen, null);
  const after = yield* caught(ask({ kind: 'tips' }));
  demand(after instanceof Stop || hasSameWrites(tips, after), 'source-wrote');
  return seen;
}

function* untilQuiet(state: SwitchState): Procedure<{ seen: Statuses; tips: readonly Tip[] }> {
  const endAt = state.now + Math.max(state.config.timeoutMs, 2 * QUIET_MS);
  let tips = yield* ask({ kind: 'tips' });
  let [quietSince, hasSeenWrites] = [state.now, false];
  for (;;) {
    yield { pauseMs: POLL_MS };
    const seen = yield* read(state, 'target');
    const askedAt = state.now;
    const latest = yield* ask({ kind: 'tips' });
    if (!hasSameWrites(tips, latest)) [tips, quietSince, hasSeenWrites] = [latest, state.now, true];
    const isQuiet = askedAt - quietSince >= QUIET_MS;
    const distance = bytesBehind(seen, tips);
    if (isQuiet && distance === 0) return { seen, tips };
    const because: Refusal =
      !isQuiet && hasSeenWrites ? { reason: 'source-writes' } : { reason: 'behind', distance };
    if (askedAt > endAt) refuse(because);
    if (because.reason !== 'behind' || distance !== 0)
      yield { notice: { kind: 'waiting', because } };
  }
}

const writesOf = (tips: readonly Tip[]): string =>
  JSON.stringify(tips.map(({ source, history, writes }) => [source, history, writes]));

const hasSameWrites = (before: readonly Tip[], after: readonly Tip[]): boolean =>
  writesOf(before) === writesOf(after);
