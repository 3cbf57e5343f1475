/**
 * Splits a connection's bytes into frames.
 *
 * 1. A frame that arrives complete is parsed in place. A partial frame is copied into `tail` and
 *    parsed there.
 * 2. Rows never depend on how the bytes were split, except that the node may refuse a partial frame
 *    when it lacks buffer space.
 * 3. A refused payload is skipped, not buffered.
 * 4. A write that may have a long string goes through long-frame.ts first.
 */

import { assert } from '../../base/assert.ts';
import { getU32BE } from '../../base/bytes.ts';
import { VALUE_BYTES_MAX } from '../types.ts';
import { pushCall } from './call.ts';
import { readFrameHeader, readPayload } from './frame.ts';
import { emptyGather, gatherUpTo, takeGathered } from './gather.ts';
import { grantFeatures, readHello } from './hello.ts';
import { LongFrame, mayBeLong } from './long-frame.ts';
import { pushAuth, pushChecked } from './native-rights.ts';
import { PEER_HEADER_BYTES, peerFrameBytes } from './peer-frame.ts';
import { type ProtocolOut, signLast } from './requests.ts';
import { closeProtocol, mayParse, NO_BYTES, type ProtocolState } from './state.ts';
import {
  FEATURE,
  FRAME_HEADER_BYTES,
  isCall,
  LONG_PAYLOAD_BYTES_MAX,
  PAYLOAD_BYTES_MAX,
  REQUEST,
  ROLE,
} from './wire.ts';

/** Returns the part of `bytes` that it may not parse yet. */
export function receive(state: ProtocolState, bytes: Uint8Array, out: ProtocolOut): Uint8Array {
  let at = 0;
  while (at < bytes.length && mayParse(state, out)) at = advance(state, bytes, at, out);
  return at === bytes.length || state.mode === 'closed' ? NO_BYTES : bytes.subarray(at);
}

/** Drops the partial frame and skips its rest. A peer takes no error replies, so it is closed. */
export function refusePartialFrame(state: ProtocolState, out: ProtocolOut): void {
  const { tail } = state;
  const { frame, requests } = out;
  assert(tail.used >= FRAME_HEADER_BYTES, 'internal', 'no frame is open');
  if (state.mode === 'peer') {
    closeProtocol(state, 'OVERLOADED', out);
    return;
  }
  setFrameSource(out, tail.bytes, 0, tail.used);
  readFrameHeader(frame);
  frame.flags |= state.flags;
  requests.pushError(state.connection, frame, 'OVERLOADED');
  state.greeted = true;
  state.skipBytes = FRAME_HEADER_BYTES + frame.payloadBytes - tail.used;
  emptyGather(tail);
}

export function repeatFrame(state: ProtocolState, frame: Uint8Array, out: ProtocolOut): void {
  setFrameSource(out, frame, 0, frame.length);
  consumeClient(state, out);
}

/** Consumes some of `bytes` from `at` and returns the next offset. */
function advance(state: ProtocolState, bytes: Uint8Array, at: number, out: ProtocolOut): number {
  if (state.skipBytes > 0) {
    const skipped = Math.min(state.skipBytes, bytes.length - at);
    state.skipBytes -= skipped;
    return at + skipped;
  }
  if (state.long !== null) return continueLong(state, bytes, at, out);
  return state.tail.used > 0
    ? continuePartial(state, bytes, at, out)
    : readInPlace(state, bytes, at, out);
}

function continueLong(state: ProtocolState, bytes: Uint8Array, at: number, out: ProtocolOut) {
  return state.long!.receive(bytes, at, (frame) => repeatFrame(state, frame, out));
}

/** Parses the next frame in place. `tail` is empty. */
function readInPlace(
  state: ProtocolState,
  bytes: Uint8Array,
  at: number,
  out: ProtocolOut,
): number {
  setFrameSource(out, bytes, at, bytes.length);
  const consumed = consume(state, out);
  if (consumed === 0) return gatherUpTo(state.tail, bytes.length - at, bytes, at);
  state.skipBytes = Math.max(0, consumed - (bytes.length - at));
  return Math.min(at + consumed, bytes.length);
}

/** Continues the partial frame in `tail`. */
function continuePartial(
  state: ProtocolState,
  bytes: Uint8Array,
  at: number,
  out: ProtocolOut,
): number {
  const { tail } = state;
  const next = gatherUpTo(tail, wantedBytes(state), bytes, at);
  const had = tail.used;
  setFrameSource(out, tail.bytes, 0, had);
  const consumed = consume(state, out);
  if (consumed === 0) return next;
  emptyGather(tail);
  state.skipBytes = consumed - had;
  return next;
}

