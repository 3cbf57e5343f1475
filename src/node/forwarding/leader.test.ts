import { describe, expect, test } from 'vitest';
import { ERROR_CODES } from '../../base/errors.ts';
import { encodeUtf8 } from '../../base/text.ts';
import { logIndex } from '../../base/units.ts';
import {
  FORWARD_ROWS_MAX,
  REPLY_HEAD_BYTES,
  type ReplyRow,
  ROW_KIND,
  readReplyRow,
  STREAMS_PER_BOOT,
} from '../../core/forward/codec.ts';
import { PeerFrameWriter } from '../../core/protocol/peer-frame.ts';
import { ResultLane } from '../../core/results.ts';
import { STATUS, VALUE_BYTES_MAX } from '../../core/types.ts';
import { NODE_DEFAULTS } from '../config.ts';
import type { Group } from '../group.ts';
import { ROW_RESERVED_BYTES, ServedStreams } from '../requests/served-streams.ts';
import type { NodeState } from '../state.ts';
import { sendServedReplies } from './leader.ts';

const LEADER_STREAM = { nonce: 1, term: 1, sequence: 1, lowestUnanswered: 1, count: 0 };

function newServed(): ServedStreams {
  const { forwardReplyBytesMax, forwardKeptBytesMax } = NODE_DEFAULTS;
  return new ServedStreams(forwardReplyBytesMax, forwardKeptBytesMax);
}

/** Answers a batch with values of these sizes, and returns the reply that is sent. */
function replyTo(valueBytes: readonly number[], kind: 'read' | 'write' = 'read'): Uint8Array {
  const served = newServed();
  const from = { id: 2, store: 's' } as never;
  const group = { id: 0, store: { settings: { featureLevel: 8 } } } as Group;
  const stream = served.stream(from, group, LEADER_STREAM)!;
  const requester = served.open(stream, 1, valueBytes.length);
  const value = new Uint8Array(VALUE_BYTES_MAX);
  for (const [slot, bytes] of valueBytes.entries()) {
    const lane = new ResultLane();
    lane.push(STATUS.VALUE, 1, value, 0, bytes);
    if (kind === 'read') served.markRead(requester.id, slot);
    requester.complete(slot, lane, 0);
  }
  const sent: Uint8Array[] = [];
  const peers = { send: (_to: unknown, _head: unknown, [body]: Uint8Array[]) => sent.push(body!) };
  sendServedReplies({ served, peers } as unknown as NodeState);
  expect(sent).toHaveLength(1);
  return sent[0]!;
}

interface DecodedRow {
  readonly kind: number;
  readonly status: number;
  readonly revision: number;
  readonly bytes: Uint8Array;
}

function rowsOf(reply: Uint8Array, count: number): DecodedRow[] {
  const row: ReplyRow = { kind: 0, status: 0, revision: 0, at: 0, bytes: 0 };
  let at = REPLY_HEAD_BYTES;
  return Array.from({ length: count }, () => {
    at = readReplyRow(reply, at, reply.length, row);
    expect(at).toBeGreaterThan(0);
    return { ...row, bytes: reply.slice(row.at, row.at + row.bytes) };
  });
}

const fits = (reply: Uint8Array): boolean => !new PeerFrameWriter().wouldExceed(reply.length);

describe('below feature level 9, the reply to one batch fits into a frame', () => {
  test('a read whose value does not fit is refused', () => {
    const reply = replyTo(Array.from({ length: 100 }, () => 256 * 1024));
    expect(fits(reply)).toBe(true);
    const rows = rowsOf(reply, 100);
    // A frame holds a little over 16 MiB.
    const refused = rows.filter(({ kind }) => kind === ROW_KIND.REFUSED);
    expect(refused.every(({ bytes }) => `${bytes}` === `${encodeUtf8('OVERLOADED')}`)).toBe(true);
    expect(100 - refused.length).toBe(64);
  });

  test('the padding after each value is counted', () => {
    // A value with header and padding takes 4,120 bytes. Use two rows more than fit.
    const rows = Math.floor(NODE_DEFAULTS.forwardReplyBytesMax / 4_120) + 2;
    expect(fits(replyTo(Array.from({ length: rows }, () => 4_097)))).toBe(true);
  });

  test('an applied write is not refused: its result is dropped', () => {
    const values = Array.from({ length: 100 }, () => 256 * 1024);
    const rows = rowsOf(replyTo(values, 'write'), 100);
    expect(rows.every(({ kind }) => kind === ROW_KIND.RESULT)).toBe(true);
    const dropped = rows.filter(({ status }) => status === STATUS.APPLIED_RESULT_DROPPED);
    expect(dropped).toHaveLength(36);
    expect(dropped.every(({ bytes, revision }) => bytes.length === 0 && revision === 1)).toBe(true);
  });

  test('a full batch can return one value of the maximum size', () => {
    const values = Array.from({ length: FORWARD_ROWS_MAX }, () => ROW_RESERVED_BYTES);
    values[7] = VALUE_BYTES_MAX;
    const reply = replyTo(values);
    expect(fits(reply)).toBe(true);
    const rows = rowsOf(reply, values.length);
    expect(rows.every(({ kind }) => kind === ROW_KIND.RESULT)).toBe(true);
    expect(rows[7]!.bytes).toHaveLength(VALUE_BYTES_MAX);
  });

  test('every error code fits into the space reserved for a row', () => {
    const longest = Math.max(...ERROR_CODES.map((code) => code.length));
    expect(longest).toBeLessThanOrEqual(ROW_RESERVED_BYTES);
  });
});

test('a follower has one stream at a time, and its sequence survives any silence', () => {
  const served = newServed();
  const from = { id: 2, store: 's' } as never;
  const group = { id: 0, raft: { currentTerm: 1 } } as Group;
  const open = (number: number, boot: number) =>
    served.stream(from, group, { nonce: boot * STREAMS_PER_BOOT + number, term: 1 });
  open(1, 7)!.lastSequence = 5;
  served.forgetSilent(50);
  expect(open(1, 7)!.lastSequence).toBe(5);
  expect([open(2, 7), open(0, 6)].every((stream) => stream?.lastSequence === 0)).toBe(true);
  expect(open(1, 7)).toBe(null);
});

test('requests of an abandoned stream are not answered in the next stream', () => {
  const served = newServed();
  const from = { id: 2, store: 's' } as never;
  const group = { id: 0 } as Group;
  const requester = served.open(served.stream(from, group, LEADER_STREAM)!, 1, 1);
  const next = served.stream(from, group, { nonce: 2, term: 1 })!;
  // The old stream's write is in flight, so the new stream's requests run after it.
  requester.noteEntry!(group.id, logIndex(9), false);
  expect(served.open(next, 1, 1).lastEntry!(group.id)).toBe(9);
  requester.endUnknown(0);
  const peers = { send: () => expect.unreachable() };
  sendServedReplies({ served, peers } as unknown as NodeState);
});
