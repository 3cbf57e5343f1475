/** Replies that a simulated client must never get, whatever the faults. */

import { equalBytes } from '../../../src/base/bytes.ts';
import type { Outcome } from '../../../src/base/error-rows/row.ts';
import { type ErrorCode, errorRow, isErrorCode } from '../../../src/base/errors.ts';
import type { RequestView } from '../../../src/core/protocol/client.ts';
import type { ReplyReader } from '../../../src/core/protocol/replies.ts';
import { FLAG, REQUEST } from '../../../src/core/protocol/wire.ts';
import { violate } from '../../check/online/violate.ts';

/**
 * Its requests are small and well formed. In a session, its floor is the oldest request that it
 * waits for, and it never fills the window.
 */
const INVALID_REQUEST_CODES: ReadonlySet<string> = new Set<ErrorCode>([
  'MALFORMED',
  'BAD_FRAME',
  'UNKNOWN_COMMAND',
  'KEY_TOO_LARGE',
  'VALUE_TOO_LARGE',
  'CROSSSLOT',
  'BAD_SETTING',
  'SEQUENCE_BELOW_FLOOR',
  'SEQUENCE_BEYOND_WINDOW',
]);

/** Calls `take` for each reply that `bytes` complete, with its row in `reader`. */
export function readReplies(
  reader: ReplyReader,
  bytes: Uint8Array,
  take: (row: number) => void,
): void {
  reader.clear();
  reader.receive(bytes);
  for (let row = 0; row < reader.count; row++) take(row);
  if (reader.broken) violate('program-order', 'a node sent a malformed reply');
}

/** `outcome` is the one that the refusal reports. Null: it reports none. */
export function checkRefusal(code: string | null, outcome: Outcome | null = null): void {
  if (code === null) return;
  if (outcome !== null && isErrorCode(code) && outcome !== errorRow(code).outcome) {
    violate('client-oracle', `${code} has the outcome ${outcome}`);
  }
  if (!INVALID_REQUEST_CODES.has(code)) return;
  const checker = code.startsWith('SEQUENCE') ? 'sessions' : 'client-oracle';
  violate(checker, `a client is refused with ${code}, but its request is valid`);
}

/** Only a stale read may get a stale reply. */
export function checkFresh(flags: number, staleMs: number): void {
  if (staleMs === 0 || (flags & FLAG.STALE) !== 0) return;
  violate('linearizable', `the reply to a linearizable read is ${staleMs} ms old`);
}

interface Later {
  readonly view: RequestView;
  readonly tries: number;
  /** Not null: this is a retry. */
  readonly retry: unknown;
}

/**
 * A read shows no later write of its connection. Retries are exempt: their first attempt may be
 * earlier.
 */
export function checkNoLaterWrite(
  value: Uint8Array,
  read: RequestView,
  later: readonly Later[],
): void {
  if (read.command !== REQUEST.GET || value.length === 0) return;
  for (const { view, tries, retry } of later) {
    if (view.command !== REQUEST.PUT || tries > 0 || retry !== null) continue;
    if (!equalBytes(view.key, read.key) || !equalBytes(view.value, value)) continue;
    violate('program-order', 'a read shows what its connection wrote after it');
  }
}
