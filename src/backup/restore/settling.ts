/** Puts what the holdings keep outside the keys of a replica back into them, before a restore reads the keys. */
import type { GroupId, LogIndex } from '../../base/units.ts';
import { skipRestOfEntry } from '../../core/apply/apply.ts';
import { HOLDINGS } from '../../core/apply/features.ts';
import { encodeCommand } from '../../core/command.ts';
import { encodeCommandList, type ListCommand } from '../../core/commands/payload.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { ENTRY_KIND, encodeEntry } from '../../core/entry.ts';
import { OPERATION } from '../../core/types.ts';
import type { Replica } from '../replica.ts';

/** Returns the replica's state. Settling takes entries that the log does not have, so the replica cannot apply the log afterwards. */
export function settled(replica: Replica): StoreState {
  const { state } = replica;
  for (const { restore } of HOLDINGS) {
    for (const words of restore.settle?.(state) ?? []) applyOwn(replica, words);
  }
  return state;
}

/** Applies a command in an entry that the log does not have. */
export function applyOwn(replica: Replica, words: ListCommand['words'], database = 0): void {
  const { fence } = replica.state;
  const { refusesWrites } = fence;
  // The copy may be that of a standby, or of a sealed cluster.
  fence.refusesWrites = false;
  endPausedEntry(replica);
  replica.apply(nextEntry(replica.state, words, database));
  fence.refusesWrites = refusesWrites;
}

/** An undo stops inside the entry of the mistake (before.ts), and no other entry can begin until that one has ended. */
function endPausedEntry(replica: Replica): void {
  if (replica.state.paused !== null) skipRestOfEntry(replica.state);
  while (replica.state.paused !== null) replica.step({ kind: 'resume' });
}

export function nextEntry(
  state: StoreState,
  words: ListCommand['words'],
  database = 0,
): Uint8Array {
  const value = encodeCommandList([{ words, database }]);
  const head = {
    kind: ENTRY_KIND.COMMANDS,
    group: state.config.group as GroupId,
    term: state.appliedTerm,
    index: (state.appliedIndex + 1) as LogIndex,
    stamp: state.logTime,
    count: 1,
  };
  return encodeEntry(head, encodeCommand({ operation: OPERATION.COMMANDS, value }));
}
