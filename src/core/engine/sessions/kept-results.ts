/**
 * How many bytes of results sessions keep for retries.
 *
 * Below feature level 4, a value is kept only if it is small and fits the budget. From level 4 on
 * every value is kept, because a lost reply to a pop would lose its element:
 *
 * 1. Over the budget, a session that holds much must acknowledge results before it runs more. Its
 *    oldest open command always runs, so it makes progress.
 * 2. Over the budget, sessions that have been silent for a minute lose their values. Their clients
 *    are gone, or have the replies.
 * 3. At twice the budget, the least recently used sessions lose them anyway.
 */

import { SINCE } from '../../capabilities.ts';
import { SESSION_RESULT_BYTES_MAX } from '../../types.ts';
import { dropSessionValues } from '../changes.ts';
import { hasCapability } from '../databases.ts';
import type { StoreState } from '../state.ts';
import type { Session } from './sessions.ts';

const SILENT_MS = 60_000;
/** A session with less than this fraction of the budget is never slowed. */
const SMALL_SHARE = 64;

const isOver = ({ sessions, settings }: StoreState, budgets: number): boolean =>
  sessions.resultBytes > budgets * settings!.sessionResultBytesMax;

export function mayKeep(state: StoreState, bytes: number): boolean {
  if (hasCapability(state, SINCE.wholeResults)) return true;
  const { sessions, settings } = state;
  const fits = sessions.resultBytes + bytes <= settings!.sessionResultBytesMax;
  return bytes <= SESSION_RESULT_BYTES_MAX && fits;
}

/** Rule 1. */
export function mustAcknowledge(state: StoreState, session: Session, sequence: number): boolean {
  if (!isOver(state, 1) || sequence <= session.floor || !hasCapability(state, SINCE.wholeResults))
    return false;
  return session.resultBytes * SMALL_SHARE > state.settings!.sessionResultBytesMax;
}

/** Rule 2. */
export function dropSilentValues(state: StoreState): void {
  if (!hasCapability(state, SINCE.wholeResults)) return;
  const { sessions } = state;
  for (let session = sessions.oldest(); session !== null; session = session.newer) {
    if (!isOver(state, 1) || sessions.time - session.lastUsedTime <= SILENT_MS) return;
    dropSessionValues(state, session);
  }
}

/** Rule 3. `newest` has just kept a result. */
export function dropExcessValues(state: StoreState, newest: Session): void {
  if (!isOver(state, 2) || !hasCapability(state, SINCE.wholeResults)) return;
  let session = state.sessions.oldest()!;
  for (; session !== newest && isOver(state, 1); session = session.newer!) {
    dropSessionValues(state, session);
  }
}
