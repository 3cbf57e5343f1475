import type { CacheFields } from '../cache/view.ts';
import type { SharedFields } from '../common.ts';
import type { ReadIndexView } from '../feeds/view.ts';
import type { TimingView } from '../metrics/view.ts';
import type { LevelView, RaftStepView } from '../replication/view.ts';
import type { RequestsFields } from '../requests/view.ts';
import type { LogSpaceView } from '../storage/view.ts';
import type { Throttle } from './throttle.ts';

export interface ProposalsFields {
  readonly throttle: Throttle;
}

/** What it takes for a leader to propose an entry of its own. */
export type OwnEntryView = RaftStepView & LogSpaceView;

/** What it takes to add a request to a group's batch, and to propose that (propose.ts). */
export type ProposingView = Pick<SharedFields, 'ports'> &
  Pick<RequestsFields, 'requestTimeout'> &
  Pick<CacheFields, 'cache'> &
  TimingView &
  LevelView &
  RaftStepView &
  LogSpaceView;

export type ProposalsView = ProposalsFields &
  Pick<SharedFields, 'previousTurnAt'> &
  ReadIndexView &
  ProposingView;
