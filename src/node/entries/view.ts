/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { WalStepView } from '../replication/view.ts';
import type { EntryTraffic } from './state.ts';

export interface EntriesFields {
  entries: EntryTraffic;
}

export type EntriesView = EntriesFields & WalStepView;
