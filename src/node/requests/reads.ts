/** Linearizable reads: Raft confirms a read index, and the reads run once it is applied. */

import { expiringKeys } from '../../core/store/databases.ts';
import { store } from '../../core/store/step.ts';
import { STATUS } from '../../core/types.ts';
import type { Group, WaitingRead } from '../group.ts';
import { stampOf } from '../replication/log-clock.ts';
import type { NodeState } from '../state.ts';
import type { ReadRows } from './batch.ts';
import { answerOrDelay } from './expiring-reads.ts';
import { answerAll, refuse } from './requester.ts';

/** Processes the read rounds that Raft has confirmed or refused. */
export function resolveReadRounds(node: NodeState, group: Group): void {
  for (const { id, index } of group.readRounds.confirmed) {
    const round = takeRequested(group, id);
    if (round === null) continue;
    const { since, arrival, reads } = round;
    group.readRounds.safe.push({ index, since, arrival, reads });
  }
  // These reads did not run, so clients may retry them.
  for (const id of group.readRounds.refused) {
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

/** Evaluates every confirmed read whose index is applied. Call it before the next entry. */
export function runSafeReads(node: NodeState, group: Group): void {
  while (
    group.readRounds.safe.length > 0 &&
    group.readRounds.safe[0]!.index <= group.store.appliedIndex
  ) {
    const round = group.readRounds.safe.shift()!;
    const lane = node.storeOut.reads;
    const first = evaluate(node, group, round.reads, round.arrival.stamp);
    const mayBeDue = expiringKeys(group.store) > 0;
    const hasDue = mayBeDue && lane.hasStatus(STATUS.EXPIRY_PENDING, first);
    if (hasDue || group.readRounds.expiring.length > 0) answerOrDelay(node, group, round, first);
    else answerAll(node, round.reads.rows, lane, first);
    group.batch.reads.recycle(round.reads);
  }
}

/** Runs reads on the applied state. Returns the row of the first result. */
export function evaluate(node: NodeState, group: Group, { batch }: ReadRows, sentAt = 0): number {
  const first = node.storeOut.reads.count;
  const times = { stampNow: stampOf(node, group), logTime: 0, sentAt };
  store.step(group.store, { kind: 'read', batch, times }, node.now, node.storeOut);
  return first;
}
