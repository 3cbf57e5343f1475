/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { ClusterId, Millis, NodeId } from '../../base/units.ts';
import type { FormationOut, FormationState } from '../../core/formation/state.ts';
import type { SwimState } from '../../core/swim/state.ts';
import type { Member } from '../../core/types.ts';
import type { LeadershipView } from '../leadership/view.ts';
import type { ReplicasView } from '../replicas/view.ts';
import type { Roster } from './roster.ts';
import type { MemberWatch, Neighbour } from './state.ts';

interface Owned {
  /** A cluster id to write to the identity once the log has been flushed. */
  adopting: ClusterId | null;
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
  readonly roster: Roster;
  readonly memberWatch: MemberWatch;
  /** When update.ts runs next. */
  nextMembershipUpdate: Millis;
}

/** Fields that later folders own. */
interface Needed {
  readonly placement: {
    readonly nodes: Map<NodeId, Neighbour>;
    readonly deadSince: Map<NodeId, Millis>;
    readonly currentAt: Millis;
  };
  readonly userWatch: { readonly isCaughtUp: boolean };
}

export type MembershipView = Owned & Needed & ReplicasView & LeadershipView;
