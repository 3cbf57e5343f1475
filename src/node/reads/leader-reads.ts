/** Linearizable reads: Raft confirms a read index, and the reads run once it is applied. */

import { ZERO_INDEX } from '../../base/units.ts';
import { expiringKeys } from '../../core/engine/databases.ts';
import type { StoreEvent } from '../../core/engine/state.ts';
import { STATUS } from '../../core/types.ts';
import type { CommonView } from '../common.ts';
import { answerIndexQuestions } from '../feeds/read-indexes.ts';
import type { Group, WaitingRead } from '../group.ts';
import type { ReadRows } from '../group-state/batch.ts';
import { stampOf } from '../replication/log-clock.ts';
import { answerAll, refuse } from '../requests/replies.ts';
import { runJob } from '../requests/store-jobs.ts';
import { answerOrDelay, refuseExpiring } from './expiring-reads.ts';
import type { ReadsView } from './view.ts';

/** Processes the read rounds that Raft has confirmed or refused. */
export function resolveReadRounds(node: ReadsView, group: Group): void {
  for (const { id, index } of group.readRounds.confirmed) {
    if (group.readRounds.asked.length > 0) answerIndexQuestions(node, group, id, index);
    const round = takeRequested(group, id);
    if (round === null) continue;
    const { since, arrival, reads } = round;
    group.readRounds.safe.push({ index, since, arrival, reads });
  }
  // These reads did not run, so clients may retry them.
  for (const id of group.readRounds.refused) {
    answerIndexQuestions(node, group, id, ZERO_INDEX);
    const round = takeRequested(group, id);
    if (round !== null) refuse(node, round.reads.rows, 'UNAVAILABLE');
  }
  group.readRounds.confirmed = [];
  group.readRounds.refused = [];
}

function takeRequested(group: Group, id: number): WaitingRead | null {
  const at = group.readRounds.requested.findIndex((round) => round.id === id);
  return at < 0 ? null : group.readRounds.requested.splice(at, 1)[0]!;
}

/** Whether confirmed reads have their index applied. They run before the next entry. */
export const hasSafeReads = ({ readRounds: { safe }, store }: Group): boolean =>
  safe.length > 0 && safe[0]!.index <= store.appliedIndex;

export function runSafeReads(node: ReadsView, group: Group): void {
  const round = group.readRounds.safe.shift()!;
  const lane = node.storeOut.reads;
  const first = lane.count;
  runJob(node, group, reading(node, group, round.reads, round.arrival.stamp), () => {
    const mayBeDue = expiringKeys(group.store) > 0;
    const hasDue = mayBeDue && lane.hasStatus(STATUS.EXPIRY_PENDING, first);
    if (hasDue || group.readRounds.expiring.length > 0) answerOrDelay(node, group, round, first);
    else answerAll(node, round.reads.rows, lane, first);
    group.batch.reads.recycle(round.reads);
  });
}

export const hasStaleReads = ({ readRounds: { stale }, store }: Group): boolean =>
  stale.length > 0 && stale[0]!.index <= store.appliedIndex;

export function runStaleReads(node: ReadsView, group: Group): void {
  const { reads } = group.readRounds.stale.shift()!;
  const lane = node.storeOut.reads;
  const first = lane.count;
  runJob(node, group, reading(node, group, reads, 0), () => {
    answerAll(node, reads.rows, lane, first);
    group.batch.staleReads.recycle(reads);
  });
}

function reading(node: ReadsView, group: Group, { batch }: ReadRows, sentAt: number): StoreEvent {
  return {
    kind: 'read',
    batch,
    times: { stampNow: stampOf(node, group), logTime: 0, term: 0, sentAt },
  };
}

/** Refuses the reads that have begun to wait for this state, because it is replaced. */
export function refuseUnrunReads(node: CommonView, group: Group): void {
  const { readRounds } = group;
  for (const { reads } of readRounds.stale.splice(0)) refuse(node, reads.rows, 'UNAVAILABLE');
  readRounds.expiring.push(...(readRounds.retry?.rounds ?? []));
  readRounds.retry = null;
  refuseExpiring(node, group, Number.POSITIVE_INFINITY);
}
