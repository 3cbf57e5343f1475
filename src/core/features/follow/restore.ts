/**
 * A group that is being restored refuses its clients (ADR 0035).
 *
 * The store decides that, not the node. A new leader takes requests before it has applied its log,
 * so only the log's order shows whether a restore had begun.
 *
 * A group that awaits a restore is closed from its first entry on, until it has a record (ADR 0035).
 */

import { latin1 } from '../../commands/arguments.ts';
import { RESTORE_RECORD } from '../../commands/whole-group.ts';
import { readCatalog } from '../../engine/catalog.ts';
import type { StoreState } from '../../engine/state.ts';

/** The attempt of a group that awaits its restore. No request can name it: it is not Latin-1. */
const NO_ATTEMPT = '∅';

/** The attempt that is filling the group. Null: the group is open. */
export function fillingAttemptOf(state: StoreState): string | null {
  const record = readCatalog(state, RESTORE_RECORD);
  const unwritten = state.settings?.awaitsRestore === true ? ['filling', NO_ATTEMPT] : [];
  const [word, attempt] = record === null ? unwritten : latin1(record.value).split(' ');
  return word === 'filling' ? attempt! : null;
}
