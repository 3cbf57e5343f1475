import type { Durability } from '../../core/types.ts';
import type { ForwardingView } from '../forwarding/view.ts';
import type { EffectsView } from '../script-effects/view.ts';
import type { SnapshotsView } from '../snapshots/view.ts';

interface Owned {
  /** What the Raft machines were last told: the required durability, and the log's. */
  toldDurability: { readonly durability: Durability; readonly kept: Durability } | null;
  /** A setting limits etcd's history. The leader must then compact it, even if it has had no call. */
  compactsEtcd: boolean;
  /** A node doubts its copy of the users once it lags, or has no leader, for longer than this. */
  usersLagMsMax: number;
}

export type ReplicasView = Owned & SnapshotsView & ForwardingView & EffectsView;
