/** Linearizable reads: Raft confirms a read index, and the reads run once it is applied. */
import { nextStamp } from '../core/raft/time.ts';
import { store } from '../core/store/step.ts';
import type { ReadRows } from './batch.ts';
import type { Group, WaitingRead } from './group.ts';
import { answerAll, refuse } from './owners.ts';
import type { NodeState } from './state.ts';

/** Processes the read rounds that Raft has confirmed or refused. */
export function sortReads(node: NodeState, group: Group): void {
  for (const { id, index } of group.confirmed) {
    const asked = takeAsked(group, id);
    if (asked !== null) group.safe.push({ index, since: asked.since, reads: asked.reads });
  }
  // These reads did not run, so clients may retry them.
  for (const id of group.unconfirmed) {
    const asked = takeAsked(group, id);
    if (asked !== null) refuse(node, asked.reads.rows, 'UNAVAILABLE');
  }
  group.confirmed = [];
  group.unconfirmed = [];
}

function takeAsked(group: Group, id: number): WaitingRead | null {
  const at = group.asked.findIndex((asked) => asked.id === id);
  return at < 0 ? null : group.asked.splice(at, 1)[0]!;
}

/** Evaluates every confirmed read whose index is applied. Call it before the next entry. */
export function runSafeReads(node: NodeState, group: Group): void {
  while (group.safe.length > 0 && group.safe[0]!.index <= group.store.appliedIndex) {
    const { reads } = group.safe.shift()!;
    evaluate(node, group, reads);
    group.reads.giveBack(reads);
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
