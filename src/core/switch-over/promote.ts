/** Opens a standby without its source. */
import { CLOCK_ERROR_MS, etcdRevisionAt, REVISION_MARGIN, revisionAt } from '../revisions.ts';
import { ask, demand, read, refuse } from './rounds.ts';
import type { Procedure, SwitchState } from './state.ts';
import {
  followsOnly,
  hasWholeCopy,
  isEnded,
  isFollowing,
  isSealed,
  marksOf,
  PROMOTER,
  type Statuses,
} from './status.ts';
import { open, takeOver } from './target.ts';

/** Nodes that answer get this long to elect their leaders, before they count as lost. */
export const ELECTION_PATIENCE_MS = 5000;
const LOOK_MS = 250;

export function* promote(state: SwitchState, isForced: boolean): Procedure<Statuses> {
  const target = yield* read(state, 'target');
  demand(!target.some(isSealed), 'target-sealed');
  if (target.every(isEnded)) {
    yield { notice: { kind: 'was-open', side: 'target' } };
    return target;
  }
  demand(target.some(isFollowing), 'follows-nothing');
  if (!isForced) yield* demandGone(state, target);
  demand(isForced || hasWholeCopy(target), 'no-whole-copy');
  yield* ask({ kind: 'check' });
  // An earlier promotion opens groups only after it has ended the leases, and a cut-over keeps them.
  if (!target.every(isFollowing)) return yield* open(target, floorOf(target));
  const statuses = yield* takeOver(state, (before) => {
    demand(before.every(isFollowing), 'contended');
    return PROMOTER;
  });
  demand(isForced || hasWholeCopy(statuses), 'no-whole-copy');
  yield* ask({ kind: 'end-leases', statuses, floor: etcdFloorOf(statuses) });
  return yield* open(statuses, floorOf(statuses));
}

/**
 * Refuses the promotion if the source may still serve. One group that serves is enough to give out
 * a lock twice.
 */
function* demandGone(state: SwitchState, target: Statuses): Procedure<void> {
  const endAt = state.now + ELECTION_PATIENCE_MS;
  for (;;) {
    const isLast = state.now >= endAt;
    const seen = yield* ask({ kind: 'look' });
    if (seen.kind === 'nothing') return;
    if (seen.kind === 'denial') refuse({ reason: 'source-denies', detail: seen.detail });
    if (seen.kind === 'client-port') refuse({ reason: 'source-unclear' });
    if (seen.kind === 'importer') refuse({ reason: 'source-feeds' });
    demand(followsOnly(target, seen.cluster), 'follows-other');
    demand(seen.serves.includes(false), seen.obstacle ?? 'source-serves');
    if (isLast) return demand(!seen.serves.includes(true), 'source-serves-partly');
    yield { notice: { kind: 'waiting', because: { reason: 'source-elects' } } };
    yield { pauseMs: LOOK_MS };
  }
}

/** Returns a revision above all that the source has given out, also in writes that never arrived. */
export function floorOf(statuses: Statuses): number {
  const facts = marksOf(statuses).flatMap((mark) => mark.facts ?? []);
  const highest = facts.reduce(
    (most, it) => Math.max(most, revisionAt(it.time), it.revision, it.etcdRevision),
    revisionAt(statuses[0]!.time),
  );
  return highest + REVISION_MARGIN;
}

/**
 * Returns such a revision for etcd's keys. Their revision follows the clock more slowly, so with
 * REVISION_MARGIN it would lie above that of any restore in the next minutes.
 */
function etcdFloorOf(statuses: Statuses): number {
  const facts = marksOf(statuses).flatMap((mark) => mark.facts ?? []);
  const now = facts.reduce((most, { time }) => Math.max(most, time), statuses[0]!.time);
  const known = facts.filter(({ etcdRevision }) => etcdRevision > 0);
  return etcdRevisionAt(now + CLOCK_ERROR_MS, known);
}
