import type { CommonView, SharedFields } from '../common.ts';
import type { StatusView } from '../metrics/view.ts';
import type { FreshnessView, RaftStepView, ReplicationFields } from '../replication/view.ts';
import type { RequestsFields } from '../requests/view.ts';
import type { Feeds } from './state.ts';

export interface FeedsFields {
  readonly feeds: Feeds;
}

/** What it takes to follow the history of changes. */
export type HistoryView = Pick<FeedsFields, 'feeds'> &
  Pick<RequestsFields, 'pausedJob'> &
  CommonView;

/** What it takes to tell whether a group's feed is current (progress.ts). */
export type ProgressView = Pick<SharedFields, 'placement'> & StatusView & FreshnessView;

/** What it takes to ask the leaders what they have committed (barrier.ts). */
export type BarrierView = Pick<SharedFields, 'nonce'> &
  Pick<ReplicationFields, 'levels' | 'peers'> &
  HistoryView;

/** What it takes for a leader to tell other nodes what it has committed (read-indexes.ts). */
export type ReadIndexView = Pick<RequestsFields, 'served'> & RaftStepView & BarrierView;

export type FeedsView = FeedsFields &
  Pick<SharedFields, 'previousTurnAt'> &
  Pick<RequestsFields, 'storeOut'> &
  ProgressView &
  ReadIndexView;
