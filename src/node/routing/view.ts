/** What this folder may touch of the node's state. ../common.ts explains views. */

import type { Millis } from '../../base/units.ts';
import type { SharedFields } from '../common.ts';
import type { DirectoryFields, LivenessView } from '../directory/view.ts';
import type { ReadIndexView } from '../feeds/view.ts';
import type { ExecuteView } from '../forwarding/view.ts';
import type { HostsView } from '../membership/view.ts';
import type { StatusView } from '../metrics/view.ts';
import type { OwnEntryView, ProposalsFields } from '../proposals/view.ts';
import type { CountingView, PubsubFields } from '../pubsub/view.ts';
import type { RedeliveryFields } from '../redelivery/view.ts';
import type { ReplicasFields } from '../replicas/view.ts';
import type { FreshnessView, ReplicationFields } from '../replication/view.ts';
import type { RefusalView, RequestsFields, StoreJobView } from '../requests/view.ts';
import type { SpreadingFields } from '../spreading/view.ts';
import type { PrefetchView } from '../values/view.ts';
import type { ArrivalView } from '../waiters/view.ts';
import type { WatchFields } from '../watch/view.ts';
import type { PostponedReads } from './postponed-reads.ts';
import type { UserWatch } from './users.ts';

export interface RoutingFields {
  readonly userWatch: UserWatch;
  readonly postponedReads: PostponedReads;
  /** When timeouts.ts next looks for requests that have timed out. */
  nextSweep: Millis;
}

export type RoutingView = RoutingFields &
  Pick<SharedFields, 'cluster' | 'previousTurnAt'> &
  Pick<RequestsFields, 'running' | 'scriptCosts' | 'storeBudget'> &
  Pick<SpreadingFields, 'crossings' | 'forwarded' | 'planner'> &
  Pick<ReplicationFields, 'oldLevel'> &
  Pick<ProposalsFields, 'throttle'> &
  Pick<ReplicasFields, 'usersLagMsMax'> &
  Pick<PubsubFields, 'usesPubSub'> &
  Pick<DirectoryFields, 'directory'> &
  Pick<WatchFields, 'watch'> &
  Pick<RedeliveryFields, 'redelivery'> &
  PrefetchView &
  StatusView &
  StoreJobView &
  RefusalView &
  FreshnessView &
  ReadIndexView &
  OwnEntryView &
  ExecuteView &
  HostsView &
  CountingView &
  LivenessView &
  ArrivalView;
