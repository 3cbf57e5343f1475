/**
 * The input side of a Redis connection. See docs/redis.md.
 *
 *   open ──a request with BLOCKS──► blocked ──its reply (answer.ts)──► answered ──resume──► open
 *
 * 1. Complete commands are parsed in place. What cannot be parsed yet waits in the connection's
 *    `tail`: a partial command, or anything that follows a blocking request.
 * 2. A protocol error gets one reply and closes the connection.
 */
import type { ErrorCode } from '../../../base/errors.ts';
import { error, refusal } from '../../commands/replies.ts';
import { appendGather, dropGathered } from '../gather.ts';
import type { ProtocolOut } from '../requests.ts';
import { closeProtocol, type ProtocolState } from '../state.ts';
import { continueListing } from './commands/keys-in-pages.ts';
import { abortQueue, endTransaction } from './commands/multi.ts';
import { answer, dispatch, submit } from './dispatch.ts';

export function receiveResp(state: ProtocolState, bytes: Uint8Array, out: ProtocolOut): void {
  const { tail } = state;
  if (tail.used > 0) {
    appendGather(tail, bytes);
    parseTail(state, out);
    return;
  }
  const consumed = parse(state, bytes, bytes.length, out);
  if (state.mode === 'resp' && consumed < bytes.length)
    appendGather(tail, bytes.subarray(consumed));
}

/** Continues after the reply to a blocking request. */
export function resumeResp(state: ProtocolState, out: ProtocolOut): void {
  const resp = state.resp!;
  if (state.mode !== 'resp' || resp.flow !== 'answered') return;
  resp.flow = 'open';
  if (resp.listing !== null) {
    out.call.begin(resp);
    submit(resp, out, continueListing(out.call, resp, resp.listing));
  } else parseTail(state, out);
}

/** The node has no memory for what the connection holds. None of that has run. */
export function refuseHeld(state: ProtocolState, out: ProtocolOut): void {
  answer(state.resp!, out, refusal('OVERLOADED'));
  close(state, 'OVERLOADED', out);
}

function parseTail(state: ProtocolState, out: ProtocolOut): void {
  const { tail } = state;
  const consumed = parse(state, tail.bytes, tail.used, out);
  if (state.mode === 'resp') dropGathered(tail, consumed);
}

/** Returns the number of bytes consumed. */
function parse(state: ProtocolState, source: Uint8Array, end: number, out: ProtocolOut): number {
  const resp = state.resp!;
  const { parser } = resp;
  parser.at = 0;
  while (parser.at < end && resp.flow === 'open' && state.mode === 'resp') {
    const parsed = parser.parse(source, end, out.call.args);
    if (parsed === 'command') {
      if (!dispatch(resp, out)) close(state, 'BAD_FRAME', out);
    } else if (parsed === 'more') break;
    else if (parsed === 'broken') {
      answer(resp, out, error(`ERR Protocol error: ${parser.fault}`));
      close(state, 'BAD_FRAME', out);
    } else if (parsed !== 'nothing') {
      abortQueue(resp);
      answer(resp, out, refusal(parsed));
    }
  }
  return parser.at;
}

function close(state: ProtocolState, reason: ErrorCode, out: ProtocolOut): void {
  const resp = state.resp!;
  endTransaction(resp);
  resp.listing = null;
  closeProtocol(state, reason, out);
}
