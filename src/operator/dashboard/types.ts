/** The JSON of /api/v1/history and /api/v1/logs, shared with the dashboard. */
import type { RecentLine } from '../../runtime/log/recent-lines.ts';
import type { ErrorBody, LatencyChange } from '../status/types.ts';

/** A node keeps this much history, in steps of `STEP_MS`. */
export const HISTORY_MS = 15 * 60_000;

export const STEP_MS = 5000;

export interface HistoryStep {
  /** How long ago it ended. */
  readonly ageMs: number;
  readonly spanMs: number;
  /** Only the steps of the last minute have stages. */
  readonly latency: LatencyChange;
}

/** An election of group 0. */
export interface Election {
  readonly ageMs: number;
  readonly term: number;
  readonly leader: number;
}

/** Both lists are oldest first. */
export interface NodeHistory {
  readonly node: number;
  readonly steps: readonly HistoryStep[];
  readonly elections: readonly Election[];
}

export interface ClusterHistory {
  readonly nodes: readonly NodeHistory[];
}

export interface LogPage {
  readonly node: number;
  /** Pass it as `after` to get the next lines. */
  readonly cursor: string;
  readonly lines: readonly RecentLine[];
}

export interface ClusterLogs {
  readonly nodes: readonly (LogPage | { readonly node: number; readonly error: ErrorBody })[];
}
