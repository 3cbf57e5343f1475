import type { ReplicationView } from '../replication/view.ts';
import type { Feeds } from './state.ts';

interface Owned {
  readonly feeds: Feeds;
}

export type FeedsView = Owned & ReplicationView;
