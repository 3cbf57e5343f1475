/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { NodeId } from '../../base/units.ts';
import type { Budget } from '../../core/budget/budget.ts';
import type { StoreEvent, StoreOut, StoreState } from '../../core/engine/state.ts';
import type { Connections } from '../clients/connection-table.ts';
import type { Group } from '../group.ts';
import type { MetricsView } from '../metrics/view.ts';
import type { RequestTimeout } from './request-timeout.ts';
import type { RunningEntry } from './running-entry.ts';
import type { ScriptCosts } from './script-costs.ts';
import type { PausedJob } from './store-jobs.ts';
import type { Summary } from './summary.ts';

interface Owned {
  readonly connections: Connections;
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
}

/** Fields that later folders own. */
interface Needed {
  readonly heldPublishes: { refuseAll(node: RequestsView): void };
  readonly cache: { readonly guessWork: number };
  readonly served: { forgetReads(group: Group): void };
  readonly roster: { readonly addresses: ReadonlyMap<NodeId, string> };
  readonly direct: { beforeStoreStep(store: StoreState, event: StoreEvent): void };
}

export type RequestsView = Owned & Needed & MetricsView;
