/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { ResultLane } from '../../core/results.ts';
import type { CommonView, SharedFields } from '../common.ts';
import type { RequestsFields } from '../requests/view.ts';
import type { Crossings } from './crossings.ts';
import type { Planner } from './planner.ts';

export interface SpreadingFields {
  readonly planner: Planner;
  readonly crossings: Crossings;
  /** The leader's results for requests that this node forwarded. */
  readonly forwarded: ResultLane;
}

export type SpreadingView = SpreadingFields &
  Pick<SharedFields, 'ports'> &
  Pick<RequestsFields, 'summary'> &
  CommonView;
