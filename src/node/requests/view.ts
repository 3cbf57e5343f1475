/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { Budget } from '../../core/budget/budget.ts';
import type { StoreOut } from '../../core/engine/state.ts';
import type { CommonView, SharedFields } from '../common.ts';
import type { TimingView } from '../metrics/view.ts';
import type { RequestTimeout } from './request-timeout.ts';
import type { RunningEntry } from './running-entry.ts';
import type { ScriptCosts } from './script-costs.ts';
import type { ServedStreams } from './served-streams.ts';
import type { PausedJob } from './store-jobs.ts';
import type { Summary } from './summary.ts';

export interface RequestsFields {
  /** The summary of the request that was read last. */
  readonly summary: Summary;
  readonly storeOut: StoreOut;
  /** The turn's work in all stores. */
  readonly storeBudget: Budget;
  readonly scriptCosts: ScriptCosts;
  readonly requestTimeout: RequestTimeout;
  /** The job that has stopped at the limit of `storeBudget`, and goes on in a later turn. */
  pausedJob: PausedJob | null;
  readonly running: RunningEntry;
  readonly served: ServedStreams;
}

/** What it takes to step a store, and to answer with its results. */
export type StoreJobView = Pick<RequestsFields, 'pausedJob' | 'storeOut'> &
  Pick<SharedFields, 'hasGrown' | 'readerGuard'> &
  CommonView;

export type RequestsView = RequestsFields & TimingView & StoreJobView;
