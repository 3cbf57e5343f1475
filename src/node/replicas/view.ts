import type { MomentKeeper } from '../../core/engine/moments/keeper.ts';
import type { Durability } from '../../core/types.ts';
import type { CommonView, SharedFields } from '../common.ts';
import type { RaftStepView, ReplicationFields } from '../replication/view.ts';
import type { RequestsFields } from '../requests/view.ts';
import type { EffectsFields } from '../script-effects/view.ts';
import type { SpreadingFields } from '../spreading/view.ts';
import type { LogSpaceView } from '../storage/view.ts';

export interface ReplicasFields {
  /** What the Raft machines were last told: the required durability, and the log's. */
  toldDurability: { readonly durability: Durability; readonly kept: Durability } | null;
  /** A setting limits etcd's history. The leader must then compact it, even if it has had no call. */
  compactsEtcd: boolean;
  /** A node doubts its copy of the users once it lags, or has no leader, for longer than this. */
  usersLagMsMax: number;
  /** Takes over a streamed read of any store. */
  readonly adoptRead: MomentKeeper['adopt'];
}

/** What it takes to drop a replica (replica-changes.ts). */
export type DropView = Pick<RequestsFields, 'pausedJob' | 'served'> & CommonView;

/** What it takes to create a replica (create-group.ts). */
export type CreationView = Pick<ReplicasFields, 'adoptRead'> &
  Pick<SharedFields, 'observer' | 'ports'> &
  Pick<RequestsFields, 'requestTimeout' | 'scriptCosts' | 'storeBudget'> &
  Pick<SpreadingFields, 'crossings'> &
  Pick<ReplicationFields, 'diskRouter' | 'recovery'> &
  Pick<EffectsFields, 'effects'> &
  LogSpaceView;

export type ReplicasView = ReplicasFields &
  Pick<SharedFields, 'givenConfig'> &
  RaftStepView &
  LogSpaceView &
  DropView;
