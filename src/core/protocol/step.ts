/**
 * The server side of the wire protocol: turns a connection's bytes into request rows.
 *
 * Each connection has its own state, and all share the turn's outbox. The machine sends no replies.
 * The node writes them with writer.ts, or with resp/answer.ts if the client speaks Redis' protocol.
 * HTTP is different: it gives calls instead of rows, and writes its own output (http/state.ts).
 *
 * Each request uses up some of the outbox's credit. Without credit, input waits in the backlog.
 */
import { unreachable } from '../../base/assert.ts';
import { concatBytes } from '../../base/bytes.ts';
import { type Millis, NEVER } from '../../base/units.ts';
import type { Core } from '../core.ts';
import { checkProtocol } from './check.ts';
import { appendGather, takeGathered } from './gather.ts';
import { detectHttp, mayBeHttp } from './http/detect.ts';
import { beginHttp, receiveHttp, refusePartialHttp } from './http/step.ts';
import type { Wait } from './logins.ts';
import type { ProtocolOut } from './requests.ts';
import { newRespState } from './resp/state.ts';
import { receiveResp, refuseHeld, repeatResp, resumeResp } from './resp/stream.ts';
import {
  initProtocol,
  mayParse,
  NO_BYTES,
  type ProtocolConfig,
  type ProtocolEvent,
  type ProtocolState,
} from './state.ts';
import { receive, refusePartialFrame, repeatFrame } from './stream.ts';
import { FRAME_FIRST_BYTE } from './wire.ts';

export const protocol: Core<ProtocolConfig, ProtocolState, ProtocolEvent, ProtocolOut> = {
  init: initProtocol,
  step(state, event, now, out) {
    switch (event.kind) {
      case 'received':
        if (state.mode === 'unknown') detect(state, event.bytes, now, out);
        else receiveBytes(state, event.bytes, now, out);
        break;
      case 'buffer-full':
        if (state.mode === 'resp') refuseHeld(state, out);
        else if (state.http !== null) refusePartialHttp(state, out);
        else if (state.long !== null) state.long.refuse({ code: 'OVERLOADED' });
        else refusePartialFrame(state, out);
        break;
      case 'resume':
        if (state.login.wait?.isAnswered === true) endWait(state, state.login.wait, out);
        if (state.mode === 'resp') resumeResp(state, out);
        if (state.backlog.length > 0) state.backlog = parse(state, state.backlog, now, out);
        break;
      default:
        unreachable(event);
    }
  },
  deadline: () => NEVER,
  check: checkProtocol,
};

/** Runs the request that has waited for its password. It may have to wait again. */
function endWait(state: ProtocolState, wait: Wait, out: ProtocolOut): void {
  if (state.mode === 'closed') return;
  if (wait.request instanceof Uint8Array) repeatFrame(state, wait.request, out);
  else repeatResp(state, wait.request, out);
  if (state.login.wait === wait) state.login.wait = null;
}

function receiveBytes(
  state: ProtocolState,
  bytes: Uint8Array,
  now: Millis,
  out: ProtocolOut,
): void {
  const rest = state.backlog.length > 0 ? bytes : parse(state, bytes, now, out);
  // The port takes its bytes back after the turn.
  if (rest.length > 0) state.backlog = concatBytes([state.backlog, rest]);
}

/** Returns the bytes that must wait. */
function parse(state: ProtocolState, bytes: Uint8Array, now: Millis, out: ProtocolOut): Uint8Array {
  if (state.mode === 'closed') return NO_BYTES;
  if (!mayParse(state, out)) return bytes;
  if (state.http !== null) return receiveHttp(state, bytes, now, out);
  return state.mode === 'resp' ? receiveResp(state, bytes, out) : receive(state, bytes, out);
}

function detect(state: ProtocolState, more: Uint8Array, now: Millis, out: ProtocolOut): void {
  const bytes = state.tail.used === 0 ? more : concatBytes([takeGathered(state.tail), more]);
  if (bytes.length === 0) return;
  const kind = mayBeHttp(bytes[0]!) ? detectHttp(bytes) : 'resp';
  if (kind === 'more') {
    appendGather(state.tail, bytes);
    return;
  }
  if (kind !== 'resp') beginHttp(state, kind, out);
  else state.mode = bytes[0] === FRAME_FIRST_BYTE ? 'frames' : 'resp';
  if (state.mode === 'resp') state.resp = newRespState(state.login, now);
  receiveBytes(state, bytes, now, out);
}
