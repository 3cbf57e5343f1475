/** A connection's invariants, which hold after every step. */
import { assert } from '../../base/assert.ts';
import { FIRST_LINE_BYTES_MAX } from './http/detect.ts';
import { PEER_FRAME_BYTES_MAX } from './peer-frame.ts';
import { COMMAND_BYTES_MAX, LINE_BYTES_MAX } from './resp/parser.ts';
import type { RespState } from './resp/state.ts';
import type { ProtocolState } from './state.ts';
import { FEATURES_KNOWN, KEPT_FRAME_BYTES_MAX, LONG_PAYLOAD_BYTES_MAX } from './wire.ts';

export function checkProtocol(state: ProtocolState): void {
  const { mode, tail, skipBytes } = state;
  if (state.resp !== null) checkResp(state, state.resp);
  state.http?.dialect.check();
  assert(mode !== 'unknown' || tail.used < FIRST_LINE_BYTES_MAX, 'memory-bound', 'a long line');
  if (mode === 'resp' || mode === 'unknown') return;
  const keptMax = mode === 'peer' ? PEER_FRAME_BYTES_MAX : KEPT_FRAME_BYTES_MAX;
  assert(tail.used < keptMax, 'memory-bound', 'a connection keeps more than one frame');
  assert(tail.used <= tail.bytes.length, 'internal', 'tail beyond its buffer');
  assert(skipBytes >= 0 && skipBytes <= LONG_PAYLOAD_BYTES_MAX, 'internal', 'skip out of range');
  assert(skipBytes === 0 || tail.used === 0, 'internal', 'a skipped frame is kept too');
  assert((state.features & ~FEATURES_KNOWN) === 0, 'internal', 'an unknown feature granted');
  const idle = tail.used === 0 && skipBytes === 0;
  assert(mode === 'frames' || mode === 'peer' || idle, 'internal', 'bytes kept by a closed stream');
  assert(mode === 'frames' || skipBytes === 0, 'internal', 'only client payloads are skipped');
}

function checkResp(
  { mode, tail }: ProtocolState,
  { flow, queue, watch, listing, longExec }: RespState,
): void {
  const isBounded = tail.used <= COMMAND_BYTES_MAX + LINE_BYTES_MAX + 1;
  assert(isBounded, 'memory-bound', 'a connection keeps more than one command');
  assert((queue?.bytes ?? 0) <= COMMAND_BYTES_MAX, 'memory-bound', 'a queue beyond its limit');
  assert((watch?.bytes ?? 0) <= COMMAND_BYTES_MAX, 'memory-bound', 'a watch beyond its limit');
  const isListed = queue === null || queue.replies.length >= queue.list.commands;
  assert(isListed, 'internal', 'a queued command without a reply');
  assert(listing === null || flow !== 'open', 'internal', 'a command may overtake KEYS');
  assert(longExec === null || flow === 'blocked', 'internal', 'a command may overtake EXEC');
  assert(mode === 'resp' || (queue ?? watch ?? listing) === null, 'internal', 'kept after closing');
}
