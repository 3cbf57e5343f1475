/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { ClusterId, NodeId } from '../../base/units.ts';
import type { RepairState } from '../../core/repair/state.ts';
import type { EntriesView } from '../entries/view.ts';
import type { ReadsView } from '../reads/view.ts';
import type { StorageView } from '../storage/view.ts';
import type { SetBackWatch } from './set-back.ts';

interface Owned {
  /** Null unless the log is damaged or the store was set back. */
  repair: RepairState | null;
  readonly setBack: SetBackWatch;
}

/** Fields that later folders own. */
interface Needed {
  readonly adopting: ClusterId | null;
  readonly roster: { readonly ids: readonly NodeId[] };
}

export type RepairView = Owned & Needed & EntriesView & ReadsView & StorageView;
