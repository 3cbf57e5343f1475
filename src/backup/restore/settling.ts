/** Puts what the holdings keep outside the keys of a replica back into them, before a restore reads the keys. */
import type { GroupId, LogIndex } from '../../base/units.ts';
import { skipRestOfEntry } from '../../core/apply/apply.ts';
import { HOLDINGS } from '../../core/apply/features.ts';
import { encodeCommand } from '../../core/command.ts';
import { encodeCommandList } from '../../core/commands/payload.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { ENTRY_KIND, encodeEntry } from '../../core/entry.ts';
import { OPERATION } from '../../core/types.ts';
import type { Replica } from '../replica.ts';

/** Returns the replica's state. Settling takes entries that the log does not have, so the replica cannot apply the log afterwards. */
export function settled(replica: Replica): StoreState {
  const { state } = replica;
  const { fence } = state;
  const { refusesWrites } = fence;
  // The copy may be that of a standby, or of a sealed cluster.
  fence.refusesWrites = false;
  for (const { restore } of HOLDINGS) {
    for (const words of restore.settle?.(state) ?? []) {
      endPausedEntry(replica);
      replica.apply(nextEntry(state, words));
    }
  }
  fence.refusesWrites = refusesWrites;
  return state;
}

/** An undo stops inside the entry of the mistake (before.ts), and no other entry can begin until that one has ended. */
function endPausedEntry(replica: Replica): void {
  if (replica.state.paused !== null) skipRestOfEntry(replica.state);
  while (replica.state.paused !== null) replica.step({ kind: 'resume' });
}

export function nextEntry(state: StoreState, words: readonly string[]): Uint8Array {
  const value = encodeCommandList([{ words }]);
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
