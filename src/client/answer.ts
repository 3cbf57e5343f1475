/**
 * The answer to a request: a result, a pong, metrics or a refusal.
 *
 * A refusal has the outcome that the server sent. If it sent none, the error table decides. An
 * unknown code has an unknown outcome.
 */
import { type ErrorCode, errorRow, isErrorCode, type Outcome } from '../base/errors.ts';
import { decodeUtf8 } from '../base/text.ts';
import { NO_STATUS, type ReplyReader, readMetrics, readRefusal } from '../core/protocol/replies.ts';
import { REPLY } from '../core/protocol/wire.ts';
import type { WireMetrics } from '../core/protocol/writer.ts';

export interface Refused {
  readonly kind: 'refused';
  /** A code from the error table, unless the server is newer than this client. */
  readonly code: string;
  readonly message: string;
  readonly outcome: Outcome;
  /** 0: no hint. */
  readonly retryAfterMs: number;
}

export interface Result {
  readonly kind: 'result';
  /** STATUS: OK, VALUE, NOT_FOUND or CONDITION_FAILED. */
  readonly status: number;
  readonly value: Uint8Array;
  /** The group's revision when the key got this value or this request changed it; 0: no key. */
  readonly revision: number;
}

export type Answer =
  | Result
  | Refused
  | { readonly kind: 'pong' }
  | { readonly kind: 'metrics'; readonly metrics: WireMetrics };

export function refused(code: ErrorCode, message: string): Refused {
  return { kind: 'refused', code, message, outcome: errorRow(code).outcome, retryAfterMs: 0 };
}

/** Copies the answer out of a row of `reader`. */
export function readAnswer(reader: ReplyReader, row: number): Answer {
  const status = reader.status[row]!;
  if (status !== NO_STATUS) {
    const value = reader.value(row).slice();
    return { kind: 'result', status, value, revision: reader.revision[row]! };
  }
  switch (reader.command[row]) {
    case REPLY.PONG:
      return { kind: 'pong' };
    case REPLY.METRICS:
      return { kind: 'metrics', metrics: readMetrics(reader, row) };
    case REPLY.REDIRECT:
      return refused('NOT_LEADER', `the leader is at ${decodeUtf8(reader.value(row))}`);
    case REPLY.ERROR:
    case REPLY.FAILURE:
      return readRefused(reader, row);
    default:
      return refused('MALFORMED', `unexpected reply ${reader.command[row]}`);
  }
}

function readRefused(reader: ReplyReader, row: number): Refused {
  const { code, message, outcome, retryAfterMs } = readRefusal(reader, row);
  const known = isErrorCode(code) ? errorRow(code).outcome : 'unknown';
  return { kind: 'refused', code, message, outcome: outcome ?? known, retryAfterMs };
}
