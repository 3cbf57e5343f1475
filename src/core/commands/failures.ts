/**
 * Our error codes in Redis' words.
 *
 * Clients act on an error's first word, and some retry after LOADING, CLUSTERDOWN and TRYAGAIN.
 * So an error after which the command may have been applied always starts with UNCERTAIN. Some retry
 * the whole pipeline, so a refusal starts with REFUSED if later writes may run.
 */
import { assert } from '../../base/assert.ts';
import { ERROR_CODES, type ErrorCode, errorRow, isErrorCode } from '../../base/errors.ts';
import { STATUS } from '../types.ts';

const CROSSSLOT_TEXT = "CROSSSLOT Keys in request don't hash to the same slot";

/** Errors that Redis has too. */
const REDIS_TEXTS: Partial<Record<ErrorCode, string>> = {
  NOT_AN_INTEGER: 'ERR value is not an integer or out of range',
  NOT_A_FLOAT: 'ERR value is not a valid float',
  WRONG_TYPE: 'WRONGTYPE Operation against a key holding the wrong kind of value',
  OUT_OF_RANGE: 'ERR increment or decrement would overflow',
  VALUE_TOO_LARGE: 'ERR string exceeds maximum allowed size (proto-max-bulk-len)',
  CROSSSLOT: `${CROSSSLOT_TEXT}. Give them a common tag, as in {user1}.name`,
  AUTH_REQUIRED: 'NOAUTH Authentication required.',
  AUTH_FAILED: 'WRONGPASS invalid username-password pair or user is disabled.',
  QUOTA_EXCEEDED: "OOM command not allowed when used memory > 'maxmemory'.",
};

/** The first word of other refusals, if it is not ERR. */
const WORDS: Partial<Record<ErrorCode, string>> = {
  NO_LEADER: 'CLUSTERDOWN',
  QUORUM_LOST: 'CLUSTERDOWN',
  UNAVAILABLE: 'CLUSTERDOWN',
  STORES_MISSING: 'CLUSTERDOWN',
  STATE_DIVERGED: 'CLUSTERDOWN',
  OVERLOADED: 'TRYAGAIN',
  DISK_FULL: 'MISCONF',
  MEMORY_FULL: 'OOM',
  FORBIDDEN: 'NOPERM',
  PROTECTED_MODE: 'DENIED',
};

function describe(code: ErrorCode): string {
  const { outcome, meaning, remedy } = errorRow(code);
  if (code === 'UNCERTAIN') {
    return `UNCERTAIN ${meaning} It may have been applied. Read the key before you retry.`;
  }
  const word = outcome === 'not-applied' ? (WORDS[code] ?? 'ERR') : 'UNCERTAIN';
  return REDIS_TEXTS[code] ?? `${word} ${code} ${meaning} ${remedy}`;
}

const TEXTS = new Map(ERROR_CODES.map((code) => [code, describe(code)]));

export const failureText = (code: ErrorCode): string => TEXTS.get(code)!;

/** Adds a detail to an error's text. That of CROSSSLOT has advice of its own, because a tag may not help. */
export function withDetail(text: string, detail: string | null): string {
  if (detail === null) return text;
  return `${text.startsWith(CROSSSLOT_TEXT) ? CROSSSLOT_TEXT : text} (${detail})`;
}

export const isRetriedByClients = (code: ErrorCode): boolean =>
  WORDS[code] === 'CLUSTERDOWN' || WORDS[code] === 'TRYAGAIN';

/** The text of such an error, starting with LOADING. Some clients retry after no other word. */
export const loadingText = (code: ErrorCode): string =>
  failureText(code).replace(/^\w+/, 'LOADING');

/** The text of such an error, with a word that no client retries by itself. */
export const refusalText = (code: ErrorCode): string =>
  `REFUSED ${code} ${errorRow(code).meaning} Later commands of the pipeline may have run. ` +
  'Retry only the refused ones.';

/** The error code of each failure status. Most share their names. */
const STATUS_CODES: readonly (ErrorCode | null)[] = Array.from({ length: 256 }, (_, status) => {
  if (status === STATUS.RESULTS_FULL) return 'OVERLOADED';
  if (status === STATUS.PIECES_MISSING) return 'UNAVAILABLE';
  const name = Object.entries(STATUS).find(([, value]) => value === status)?.[0] ?? '';
  return status >= STATUS.CONDITION_FAILED && isErrorCode(name) ? name : null;
});

export function statusCode(status: number): ErrorCode {
  const code = STATUS_CODES[status] ?? null;
  assert(code !== null, 'internal', 'a status without an error code');
  return code;
}
