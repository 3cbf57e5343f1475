/** A node that is being restored or follows a source stays ready, since the tool must reach it. It warns instead. */
import { latin1 } from '../../core/commands/arguments.ts';
import { RESTORE_RECORD } from '../../core/commands/backup.ts';
import { readCatalog } from '../../core/store/catalog.ts';
import type { NodeState } from '../../node/state.ts';

export function restoreWarnings({ groups }: NodeState): string[] {
  const isClosed = groups.some(({ store }) => {
    const record = readCatalog(store, RESTORE_RECORD);
    if (record === null) return store.settings?.awaitsRestore === true;
    return latin1(record.value).startsWith('filling ');
  });
  if (isClosed) return ['RESTORING: clients are refused until a restore ends'];
  const isFenced = groups.some(({ store }) => store.fence.refusesWrites);
  return isFenced
    ? ['READ_ONLY: writers are refused during a move; see docs/README.md#migrate']
    : [];
}
