/** Linearizable reads: Raft confirms a read index, and the reads run once it is applied. */
import { nextStamp } from '../../core/raft/time.ts';
import { store } from '../../core/store/step.ts';
import type { Group, WaitingRead } from '../group.ts';
import type { NodeState } from '../state.ts';
import type { ReadRows } from './batch.ts';
import { answerAll, refuse } from './requester.ts';

/** Processes the read rounds that Raft has confirmed or refused. */
export function resolveReadRounds(node: NodeState, group: Group): void {
  for (const { id, index } of group.readRounds.confirmed) {
    const round = takeRequested(group, id);
    if (round !== null)
      group.readRounds.safe.push({ index, since: round.since, reads: round.reads });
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
    const { reads } = group.readRounds.safe.shift()!;
    evaluate(node, group, reads);
    group.batch.reads.recycle(reads);
  }
}

export function evaluate(node: NodeState, group: Group, { batch, rows }: ReadRows): void {
  const lane = node.storeOut.reads;
  const first = lane.count;
  const stampNow = stampOf(node, group);
  store.step(group.store, { kind: 'read', batch, stampNow }, node.now, node.storeOut);
  answerAll(node, rows, lane, first);
}

/** The stamp that an entry written now would get; a follower knows only what it has applied. */
export function stampOf(node: NodeState, group: Group): number {
  const { leading } = group.raft;
  return leading === null
    ? group.store.logTime
    : nextStamp(group.raft, leading, node.wall, node.now);
}
