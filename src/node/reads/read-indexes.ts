/**
 * The leader's side of follower reads (follower-reads.ts): confirms a read index and tells it.
 *
 * 1. The index also covers the writes that the follower has forwarded. Its clients may have been told
 *    that their outcome is unknown, and a later read must still run after them.
 * 2. A question shows that its sender was in our term after its reads had arrived. With up to three
 *    voters that makes a quorum, so it needs no read round.
 */
import { type LogIndex, ZERO_INDEX } from '../../base/units.ts';
import { FORWARD_TYPE } from '../../core/forward/codec.ts';
import {
  encodeReadIndex,
  type ReadIndexMessage,
  readReadIndex,
} from '../../core/forward/read-index.ts';
import { CHANNEL, type PeerFrameView } from '../../core/protocol/peer-frame.ts';
import { isConfirmedWith } from '../../core/raft/reads.ts';
import type { Member } from '../../core/types.ts';
import type { ServedStream } from '../forwarding/leader.ts';
import { type Group, isLeading, isTied } from '../group.ts';
import { stampOf } from '../replication/log-clock.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { type NodeState, wake } from '../state.ts';
import { startReadRound } from './read-round.ts';

export interface IndexQuestion {
  readonly stream: ServedStream;
  readonly message: ReadIndexMessage;
}

/** The questions of one turn, which wait for Raft's read round `id`. */
export interface IndexRound {
  readonly id: number;
  readonly stamp: number;
  readonly questions: readonly IndexQuestion[];
}

export function receiveIndexQuestion(
  node: NodeState,
  group: Group,
  view: PeerFrameView,
  from: Member,
): void {
  const message = readReadIndex(view.bytes, view.bodyAt, view.bodyAt + view.bodyBytes);
  if (message === null) node.counters.badFrames++;
  if (message === null || !isLeading(group) || group.raft.currentTerm !== message.term) return;
  const stream = node.served.stream(from, group, message);
  if (stream === null) return;
  wake(node, group);
  if (isTied(group)) answer(node, { stream, message }, ZERO_INDEX, 0);
  else group.readRounds.questions.push({ stream, message });
}

/** Runs after the turn's writes are proposed. `hasRound`: that has started a read round. */
export function confirmIndexQuestions(node: NodeState, group: Group, hasRound: boolean): void {
  const { readRounds, raft } = group;
  const stamp = stampOf(node, group);
  const questions: IndexQuestion[] = [];
  let minIndex = ZERO_INDEX;
  for (const question of readRounds.questions.splice(0)) {
    const { stream, message } = question;
    group.counters.reads += message.value;
    if (stream.lastWrite <= raft.commitIndex && isConfirmedWith(raft, stream.from)) {
      answer(node, question, raft.commitIndex, stamp);
      continue;
    }
    questions.push(question);
    if (stream.lastWrite > minIndex) minIndex = stream.lastWrite;
  }
  if (questions.length === 0) return;
  const isShared = hasRound && minIndex <= raft.commitIndex;
  const id = isShared ? readRounds.nextId - 1 : startReadRound(node, group, minIndex);
  readRounds.asked.push({ id, stamp, questions });
}

/** Raft has confirmed round `id` with `index`, or refused it with index 0. */
export function answerIndexQuestions(node: NodeState, group: Group, id: number, index: LogIndex) {
  const { asked } = group.readRounds;
  const at = asked.findIndex((round) => round.id === id);
  if (at < 0) return;
  const { stamp, questions } = asked.splice(at, 1)[0]!;
  for (const question of questions) answer(node, question, index, stamp);
}

function answer(node: NodeState, question: IndexQuestion, index: LogIndex, stamp: number): void {
  const { from, group } = question.stream;
  const { nonce, term, sequence, index: known } = question.message;
  if (index > known) stepRaft(node, group, { kind: 'tell-commit', member: from });
  const head = { channel: CHANNEL.FORWARD, type: FORWARD_TYPE.INDEX_ANSWER, group: group.id };
  node.peers!.send(from, head, [encodeReadIndex({ nonce, term, sequence, index, value: stamp })]);
}
