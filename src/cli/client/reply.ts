/** What a command answers, before it is rendered. */
import type { Metrics } from '../../../clients/js/apex_kv.mjs';
import { type ErrorCode, errorRow, isErrorCode, type Outcome } from '../../base/errors.ts';
import { encodeUtf8 } from '../../base/text.ts';
import type { Row } from './connect.ts';

export const ABSENT_TEXT = '(nil)';

export interface Result {
  readonly kind: 'result';
  /** OK, VALUE, NOT_FOUND or CONDITION_FAILED. It decides the exit status. */
  readonly status: Row['status'];
  readonly value: Uint8Array | null;
  /** What the text form prints instead of the value or the status. */
  readonly line: string | null;
  readonly revision: number;
}

export interface Refused {
  readonly kind: 'refused';
  /** A code from the error table, unless the server is newer than this client. */
  readonly code: string;
  readonly message: string;
  readonly outcome: Outcome;
  /** 0: no hint. */
  readonly retryAfterMs: number;
}

/** The command is invalid, and nothing was sent. */
export interface Mistake {
  readonly kind: 'mistake';
  readonly code: 'UNKNOWN_COMMAND' | 'MALFORMED';
  readonly message: string;
}

/** A command's name and first key, which the JSON forms repeat. */
export interface Label {
  readonly name: string;
  readonly key: Uint8Array | null;
}

export interface List {
  readonly kind: 'list';
  /** NOT_FOUND if all of its keys are missing. */
  readonly status: 'VALUE' | 'NOT_FOUND';
  readonly items: readonly { readonly label: Label; readonly reply: Reply }[];
  readonly revision: number;
}

export interface Keys {
  readonly kind: 'keys';
  readonly keys: readonly Uint8Array[];
  /** Where a SCAN continues; null for KEYS. */
  readonly cursor: bigint | null;
}

export type Reply =
  | Result
  | Refused
  | Mistake
  | List
  | Keys
  | { readonly kind: 'word'; readonly word: 'OK' | 'QUEUED' | 'PONG' }
  | { readonly kind: 'metrics'; readonly metrics: Metrics }
  | { readonly kind: 'help'; readonly text: string };

export const OK: Reply = { kind: 'word', word: 'OK' };

export function refused(code: ErrorCode, message: string): Refused {
  return { kind: 'refused', code, message, outcome: errorRow(code).outcome, retryAfterMs: 0 };
}

export function mistake(code: Mistake['code'], message: string): Mistake {
  return { kind: 'mistake', code, message };
}

/** The row as it is: OK, its value, (nil) or its error. */
export function replyOf({ status, value, revision }: Row): Result | Refused {
  const isResult = status === 'NOT_FOUND' || status === 'CONDITION_FAILED';
  if (isErrorCode(status) && !isResult) return refused(status, errorRow(status).meaning);
  const shown = status === 'VALUE' ? value : null;
  return { kind: 'result', status, value: shown, line: null, revision };
}

/** Prints `shown` and keeps the row's status, so that Redis' `0` still sets the exit status. */
export function showing(row: Row, shown: string | number): Result {
  const status = row.status === 'OK' ? 'VALUE' : row.status;
  const value = encodeUtf8(`${shown}`);
  return { kind: 'result', status, value, line: null, revision: row.revision };
}

export function conditionFailed(why: string, revision: number): Result {
  const status = 'CONDITION_FAILED';
  return { kind: 'result', status, value: null, line: `CONDITION_FAILED ${why}`, revision };
}
