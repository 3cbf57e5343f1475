/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { ReplicationView } from '../replication/view.ts';
import type { EntryTraffic } from './state.ts';

interface Owned {
  entries: EntryTraffic;
}

export type EntriesView = Owned & ReplicationView;
