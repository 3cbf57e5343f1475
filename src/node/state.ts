/**
 * The whole state of one node. Inside src/node, only the files that build the node and run the turn
 * see it. A folder has its own part of it, in its view.ts (ADR 0052).
 */

import type { CacheFields } from './cache/view.ts';
import type { CommonView, SharedFields } from './common.ts';
import type { NodeEvent } from './contract.ts';
import type { DirectFields } from './direct/view.ts';
import type { DirectoryFields } from './directory/view.ts';
import type { EntriesFields } from './entries/view.ts';
import type { EtcdFields } from './etcd/view.ts';
import type { FeedsFields } from './feeds/view.ts';
import type { ForwardingFields } from './forwarding/view.ts';
import type { LeadershipFields } from './leadership/view.ts';
import type { MembershipFields } from './membership/view.ts';
import type { MetricsFields } from './metrics/view.ts';
import type { ProposalsFields } from './proposals/view.ts';
import type { PubsubFields } from './pubsub/view.ts';
import type { RedeliveryFields } from './redelivery/view.ts';
import type { RepairFields } from './repair/view.ts';
import type { ReplicasFields } from './replicas/view.ts';
import type { ReplicationFields } from './replication/view.ts';
import type { RequestsFields } from './requests/view.ts';
import type { RoutingFields } from './routing/view.ts';
import type { EffectsFields } from './script-effects/view.ts';
import type { SnapshotsFields } from './snapshots/view.ts';
import type { SpreadingFields } from './spreading/view.ts';
import type { StorageFields } from './storage/view.ts';
import type { StreamingFields } from './streaming/view.ts';
import type { ValuesFields } from './values/view.ts';
import type { WaitersFields } from './waiters/view.ts';
import type { WatchFields } from './watch/view.ts';

/** All views' fields, and those that only the turn uses. */
export interface NodeState
  extends CommonView,
    SharedFields,
    MetricsFields,
    RequestsFields,
    SpreadingFields,
    ReplicationFields,
    StorageFields,
    FeedsFields,
    CacheFields,
    ProposalsFields,
    LeadershipFields,
    ForwardingFields,
    EntriesFields,
    RepairFields,
    EffectsFields,
    SnapshotsFields,
    ValuesFields,
    StreamingFields,
    ReplicasFields,
    MembershipFields,
    PubsubFields,
    DirectoryFields,
    WatchFields,
    RedeliveryFields,
    WaitersFields,
    EtcdFields,
    RoutingFields,
    DirectFields {
  readonly inputs: NodeEvent[];
  /** The place of the group whose jobs run first. It advances when a turn spends its budget. */
  firstGroup: number;
  /** The earliest timer that housekeeping serves, as of the end of the last turn (housekeeping.ts). */
  timersAt: number;
}
