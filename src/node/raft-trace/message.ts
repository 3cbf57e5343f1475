/**
 * Converts Raft messages to trace messages. Sender and receiver must trace a message identically,
 * so the result depends only on its content.
 *
 * 1. An append's commit index is capped at the last index that it carries or proves.
 * 2. A heartbeat is traced as an append without entries, because it and its reply are checked like
 *    one. etcd's heartbeat type implies no check. The `heartbeat` property marks it.
 * 3. Pre-votes and TimeoutNow are not traced.
 */
import { unreachable } from '../../base/assert.ts';
import type { Append, AppendReply, Message, Vote, VoteReply } from '../../core/raft/message.ts';
import type { Member } from '../../core/types.ts';
import type { TraceDetail, TraceMessage, TraceName, TraceType } from './event.ts';

export interface TracedMessage {
  readonly sent: TraceName;
  readonly received: TraceName;
  readonly detail: TraceDetail;
}

/** Null: the message is not traced. */
export function tracedMessage(message: Message): TracedMessage | null {
  switch (message.type) {
    case 'append':
      return tracedAppend(message);
    case 'append-reply':
      return tracedAppendReply(message);
    case 'vote':
      return tracedVote(message);
    case 'vote-reply':
      return tracedVoteReply(message);
    case 'pre-vote':
    case 'pre-vote-reply':
    case 'timeout-now':
      return null;
    default:
      return unreachable(message);
  }
}

interface Envelope {
  readonly from: Member;
  readonly to: Member;
  readonly term: number;
}

/** Omitted fields are zero or false. */
export function newMessage(
  type: TraceType,
  { from, to, term }: Envelope,
  fields: Partial<TraceMessage>,
): TraceMessage {
  const rest = { logTerm: 0, index: 0, entries: 0, commit: 0, reject: false };
  return { type, term, from: `${from.id}`, to: `${to.id}`, ...rest, ...fields };
}

function tracedAppend(append: Append): TracedMessage {
  const { previousIndex: index, previousTerm: logTerm, commitIndex, entries } = append;
  const commit = Math.min(commitIndex, index + entries.length);
  const msg = newMessage('MsgApp', append, { logTerm, index, entries: entries.length, commit });
  return {
    sent: 'SendAppendEntriesRequest',
    received: 'ReceiveAppendEntriesRequest',
    detail: entries.length === 0 ? { msg, prop: { heartbeat: true } } : { msg },
  };
}

function tracedAppendReply(reply: AppendReply): TracedMessage {
  const { accepted, matchIndex, rejectedIndex, hintTerm: logTerm } = reply;
  const fields = accepted ? { index: matchIndex } : { index: rejectedIndex, logTerm, reject: true };
  return {
    sent: 'SendAppendEntriesResponse',
    received: 'ReceiveAppendEntriesResponse',
    detail: { msg: newMessage('MsgAppResp', reply, fields) },
  };
}

function tracedVote(vote: Vote): TracedMessage {
  const { lastIndex: index, lastTerm: logTerm } = vote;
  return {
    sent: 'SendRequestVoteRequest',
    received: 'ReceiveRequestVoteRequest',
    detail: { msg: newMessage('MsgVote', vote, { index, logTerm }) },
  };
}

function tracedVoteReply(reply: VoteReply): TracedMessage {
  return {
    sent: 'SendRequestVoteResponse',
    received: 'ReceiveRequestVoteResponse',
    detail: { msg: newMessage('MsgVoteResp', reply, { reject: !reply.granted }) },
  };
}
