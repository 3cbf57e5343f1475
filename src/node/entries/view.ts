/** The parts of the node's state that this folder may touch. */

import type { ReplicationView } from '../replication/view.ts';
import type { EntryTraffic } from './state.ts';

interface Owned {
  entries: EntryTraffic;
}

export type EntriesView = Owned & ReplicationView;
