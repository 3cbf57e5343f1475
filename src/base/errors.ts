/**
 * The error table: every fault of a peer, a user or the host has a code here. The rows are in error-rows/.
 *
 * 1. Scripts and clients rely on the codes. A code is never renamed and never changes its outcome.
 * 2. `outcome` says what happened to the command: not applied (a retry is safe), unknown (a blind
 *    retry may apply it twice), or applied. An error without a command counts as not applied.
 * 3. `exit` is the exit status of the `kv` command.
 * 4. docs/reference/errors.md has the same table. A test keeps the two equal.
 *
 * Our own bugs are assertions instead (assert.ts).
 */
import { AVAILABILITY, REQUESTS, SECURITY, SESSIONS, WATCHES } from './error-rows/clients.ts';
import { BACKUPS, MEMBERSHIP, NODES, TOOLS } from './error-rows/operators.ts';
import type { ErrorRow } from './error-rows/row.ts';

/** What went wrong: a stable code for programs and a sentence for people. */
export interface Failure {
  readonly code: ErrorCode;
  readonly detail: string;
}

export const ERRORS = {
  ...AVAILABILITY,
  ...REQUESTS,
  ...WATCHES,
  ...SESSIONS,
  ...SECURITY,
  ...MEMBERSHIP,
  ...NODES,
  ...BACKUPS,
  ...TOOLS,
} as const;

export type ErrorCode = keyof typeof ERRORS;

export const ERROR_CODES = Object.keys(ERRORS) as readonly ErrorCode[];

export function isErrorCode(text: string): text is ErrorCode {
  return Object.hasOwn(ERRORS, text);
}

export function errorRow(code: ErrorCode): ErrorRow {
  return ERRORS[code];
}

export function failure(code: ErrorCode, detail: string): Failure {
  return { code, detail };
}
