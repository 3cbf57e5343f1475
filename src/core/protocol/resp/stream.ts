/**
 * The input side of a Redis connection. See docs/develop/redis.md.
 *
 *   open ──a request with BLOCKS──► blocked ──its reply (answer.ts)──► answered ──resume──► open
 *
 * 1. Complete commands are parsed in place, and a partial one waits in the connection's `tail`. What
 *    follows a blocking request is left unparsed. A long command does not wait there (long-command.ts).
 * 2. A protocol error gets one reply and closes the connection.
 */
import type { ErrorCode } from '../../../base/errors.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { error, refusal } from '../../commands/replies.ts';
import { appendGather, dropGathered, takeGathered } from '../gather.ts';
import type { ProtocolOut } from '../requests.ts';
import { closeProtocol, mayParse, NO_BYTES, type ProtocolState } from '../state.ts';
import { continueDropping } from './commands/drop-in-steps.ts';
import { continueListing } from './commands/keys-in-pages.ts';
import { abortQueue, endTransaction } from './commands/multi.ts';
import { answer, dispatch, runCommand, submit } from './dispatch.ts';
import { LongCommand } from './long-command.ts';
import { COMMAND_BYTES_MAX, type Parsed } from './parser.ts';
import type { RespState } from './state.ts';

/** Returns the bytes that it may not parse yet. They are part of `bytes`, or nobody else has them. */
export function receiveResp(state: ProtocolState, bytes: Uint8Array, out: ProtocolOut): Uint8Array {
  const { tail } = state;
  const isInPlace = tail.used === 0;
  if (!isInPlace) appendGather(tail, bytes);
  const end = isInPlace ? bytes.length : tail.used;
  const consumed = parse(state, isInPlace ? bytes : tail.bytes, end, out);
  if (state.mode !== 'resp') return NO_BYTES;
  if (consumed < end && !mayParse(state, out)) {
    return (isInPlace ? bytes : takeGathered(tail)).subarray(consumed);
  }
  if (!isInPlace) dropGathered(tail, consumed);
  else if (consumed < end) appendGather(tail, bytes.subarray(consumed));
  return NO_BYTES;
}

/** Continues after the reply to a blocking request, or after a pause. */
export function resumeResp(state: ProtocolState, out: ProtocolOut): void {
  const resp = state.resp!;
  if (state.mode !== 'resp' || resp.flow !== 'answered') return;
  resp.flow = 'open';
  const { postponed } = resp;
  if (postponed !== null) {
    resp.postponed = null;
    repeatResp(state, postponed, out);
    return;
  }
  const { listing, dropping } = resp;
  if (listing === null && dropping === null) return;
  out.call.begin(resp);
  if (listing !== null) submit(resp, out, continueListing(out.call, resp, listing));
  else submit(resp, out, continueDropping(out.call, resp, dropping!));
  out.charge();
}

export function repeatResp(state: ProtocolState, words: Arguments, out: ProtocolOut): void {
  const { args } = out.call;
  args.begin(words.source);
  for (let word = 0; word < words.count; word++) args.push(words.at[word]!, words.bytes[word]!);
  if (!runCommand(state.resp!, out)) close(state, 'BAD_FRAME', out);
  out.charge();
}

/** The node has no memory for what the connection holds. None of that has run. */
export function refuseHeld(state: ProtocolState, out: ProtocolOut): void {
  answer(state.resp!, out, refusal('OVERLOADED'));
  close(state, 'OVERLOADED', out);
}

/** Returns the number of bytes consumed. */
function parse(state: ProtocolState, source: Uint8Array, end: number, out: ProtocolOut): number {
  const resp = state.resp!;
  const { parser } = resp;
  parser.at = 0;
  while (parser.at < end && mayParse(state, out)) {
    parser.bytesMax = out.call.wholeBytesMax - (resp.queue?.bytes ?? 0);
    // A part fills at most one piece, so that the credit is checked after each.
    parser.partBytesMax = resp.long?.roomIn(resp) ?? COMMAND_BYTES_MAX;
    let parsed = parser.parse(source, end, out.call.args);
    if (parsed === 'long') resp.long = new LongCommand(out.call, parser.size);
    else if (resp.long !== null) parsed = continueLong(resp, out, source, parsed);
    if (parsed === 'command') {
      if (!dispatch(resp, out)) close(state, 'BAD_FRAME', out, out.call.args.is(0, 'QUIT'));
    } else if (parsed === 'more') break;
    else if (parsed === 'broken') {
      answer(resp, out, error(`ERR Protocol error: ${parser.fault}`));
      close(state, 'BAD_FRAME', out);
    }
    if (parsed !== 'word') out.charge();
  }
  return parser.at;
}

/** Returns 'command' once the long command is complete. The parser skips the rest of a refused one. */
function continueLong(
  resp: RespState,
  out: ProtocolOut,
  source: Uint8Array,
  parsed: Parsed,
): Parsed {
  const { size, partAt, isSkipping } = resp.parser;
  const long = resp.long!;
  if (parsed === 'word') {
    out.call.failure = null;
    const refused = long.beginWord(resp, out, size);
    if (refused === null) return parsed;
    resp.long = null;
    abortQueue(resp);
    answer(resp, out, refused, out.call.failure);
    return 'nothing';
  }
  if (parsed !== 'part') return parsed;
  long.add(resp, out, source.subarray(partAt, partAt + size));
  if (isSkipping) return parsed;
  resp.long = null;
  long.end(resp, out);
  return 'command';
}

function close(state: ProtocolState, reason: ErrorCode, out: ProtocolOut, isAsked = false): void {
  const resp = state.resp!;
  endTransaction(resp);
  resp.listing = null;
  resp.dropping = null;
  resp.postponed = null;
  resp.long = null;
  closeProtocol(state, reason, out, isAsked);
}
