/**
 * The leader's side of the barrier: it confirms an index as for its own reads, and tells it.
 *
 * 1. A question shows that its sender's replica was in our term after its round had begun. With up
 *    to three voters that makes a quorum, so it needs no read round. A node without the replica may
 *    have voted in a later term before it dropped it, and shows nothing.
 * 2. For follower reads, the index also covers the writes that the follower has forwarded. Its
 *    clients may have been told that their outcome is unknown, and a later read must still run after
 *    them.
 * 3. A question without reads is a feed's. Its sender becomes a listener (listeners.ts).
 */

import { type LogIndex, ZERO_INDEX } from '../../base/units.ts';
import { encodeFields, FieldReader } from '../../core/body-fields.ts';
import { FORWARD_TYPE } from '../../core/forward/codec.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import { isConfirmedWith } from '../../core/raft/reads.ts';
import type { Member } from '../../core/types.ts';
import { wake } from '../common.ts';
import { type Group, isLeading, isTied } from '../group.ts';
import type { Answer, IndexQuestion } from '../group-state/feed.ts';
import { stampOf } from '../replication/log-clock.ts';
import { startReadRound } from '../replication/read-round.ts';
import { stepRaft } from '../replication/step-raft.ts';
import type { BarrierView, ReadIndexView } from './view.ts';

const REFUSED = { index: 0, stamp: 0 };

export function receiveQuestion(node: ReadIndexView, group: Group, from: Member, body: Uint8Array) {
  const fields = new FieldReader(body);
  const question: IndexQuestion = {
    from,
    nonce: fields.number(),
    term: fields.number(),
    round: fields.number(),
    known: fields.number(),
    reads: fields.number(),
    stream: null,
    asker: null,
  };
  if (!fields.isValid) node.counters.badFrames++;
  if (!fields.isValid || !isLeading(group) || group.raft.currentTerm !== question.term) return;
  if (question.reads === 0) node.feeds.listeners.add(node, group, from);
  else {
    question.stream = node.served.stream(from, group, question);
    if (question.stream === null) return;
  }
  addQuestion(node, group, question);
}

export function addQuestion(node: BarrierView, group: Group, question: IndexQuestion): void {
  wake(node, group);
  group.readRounds.questions.push(question);
}

/** Runs after the turn's writes are proposed. `hasRound`: that has started a read round. */
export function confirmIndexQuestions(node: ReadIndexView, group: Group, hasRound: boolean): void {
  const { readRounds, raft } = group;
  const stamp = stampOf(node, group);
  const questions: IndexQuestion[] = [];
  let minIndex = ZERO_INDEX;
  for (const question of readRounds.questions.splice(0)) {
    const { from, known, reads, stream } = question;
    const lastWrite = stream?.lastWrite ?? ZERO_INDEX;
    group.counters.reads += reads;
    if (isTied(group)) answer(node, group, question, REFUSED);
    else if (known > 0 && lastWrite <= raft.commitIndex && isConfirmedWith(raft, from)) {
      answer(node, group, question, { index: raft.commitIndex, stamp });
    } else {
      questions.push(question);
      if (lastWrite > minIndex) minIndex = lastWrite;
    }
  }
  if (questions.length === 0) return;
  const isShared = hasRound && minIndex <= raft.commitIndex;
  const id = isShared ? readRounds.nextId - 1 : startReadRound(node, group, minIndex);
  readRounds.asked.push({ id, stamp, questions });
}

/** Raft has confirmed round `id` with `index`, or refused it with index 0. */
export function answerIndexQuestions(
  node: ReadIndexView,
  group: Group,
  id: number,
  index: LogIndex,
) {
  const { asked } = group.readRounds;
  const at = asked.findIndex((round) => round.id === id);
  if (at < 0) return;
  const { stamp, questions } = asked.splice(at, 1)[0]!;
  for (const question of questions) answer(node, group, question, { index, stamp });
}

function answer(
  node: ReadIndexView,
  group: Group,
  question: IndexQuestion,
  { index, stamp }: Pick<Answer, 'index' | 'stamp'>,
): void {
  const { id, store, routing } = group;
  const { from, nonce, term, round, known, reads, asker } = question;
  const { floors, latest } = node.feeds.history;
  const floor = (latest[id] ?? -1) >= 0 ? floors[id]! : store.revision;
  if (reads === 0 && index > 0) routing.journal.awaitedIndex = index;
  if (index > known) stepRaft(node, group, { kind: 'tell-commit', member: from });
  if (asker !== null) {
    asker.take({ round, index, stamp, floor });
    return;
  }
  const fields = [nonce, term, round, index, stamp];
  if (reads === 0) fields.push(floor);
  const head = { channel: CHANNEL.FORWARD, type: FORWARD_TYPE.INDEX_ANSWER, group: id };
  node.peers!.send(from, head, [encodeFields(fields)]);
}
