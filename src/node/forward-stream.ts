/** Requests that a node passed on to one leader in one term: see forwarding.ts. */
import type { Millis, Term } from '../base/units.ts';
import type { Member } from '../core/types.ts';
import { ReadGather, type ReadRows } from './batch.ts';

/** From this fraction of the window on, the bytes in flight count as large. */
const LARGE_PER_WINDOW = 16;

export interface Outstanding {
  readonly sequence: number;
  readonly since: Millis;
  sentAt: Millis;
  /** The last question that was asked before it was sent. */
  question: number;
  readonly requests: ReadRows;
}

export interface ForwardStream {
  /** Tells the leader this stream from others of ours, whatever became of them. */
  readonly nonce: number;
  readonly leader: Member;
  readonly term: Term;
  nextSequence: number;
  /** The last batch that was sent. Later ones wait for room in the window. */
  sentSequence: number;
  /** How often the leader was asked how far it is, and when it last was. */
  questions: number;
  askedAt: Millis;
  outstanding: Outstanding[];
  gathered: ReadGather;
  gatheredBytes: number;
  /** Of all requests that have no answer yet. */
  waitingBytes: number;
  /** The part of `waitingBytes` that was sent. */
  sentBytes: number;
  /** The leader has asked us not to read from writing clients until then. */
  pausedUntil: Millis;
}

/**
 * Batches from the oldest without an answer on: the leader remembers its answers to all of these, for
 * it learns only with the next batch which of them we need no more.
 */
export function windowOf({ outstanding, nextSequence }: ForwardStream): number {
  const oldest = outstanding[0];
  return oldest === undefined ? 0 : nextSequence - oldest.sequence;
}

/**
 * Whether the stream goes on although its leader has been silent for an election timeout. Heartbeats queue
 * behind large entries, so the leader is probably still there unless the term has changed. Small requests
 * explain no silence: they end at once, and their clients can try another node.
 */
export function outlastsSilence(stream: ForwardStream, term: Term, windowBytes: number): boolean {
  return term === stream.term && stream.sentBytes * LARGE_PER_WINDOW >= windowBytes;
}

export function newStream(leader: Member, term: Term, nonce: number): ForwardStream {
  return {
    nonce,
    leader,
    term,
    nextSequence: 1,
    sentSequence: 0,
    questions: 0,
    askedAt: 0 as Millis,
    outstanding: [],
    gathered: new ReadGather(),
    gatheredBytes: 0,
    waitingBytes: 0,
    sentBytes: 0,
    pausedUntil: 0 as Millis,
  };
}
