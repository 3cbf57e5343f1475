/** This folder owns no field of the node's state. ../common.ts explains views. */
import type { SharedFields } from '../common.ts';
import type { EntriesFields } from '../entries/view.ts';
import type { ReadIndexView } from '../feeds/view.ts';
import type { ExecuteView } from '../forwarding/view.ts';
import type { HostsView, MembershipFields } from '../membership/view.ts';
import type { OwnEntryView, ProposalsFields } from '../proposals/view.ts';
import type { PubsubFields } from '../pubsub/view.ts';
import type { RedeliveryFields } from '../redelivery/view.ts';
import type { HashCheckView, RepairFields } from '../repair/view.ts';
import type { CreationView, DropView, ReplicasFields } from '../replicas/view.ts';
import type { ReplicationFields, WalStepView } from '../replication/view.ts';
import type { RoutingFields } from '../routing/view.ts';
import type { SnapshotsFields } from '../snapshots/view.ts';
import type { IdentityView, StorageFields } from '../storage/view.ts';
import type { WaitersFields } from '../waiters/view.ts';

export type LifecycleView = Pick<SharedFields, 'cluster' | 'givenConfig' | 'previousTurnAt'> &
  Pick<StorageFields, 'adopting'> &
  Pick<ReplicationFields, 'oldLevel'> &
  Pick<ProposalsFields, 'throttle'> &
  Pick<EntriesFields, 'entries'> &
  Pick<RepairFields, 'repair' | 'setBack'> &
  Pick<SnapshotsFields, 'loading'> &
  Pick<ReplicasFields, 'compactsEtcd' | 'toldDurability' | 'usersLagMsMax'> &
  Pick<
    MembershipFields,
    | 'foreign'
    | 'formation'
    | 'formationOut'
    | 'gossipAt'
    | 'initialMembers'
    | 'memberWatch'
    | 'nextMembershipUpdate'
  > &
  Pick<PubsubFields, 'pubsub'> &
  Pick<RedeliveryFields, 'redelivery'> &
  Pick<WaitersFields, 'waiters'> &
  Pick<RoutingFields, 'userWatch'> &
  WalStepView &
  IdentityView &
  ReadIndexView &
  OwnEntryView &
  ExecuteView &
  HashCheckView &
  DropView &
  CreationView &
  HostsView;