function setFrameSource(out: ProtocolOut, source: Uint8Array, at: number, to: number): void {
  out.frame.source = source;
  out.frame.at = at;
  out.frame.to = to;
}

/** How many bytes `tail` needs: first the header, then the whole frame. */
function wantedBytes(state: ProtocolState): number {
  const { bytes, used } = state.tail;
  if (state.mode === 'peer') {
    return used < PEER_HEADER_BYTES ? PEER_HEADER_BYTES : peerFrameBytes(bytes, 0);
  }
  return used < FRAME_HEADER_BYTES ? FRAME_HEADER_BYTES : FRAME_HEADER_BYTES + getU32BE(bytes, 8);
}

/**
 * Parses `out.frame` and returns its length, or 0 if it needs more bytes. The length of a refused
 * frame may exceed the bytes received.
 */
function consume(state: ProtocolState, out: ProtocolOut): number {
  return state.mode === 'peer' ? consumePeer(state, out) : consumeClient(state, out);
}

function consumeClient(state: ProtocolState, out: ProtocolOut): number {
  const { frame } = out;
  if (frame.to - frame.at < FRAME_HEADER_BYTES) return 0;
  if (!readFrameHeader(frame)) {
    // With a wrong magic, no header field is valid, not even seq.
    frame.command = 0;
    frame.flags = 0;
    frame.seq = 0;
    return refuseAndClose(state, out);
  }
  if (frame.payloadBytes > VALUE_BYTES_MAX) {
    const takesLong = (state.features & FEATURE.LONG_FRAMES) !== 0;
    const bytesMax = takesLong ? LONG_PAYLOAD_BYTES_MAX : PAYLOAD_BYTES_MAX;
    if (frame.payloadBytes > bytesMax) return refuseAndClose(state, out);
    if (takesLong && mayBeLong(frame.command) && state.long === null && state.login.wait === null) {
      state.long = new LongFrame(state, out);
      return FRAME_HEADER_BYTES;
    }
  }
  let verdict = readPayload(frame);
  if (verdict === 'MORE') return 0;
  const isTransaction = verdict === null && frame.command === REQUEST.TRANSACTION;
  // Only a node may stage a value.
  if (isTransaction && frame.transaction.hasStaged && state.long === null) verdict = 'MALFORMED';
  frame.flags |= state.flags;
  if (verdict !== null) out.requests.pushError(state.connection, frame, verdict);
  else if (frame.command === REQUEST.HELLO) handleHello(state, out);
  else if (isCall(frame.command)) pushCall(state.login, out, state.long?.upload ?? null);
  else if (frame.command === REQUEST.AUTH) pushAuth(state.login, out);
  else if (state.login.rights.isAll) out.requests.push(state.connection, frame);
  else pushChecked(state.login, out);
  if (isTransaction && frame.transaction.hasFlush) signLast(out, state.login);
  if (frame.command === REQUEST.GET && mayStream(state)) out.requests.mayStreamLast();
  state.greeted = true;
  out.charge();
  return FRAME_HEADER_BYTES + frame.payloadBytes;
}

/** A streamed frame is typed, and no other reply may come between its pieces. */
const mayStream = ({ features }: ProtocolState): boolean =>
  (features & ~FEATURE.REDIRECT) === (FEATURE.LONG_FRAMES | FEATURE.TYPED);

function consumePeer(state: ProtocolState, out: ProtocolOut): number {
  const { source, at, to } = out.frame;
  if (to - at < PEER_HEADER_BYTES) return 0;
  const total = peerFrameBytes(source, at);
  if (total === 0) {
    closeProtocol(state, 'BAD_FRAME', out);
    return to - at;
  }
  if (to - at < total) return 0;
  const gathered = source === state.tail.bytes;
  const bytes = gathered ? takeGathered(state.tail) : source.subarray(at, at + total);
  out.peerFrames.push({ connection: state.connection, bytes });
  return total;
}

/** HELLO fixes the connection's role and features, so it must be the first frame. */
function handleHello(state: ProtocolState, out: ProtocolOut): void {
  const { frame } = out;
  const hello = state.greeted
    ? 'MALFORMED'
    : readHello(frame.source, frame.valueAt, frame.valueBytes);
  if (typeof hello === 'string') {
    out.requests.pushError(state.connection, frame, hello);
    return;
  }
  out.requests.push(state.connection, frame);
  if (hello.role === ROLE.PEER) state.mode = 'peer';
  else grantFeatures(state, hello.features);
}

function refuseAndClose(state: ProtocolState, out: ProtocolOut): number {
  out.requests.pushError(state.connection, out.frame, 'BAD_FRAME');
  closeProtocol(state, 'BAD_FRAME', out);
  return out.frame.to - out.frame.at;
}
