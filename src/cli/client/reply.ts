/** What a command answers, before it is rendered. */

import { ApexError, type Metrics } from '../../../clients/js/apex_kv.mjs';
import type { Outcome } from '../../base/error-rows/row.ts';
import { type ErrorCode, errorRow, isErrorCode } from '../../base/errors.ts';
import { encodeUtf8 } from '../../base/text.ts';
import { typeName } from '../../core/apply/data-types.ts';
import type { RawReply, Row } from './connect.ts';

export const ABSENT_TEXT = '(nil)';
export const EMPTY_TEXT = '(empty)';

export interface Result {
  readonly kind: 'result';
  /** OK, VALUE, NOT_FOUND or CONDITION_FAILED. It decides the exit status. */
  readonly status: Row['status'];
  readonly value: Uint8Array | null;
  /** What the text form prints instead of the value or the status. */
  readonly line: string | null;
  /** Null: the command was sent as words, whose replies have none. */
  readonly revision: number | null;
  /** The value is JSON text, which a terminal shows with one value on each line. */
  readonly isJson?: boolean;
}

export interface Refused {
  readonly kind: 'refused';
  /** A code from the error table, the first word of a Redis error, or a newer server's. */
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
  readonly revision: number | null;
}

export interface Keys {
  readonly kind: 'keys';
  readonly keys: readonly Uint8Array[];
  /** Where a SCAN continues; null for KEYS. */
  readonly cursor: bigint | null;
}

/** A published message. */
export interface Message {
  readonly kind: 'message';
  readonly channel: Uint8Array;
  readonly pattern: Uint8Array | null;
  readonly value: Uint8Array;
}

export type Reply =
  | Message
  | Result
  | Refused
  | Mistake
  | List
  | Keys
  /** A call's array, set or map. */
  | { readonly kind: 'nested'; readonly raw: RawReply }
  /** A call's status, or its report of several lines. */
  | { readonly kind: 'text'; readonly text: string }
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
export function replyOf({ status, value, revision, type }: Row): Result | Refused {
  if (status === 'WRONG_TYPE')
    return refused('WRONG_TYPE', `the key holds a ${typeName(type!)}, not a string`);
  const isResult = status === 'NOT_FOUND' || status === 'CONDITION_FAILED';
  if (isErrorCode(status) && !isResult) return refused(status, errorRow(status).meaning);
  const shown = status === 'VALUE' ? value : null;
  return { kind: 'result', status, value: shown, line: null, revision };
}

/** Prints `shown` and keeps the row's status, so that Redis' `0` still sets the exit status. */
export function showing(row: Row, shown: string | number): Result {
  // EXISTS, TYPE and REVISION ask for a length, which only a string has.
  const status = row.status === 'OK' || row.status === 'WRONG_TYPE' ? 'VALUE' : row.status;
  const value = encodeUtf8(`${shown}`);
  return { kind: 'result', status, value, line: null, revision: row.revision };
}

export function conditionFailed(why: string, revision: number | null): Result {
  const status = 'CONDITION_FAILED';
  return { kind: 'result', status, value: null, line: `CONDITION_FAILED ${why}`, revision };
}

type Aggregate = RawReply[] | Set<RawReply> | Map<RawReply, RawReply>;
export type Leaf = Exclude<RawReply, Aggregate>;

export const isAggregate = (raw: RawReply): raw is Aggregate =>
  Array.isArray(raw) || raw instanceof Set || raw instanceof Map;

export function replyOfCall(raw: RawReply): Reply {
  if (isAggregate(raw)) return { kind: 'nested', raw };
  if (raw instanceof ApexError) return refusalOf(raw);
  const result = { kind: 'result', value: null, line: null, revision: null } as const;
  if (raw === null) return { ...result, status: 'NOT_FOUND' };
  if (raw === 'OK') return { ...result, status: 'OK' };
  if (typeof raw === 'string') return { kind: 'text', text: raw };
  const value = raw instanceof Uint8Array ? raw : encodeUtf8(textOfLeaf(raw));
  return { ...result, status: 'VALUE', value };
}

export function replyOfJson(raw: RawReply): Reply {
  const reply = replyOfCall(raw);
  return reply.kind === 'result' ? { ...reply, isJson: true } : reply;
}

export function textOfLeaf(leaf: Exclude<Leaf, Uint8Array | null>): string {
  if (leaf instanceof ApexError) return leaf.detail;
  return typeof leaf === 'number' ? `${leaf}`.replace('Infinity', 'inf') : `${leaf}`;
}

export const linesOfText = (text: string): string[] => text.replace(/\r?\n$/, '').split(/\r?\n/);

/** A Redis error has its code as its first word. */
export function refusalOf({ code, detail, outcome, retryAfterMs }: ApexError): Refused {
  const [word, ...rest] = code === 'COMMAND_FAILED' ? detail.split(' ') : [code, detail];
  return { kind: 'refused', code: word!, message: rest.join(' '), outcome, retryAfterMs };
}
