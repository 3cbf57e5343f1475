/** What this folder may touch of the node's state. ../common.ts explains views. */

import type { Millis } from '../../base/units.ts';
import type { Asks } from '../../core/protocol/resp/directory.ts';
import type { Connection } from '../clients/connection.ts';
import type { SharedFields } from '../common.ts';
import type { StreamEndView } from '../forwarding/view.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import type { StatusView } from '../metrics/view.ts';
import type { OwnEntryView } from '../proposals/view.ts';
import type { ReplicasFields } from '../replicas/view.ts';
import type { FreshnessView, ReplicationFields } from '../replication/view.ts';
import type { RequestsFields } from '../requests/view.ts';
import type { Reason, Route } from '../route.ts';
import type { SpreadingFields } from '../spreading/view.ts';
import type { PostponedReads } from './postponed-reads.ts';
import type { UserWatch } from './users.ts';

/** What routing asks of the features. ../request-features.ts implements it. */
export interface RequestFeatures<Node> {
  /**
   * Returns the request to route, or null if a feature has taken it over. It adds the request's reasons to wait to
   * `node.reasons`. `route` is null for a request that is split over groups, and `flags` are those of its row.
   */
  admit(
    node: Node,
    connection: Connection,
    route: Route | null,
    request: RoutedRequest,
    flags: number,
  ): RoutedRequest | null;
  /** Takes over a command that the node answers itself once it has asked other nodes. */
  askPeers(node: Node, connection: Connection, slot: number, asks: Asks): void;
}

export interface RoutingFields {
  readonly features: RequestFeatures<this>;
  /** Why the request that is being routed must wait. It is empty between requests. */
  readonly reasons: Reason[];
  readonly userWatch: UserWatch;
  readonly postponedReads: PostponedReads;
  /** When timeouts.ts next looks for requests that have timed out. */
  nextSweep: Millis;
}

export type RoutingView = RoutingFields &
  Pick<SharedFields, 'cluster'> &
  Pick<RequestsFields, 'running' | 'served' | 'storeBudget'> &
  Pick<SpreadingFields, 'crossings' | 'planner'> &
  Pick<ReplicationFields, 'oldLevel'> &
  Pick<ReplicasFields, 'usersLagMsMax'> &
  StatusView &
  FreshnessView &
  OwnEntryView &
  StreamEndView;
