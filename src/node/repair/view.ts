import type { RepairState } from '../../core/repair/state.ts';
import type { SharedFields } from '../common.ts';
import type { EntriesFields } from '../entries/view.ts';
import type { LevelView, RaftStepView, WalStepView } from '../replication/view.ts';
import type { StoreJobView } from '../requests/view.ts';
import type { IdentityView, LogSpaceView, StorageFields } from '../storage/view.ts';
import type { SetBackWatch } from './set-back.ts';

export interface RepairFields {
  /** Null unless the log is damaged or the store was set back. */
  repair: RepairState | null;
  readonly setBack: SetBackWatch;
}

/** What it takes to have the replicas compare their hashes (hash-checks.ts). */
export type HashCheckView = StoreJobView & RaftStepView;

export type RepairView = RepairFields &
  Pick<SharedFields, 'nonce' | 'ports'> &
  Pick<StorageFields, 'adopting'> &
  Pick<EntriesFields, 'entries'> &
  LevelView &
  WalStepView &
  LogSpaceView &
  IdentityView &
  HashCheckView;
