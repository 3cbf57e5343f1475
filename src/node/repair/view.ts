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

export type RepairView = Owned & EntriesView & ReadsView & StorageView;
