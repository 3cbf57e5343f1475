/** This folder owns no field of the node's state. ../common.ts explains views. */
import type { LeadershipFields } from '../leadership/view.ts';
import type { HostsView } from '../membership/view.ts';
import type { OwnEntryView, ProposingView } from '../proposals/view.ts';
import type { CreationView, DropView } from '../replicas/view.ts';
import type { FreshnessView, ReplicationFields } from '../replication/view.ts';

export type PlacementView = Pick<ReplicationFields, 'lastTicket'> &
  Pick<LeadershipFields, 'diskProgress'> &
  FreshnessView &
  OwnEntryView &
  ProposingView &
  DropView &
  CreationView &
  HostsView;
