/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { HeldKeys } from '../../core/features/redelivery/held-keys.ts';
import type { Ring } from '../../core/router/ring.ts';
import type { Durability } from '../../core/types.ts';
import type { ForwardingView } from '../forwarding/view.ts';
import type { Group } from '../group.ts';
import type { EffectsView } from '../script-effects/view.ts';
import type { SnapshotsView } from '../snapshots/view.ts';

interface Owned {
  /** What the Raft machines were last told: the required durability, and the log's. */
  toldDurability: { readonly durability: Durability; readonly kept: Durability } | null;
  /** A setting limits etcd's history. The leader must then compact it, even if it has had no call. */
  compactsEtcd: boolean;
}

/** Fields that later folders own. */
interface Needed {
  readonly placement: { readonly ring: Ring | null };
  readonly pubsub: { readonly subscribers: { admitStrangers(isAdmitted: boolean): void } };
  readonly userWatch: { lagMsMax: number };
  readonly redelivery: {
    follow(keys: HeldKeys, catalog: Group | null, groups: readonly Group[]): void;
  };
}

export type ReplicasView = Owned & Needed & SnapshotsView & ForwardingView & EffectsView;
