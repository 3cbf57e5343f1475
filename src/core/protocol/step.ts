/**
 * The server side of the wire protocol: turns a connection's bytes into request rows.
 *
 * Each connection has its own state, and all share the turn's outbox. The machine sends no replies.
 * The node writes them with writer.ts, or with resp/answer.ts if the client speaks Redis' protocol.
 *
 * Each request uses up some of the outbox's credit. Without credit, input waits in the backlog.
 */
import { unreachable } from '../../base/assert.ts';
import { concatBytes } from '../../base/bytes.ts';
import { type Millis, NEVER } from '../../base/units.ts';
import type { Core } from '../core.ts';
import { checkProtocol } from './check.ts';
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
        if (state.mode === 'unknown' && event.bytes.length > 0) detect(state, event.bytes[0]!, now);
        receiveBytes(state, event.bytes, out);
        break;
      case 'buffer-full':
        if (state.mode === 'resp') refuseHeld(state, out);
        else refusePartialFrame(state, out);
        break;
      case 'resume':
        if (state.login.wait?.isAnswered === true) endWait(state, state.login.wait, out);
        if (state.mode === 'resp') resumeResp(state, out);
        if (state.backlog.length > 0) state.backlog = parse(state, state.backlog, out);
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

function receiveBytes(state: ProtocolState, bytes: Uint8Array, out: ProtocolOut): void {
  const rest = state.backlog.length > 0 ? bytes : parse(state, bytes, out);
  // The port takes its bytes back after the turn.
  if (rest.length > 0) state.backlog = concatBytes([state.backlog, rest]);
}

/** Returns the bytes that must wait. */
function parse(state: ProtocolState, bytes: Uint8Array, out: ProtocolOut): Uint8Array {
  if (state.mode === 'closed') return NO_BYTES;
  if (!mayParse(state, out)) return bytes;
  return state.mode === 'resp' ? receiveResp(state, bytes, out) : receive(state, bytes, out);
}

function detect(state: ProtocolState, first: number, now: Millis): void {
  state.mode = first === FRAME_FIRST_BYTE ? 'frames' : 'resp';
  if (state.mode === 'resp') state.resp = newRespState(state.login, now);
}
