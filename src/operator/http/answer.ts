/** An HTTP response as a value. */
import type { Readable } from 'node:stream';
import { type ErrorCode, errorRow } from '../../base/errors.ts';
import type { ErrorBody } from '../status/types.ts';

export type Headers = Readonly<Record<string, string>>;

export interface Answer {
  readonly status: number;
  readonly type: string;
  readonly body: string | Uint8Array;
  readonly headers?: Headers;
  /** It takes the place of `body`, and `headers` has its length. */
  readonly stream?: Readable;
}

export const COMMON_HEADERS: Headers = {
  'cache-control': 'no-store',
  'x-content-type-options': 'nosniff',
};

export const STREAM_HEADERS: Headers = {
  ...COMMON_HEADERS,
  // Otherwise nginx holds a stream back until its buffer is full.
  'x-accel-buffering': 'no',
};

export function text(status: number, body: string): Answer {
  return { status, type: 'text/plain; charset=utf-8', body };
}

export function json(status: number, body: object): Answer {
  return { status, type: 'application/json; charset=utf-8', body: `${JSON.stringify(body)}\n` };
}

export function errorBody(code: ErrorCode, detail: string): ErrorBody {
  return { code, detail, remedy: errorRow(code).remedy };
}

export function refusal(status: number, code: ErrorCode, detail: string): Answer {
  return json(status, errorBody(code, detail));
}

/** The usual remedy of MALFORMED is an upgrade, which does not help with a mistyped request. */
export const malformed = (detail: string): Answer =>
  json(400, { ...errorBody('MALFORMED', detail), remedy: 'Correct that, and try again.' });
export const unavailable = (detail: string): Answer => refusal(503, 'UNAVAILABLE', detail);

/** The dashboard opens another view by the detail's last word, so that stays the reply of TYPE. */
export const wrongType = (type: string): Answer =>
  refusal(409, 'WRONG_TYPE', `the key holds a ${type}`);

export const DONE = json(200, {});
export const MISSING = refusal(404, 'NOT_FOUND', 'the key does not exist');
export const LOGIN_ENDED = refusal(401, 'AUTH_REQUIRED', 'the login has ended');

export function withHeaders(answer: Answer, headers: Headers): Answer {
  return { ...answer, headers: { ...answer.headers, ...headers } };
}
