/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { Failure } from '../../base/errors.ts';
import type { StoreState } from '../../core/engine/state.ts';
import type { SnapshotsState } from '../../core/snapshots/state.ts';
import type { RecoveredGroup } from '../../core/types.ts';
import type { PhaseView, SharedFields } from '../common.ts';
import type { HistoryView } from '../feeds/view.ts';
import type { HashCheckView } from '../repair/view.ts';
import type { ReplicationFields } from '../replication/view.ts';
import type { LogSpaceView } from '../storage/view.ts';

/** A group at boot, while its files are opened and its snapshot is loaded. */
export interface Loading {
  readonly recovered: RecoveredGroup;
  readonly storeState: StoreState;
  readonly files: SnapshotsState;
  isDone: boolean;
  /** Why the snapshot could not be loaded, or null. */
  fault: Failure | null;
}

export interface SnapshotsFields {
  /** Groups whose snapshot is still being read at boot. */
  loading: Loading[];
}

/** What it takes to step a group's snapshot files, which may install a state. */
export type SnapshotStepView = SnapshotsFields &
  Pick<SharedFields, 'placement'> &
  Pick<ReplicationFields, 'diskRouter'> &
  PhaseView &
  LogSpaceView &
  HistoryView &
  HashCheckView;

export type SnapshotsView = SnapshotStepView;
