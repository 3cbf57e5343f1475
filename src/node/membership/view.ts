/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { ClusterId, Millis, NodeId } from '../../base/units.ts';
import type { FormationOut, FormationState } from '../../core/formation/state.ts';
import type { SwimState } from '../../core/swim/state.ts';
import type { Member } from '../../core/types.ts';
import type { CommonView, SharedFields } from '../common.ts';
import type { OwnEntryView, ProposingView } from '../proposals/view.ts';
import type { RepairFields } from '../repair/view.ts';
import type { CreationView } from '../replicas/view.ts';
import type { IdentityView, StorageFields } from '../storage/view.ts';
import type { MemberWatch } from './state.ts';

export interface MembershipFields {
  formation: FormationState | null;
  readonly formationOut: FormationOut;
  /** The initial members of a new cluster, while its id is being stored. */
  initialMembers: readonly Member[];
  /** Null until there is a cluster. */
  swim: SwimState | null;
  /** SWIM's deadline, as of its last step. */
  gossipAt: Millis;
  /** Peers whose last frame came from another cluster, with that cluster's id. */
  readonly foreign: Map<NodeId, ClusterId>;
  readonly memberWatch: MemberWatch;
  /** When update.ts runs next. */
  nextMembershipUpdate: Millis;
}

/** What it takes to tell which nodes can host a group (hosts.ts). */
export type HostsView = Pick<MembershipFields, 'swim'> &
  Pick<SharedFields, 'placement'> &
  CommonView;

/** For the questions about peers that call this node, or that it refuses. */
export type CallersView = Pick<MembershipFields, 'memberWatch'> & CommonView;

export type MembershipView = MembershipFields &
  Pick<SharedFields, 'cluster'> &
  Pick<StorageFields, 'adopting'> &
  Pick<RepairFields, 'repair'> &
  IdentityView &
  OwnEntryView &
  ProposingView &
  CreationView &
  HostsView;
