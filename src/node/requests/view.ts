/** What this folder may touch of the node's state. ../common.ts explains views. */

import type { Budget } from '../../core/budget/budget.ts';
import type { StoreOut } from '../../core/engine/state.ts';
import type { MetricsView } from '../metrics/view.ts';
import type { HeldPublishes } from './held-publishes.ts';
import type { RequestTimeout } from './request-timeout.ts';
import type { RunningEntry } from './running-entry.ts';
import type { ScriptCosts } from './script-costs.ts';
import type { ServedStreams } from './served-streams.ts';
import type { PausedJob } from './store-jobs.ts';
import type { Summary } from './summary.ts';

interface Owned {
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
  readonly heldPublishes: HeldPublishes;
  readonly served: ServedStreams;
}

export type RequestsView = Owned & MetricsView;
