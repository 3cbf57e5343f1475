/** A node that is being restored stays ready, since the restore must reach it. It warns instead. */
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
  return isClosed ? ['RESTORING: clients are refused until a restore ends'] : [];
}
