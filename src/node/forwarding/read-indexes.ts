/**
 * The leader's side of follower reads (follower-reads.ts): confirms a read index and tells it.
 *
 * The index also covers the writes that the follower has forwarded. Its clients may have been told
 * that their outcome is unknown, and a later read must still run after them.
 */
import { type LogIndex, ZERO_INDEX } from '../../base/units.ts';
import { FORWARD_TYPE } from '../../core/forward/codec.ts';
import {
  encodeReadIndex,
  type ReadIndexMessage,
  readReadIndex,
} from '../../core/forward/read-index.ts';
import { CHANNEL, type PeerFrameView } from '../../core/protocol/peer-frame.ts';
import type { Member } from '../../core/types.ts';
import { type Group, isLeading } from '../group.ts';
import { isTied } from '../repair/hash-checks.ts';
import { stampOf } from '../replication/log-clock.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { startReadRound } from '../requests/reads.ts';
import { type NodeState, wake } from '../state.ts';
import type { ServedStream } from './leader.ts';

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
  const { readRounds } = group;
  const { questions } = readRounds;
  readRounds.questions = [];
  let minIndex = ZERO_INDEX;
  for (const { stream, message } of questions) {
    if (stream.lastWrite > minIndex) minIndex = stream.lastWrite;
    group.counters.reads += message.value;
  }
  const isShared = hasRound && minIndex <= group.raft.commitIndex;
  const id = isShared ? readRounds.nextId - 1 : startReadRound(node, group, minIndex);
  readRounds.asked.push({ id, stamp: stampOf(node, group), questions });
}

/** Raft has confirmed round `id` with `index`, or refused it with index 0. */
export function answerIndexQuestions(node: NodeState, group: Group, id: number, index: LogIndex) {
  const { asked } = group.readRounds;
  const at = asked.findIndex((round) => round.id === id);
  if (at < 0) return;
  const { stamp, questions } = asked.splice(at, 1)[0]!;
  for (const question of questions) {
    const isNews = index > question.message.index;
    if (isNews) stepRaft(node, group, { kind: 'tell-commit', member: question.stream.from });
    answer(node, question, index, stamp);
  }
}

function answer(node: NodeState, question: IndexQuestion, index: LogIndex, stamp: number): void {
  const { from, group } = question.stream;
  const { nonce, term, sequence } = question.message;
  const head = { channel: CHANNEL.FORWARD, type: FORWARD_TYPE.INDEX_ANSWER, group: group.id };
  node.peers!.send(from, head, [encodeReadIndex({ nonce, term, sequence, index, value: stamp })]);
}
